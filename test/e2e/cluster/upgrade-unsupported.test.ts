import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { cpSync, mkdtempSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { Level } from "level";
import { LATEST_DATA_FORMAT_VERSION } from "../../../src/cluster/storage/format.ts";
import { PREVIOUS_RELEASE } from "../../../src/model/index.ts";
import { ROOT } from "../../architecture/files.ts";
import { Cluster } from "../../support/cluster.ts";
import { readTree } from "../../support/machine.ts";
import { OLDEST_PEER_BUILD, oldProgram, UNSUPPORTED_PEER_BUILD } from "../../support/old-builds.ts";
import { PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { runUpgrade, type Scenario } from "./mixed-versions.ts";
import { countInLog, readFormat, waitUntilHealthy } from "./upgrade-support.ts";

/** On a new machine, a test also builds the earlier release. */
const OPTIONS = { timeout: 540_000 };
const ADVICE = RegExp(
  `Upgrade every server to ${PREVIOUS_RELEASE.name} first, or stop all servers`,
);
const READY = "Kvorum agent running";

/** Reads the format, term, vote, log and snapshots of a stopped server. */
async function readStoredData(server: ServerProcess): Promise<object> {
  const raft = join(server.dataDirectory, "raft");
  // Read the records of a copy, because LevelDB rewrites its files whenever it opens them.
  const copy = mkdtempSync(join(server.directory, "log-"));
  cpSync(join(raft, "log"), copy, { recursive: true });
  const log = new Level(copy, { keyEncoding: "hex", valueEncoding: "hex" });
  const records = await log.iterator().all();
  await log.close();
  assert(records.length > 0);
  return { format: readFormat(server), records, snapshots: readTree(join(raft, "snapshots")) };
}

/** Runs the Debian package's check, with a `systemctl` that names `agent` as the unit's process. */
function runPreinst(agent: ServerProcess, installedVersion: string = UNSUPPORTED_PEER_BUILD) {
  const bin = mkdtempSync(join(agent.directory, "bin-"));
  const pid = agent.running ? agent.process.pid : 0;
  writeFileSync(join(bin, "systemctl"), `#!/bin/sh\necho ${pid}\n`, { mode: 0o755 });
  const env = {
    PATH: `${bin}:${dirname(agent.executable)}:${process.env["PATH"]}`,
    HOME: agent.directory,
    CONSUL_HTTP_ADDR: `${agent.address}:8500`,
  };
  const script = join(ROOT, "packaging/debian/preinst");
  return spawnSync("sh", [script, "upgrade", installedVersion], { env, encoding: "utf8" });
}

/** Starts some followers with this build, and then with their own again. */
async function upgradeByMistake(scenario: Scenario, count: number): Promise<void> {
  const { cluster, old } = scenario;
  const upgraded = (await cluster.followers()).slice(0, count);
  await Promise.all(upgraded.map((server) => server.stop()));
  const expectExit = async (server: ServerProcess): Promise<void> => {
    const [data, starts] = [await readStoredData(server), countInLog(server, READY)];
    assert(starts > 0);
    scenario.start(server, PROGRAM);
    await until(`${server.name} exits`, () => !server.running, 90_000);
    assert.equal((await server.process.exited).code, 1);
    assert.match(server.logTail(3), ADVICE);
    assert.equal(countInLog(server, READY), starts);
    assert.deepEqual(await readStoredData(server), data);
  };
  await Promise.all(upgraded.map(expectExit));
  for (const server of upgraded) scenario.start(server, old);
  await waitUntilHealthy(cluster);
  await scenario.writers.progress(5);
}

/** Starts an old server after a new one, and then upgrades all servers at once. */
async function upgradeAfterOldServerReturns(scenario: Scenario): Promise<void> {
  const { cluster, old } = scenario;
  const [first, late] = [scenario.server(0), scenario.server(1)];
  await Promise.all(cluster.servers.map((server) => server.stop()));
  assert.equal(runPreinst(first).status, 0);
  const data = await readStoredData(first);
  scenario.start(first, PROGRAM);
  await first.waitForHttp();
  scenario.start(late, old);
  const options = { timeoutMs: 60_000 };
  await until(
    "a write fails with the advice",
    async () => {
      const { status, body } = await first.api.request("PUT", "/v1/kv/refused", options);
      return status === 500 && ADVICE.test(body.toString());
    },
    90_000,
  );
  const overview = await untilSucceeds("the overview has the advice", async () => {
    const { body } = await first.api.request("GET", "/v1/internal/ui/overview", options);
    assert.match(body.toString(), ADVICE);
    return body.toString();
  });
  assert.doesNotMatch(overview, /raft recover/);
  await Promise.all([first.stop(), late.stop()]);
  assert.deepEqual(await readStoredData(first), data);
  for (const server of cluster.servers) scenario.start(server, PROGRAM);
  await waitUntilHealthy(cluster);
  for (const client of scenario.clients) await scenario.restart(client, PROGRAM);
  await scenario.waitForFormat(LATEST_DATA_FORMAT_VERSION);
  await scenario.checkClients();
}

/** Restarts one agent at a time as `program`: the followers, the leader, and then the clients. */
async function rollTo(scenario: Scenario, program: string): Promise<void> {
  const { cluster, clients, writers } = scenario;
  for (const agent of [...(await cluster.followers()), await cluster.leader(), ...clients]) {
    await scenario.restart(agent, program);
    await writers.progress(5);
  }
}

describe("an upgrade from a release that is too old for a rolling upgrade", () => {
  it("stops at the first server, unless all are stopped", OPTIONS, (t) =>
    runUpgrade(t, UNSUPPORTED_PEER_BUILD, async (scenario) => {
      await scenario.checkClients();
      const refusal = runPreinst(scenario.server(0));
      assert.equal(refusal.status, 1);
      assert.match(refusal.stderr, ADVICE);
      assert.equal(runPreinst(scenario.server(0), PREVIOUS_RELEASE.name).status, 0);
      assert.equal(runPreinst(scenario.clients[0] ?? assert.fail()).status, 0);
      await upgradeByMistake(scenario, 1);
      await upgradeByMistake(scenario, 2);
      await upgradeAfterOldServerReturns(scenario);
    }),
  );

  it("stops at the first server of a cluster with a gossip key", OPTIONS, (t) =>
    runUpgrade(
      t,
      UNSUPPORTED_PEER_BUILD,
      async (scenario) => {
        await upgradeByMistake(scenario, 1);
        await upgradeByMistake(scenario, 2);
      },
      { encrypt: randomBytes(32).toString("base64") },
    ),
  );

  it("rolls through the oldest supported release", OPTIONS, async (t) => {
    const bridge = await oldProgram(t, OLDEST_PEER_BUILD);
    if (bridge === undefined) return;
    await runUpgrade(t, UNSUPPORTED_PEER_BUILD, async (scenario) => {
      await rollTo(scenario, bridge);
      await rollTo(scenario, PROGRAM);
      await scenario.waitForFormat(LATEST_DATA_FORMAT_VERSION);
      await scenario.checkClients();
    });
  });

  it("is accepted by the package on a cluster's only server", OPTIONS, async (t) => {
    const old = await oldProgram(t, UNSUPPORTED_PEER_BUILD);
    if (old === undefined) return;
    await using cluster = await Cluster.form({
      servers: 1,
      program: old,
      config: { engine: "none" },
    });
    assert.equal(runPreinst(await cluster.leader()).status, 0);
  });

  it("lets servers start beside an old one, once the data format has risen", OPTIONS, async (t) => {
    const old = await oldProgram(t, UNSUPPORTED_PEER_BUILD);
    if (old === undefined) return;
    const autopilot = { server_stabilization_time: "100ms", cleanup_dead_servers: false };
    const config = { engine: "none", autopilot };
    await using cluster = await Cluster.form({ servers: 5, program: old, config });
    const [stray, late, ...majority] = cluster.servers;
    assert(stray !== undefined && late !== undefined);
    const startNew = async (server: ServerProcess): Promise<void> => {
      server.executable = PROGRAM;
      server.start();
      await server.waitForHttp();
      await until(`${server.name} writes`, () => server.api.put(server.name, "new"), 90_000);
    };
    await Promise.all(cluster.servers.map((server) => server.stop()));
    await Promise.all(majority.map(startNew));
    stray.start();
    await stray.waitForHttp();
    await startNew(late);
    await until("its data is upgraded", () => readFormat(late) > readFormat(stray));
    await late.stop();
    await startNew(late);
  });
});
