import assert from "node:assert/strict";
import { cpSync, mkdtempSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { Level } from "level";
import { LATEST_DATA_FORMAT_VERSION } from "../../../src/cluster/storage/format.ts";
import { readTree } from "../../support/machine.ts";
import { OLD_BUILDS, OLDEST_PEER_BUILD, oldProgram } from "../../support/old-builds.ts";
import { PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { runUpgrade, type Scenario } from "./mixed-versions.ts";
import { defineRolloutUpgradeTest } from "./rollout-upgrade.ts";
import { readFormat, waitUntilHealthy } from "./upgrade-support.ts";

/** On a new machine, a test also builds the earlier release. */
const OPTIONS = { timeout: 540_000 };
const PREVIOUS_FORMAT = LATEST_DATA_FORMAT_VERSION - 1;
// `docker-front-end-upgrade` and `process-adoption` start from format 3.
const BUILDS = OLD_BUILDS.slice(0, OLD_BUILDS.indexOf(OLDEST_PEER_BUILD)).filter(
  (build) => build !== "format-3",
);
const KUBERNETES_BUILDS = BUILDS.slice(BUILDS.indexOf("format-4"));
const NEWEST_BUILD = BUILDS.at(-1) ?? assert.fail();
const ADVICE = /Upgrade every server to \S+ first, or stop all servers/;

async function rollTo(scenario: Scenario, program: string, format: number): Promise<void> {
  const { cluster, writers } = scenario;
  for (const server of [...(await cluster.followers()), await cluster.leader()]) {
    await scenario.restart(server, program);
    await writers.progress(5);
  }
  await scenario.waitForFormat(format);
}

async function upgradeAtOnce(scenario: Scenario): Promise<void> {
  const { cluster, writers, old } = scenario;
  await scenario.checkClients();
  await writers.progress(20);
  await Promise.all(cluster.servers.map((server) => server.stop()));
  for (const server of cluster.servers) scenario.start(server, PROGRAM);
  await scenario.waitForFormat(LATEST_DATA_FORMAT_VERSION);
  await waitUntilHealthy(cluster);
  await scenario.checkClients();
  await scenario.checkCli(old, scenario.server(0));
  await scenario.checkCli(PROGRAM, scenario.clients[0] ?? assert.fail());
}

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

/** Starts some followers with this build, and then with their own again. */
async function upgradeByMistake(scenario: Scenario, count: number): Promise<void> {
  const { cluster, old } = scenario;
  const upgraded = (await cluster.followers()).slice(0, count);
  await Promise.all(upgraded.map((server) => server.stop()));
  const before = await Promise.all(upgraded.map(readStoredData));
  for (const server of upgraded) scenario.start(server, PROGRAM);
  const expectRefusal = async (server: ServerProcess): Promise<void> => {
    await server.waitForHttp();
    // The server holds this request for longer than an election would take.
    const { status, body } = await server.api.request("PUT", "/v1/kv/refused", {
      timeoutMs: 60_000,
    });
    assert.equal(status, 500);
    assert.match(body.toString(), ADVICE);
    assert.match(server.process.log(), ADVICE);
    const overview = await server.api.request("GET", "/v1/internal/ui/overview", {
      timeoutMs: 60_000,
    });
    assert.match(overview.body.toString(), ADVICE);
    assert.doesNotMatch(overview.body.toString(), /raft recover/);
  };
  await Promise.all(upgraded.map(expectRefusal));
  await Promise.all(upgraded.map((server) => server.stop()));
  assert.deepEqual(await Promise.all(upgraded.map(readStoredData)), before);

  for (const server of upgraded) scenario.start(server, old);
  await waitUntilHealthy(cluster);
  await scenario.writers.progress(5);
}

describe("older releases", { concurrency: 2 }, () => {
  it(`a cluster of ${NEWEST_BUILD} rolls through the previous release`, OPTIONS, async (t) => {
    const previous = await oldProgram(t, OLDEST_PEER_BUILD);
    if (previous === undefined) return;
    await runUpgrade(t, NEWEST_BUILD, async (scenario) => {
      await rollTo(scenario, previous, PREVIOUS_FORMAT);
      await rollTo(scenario, PROGRAM, LATEST_DATA_FORMAT_VERSION);
      await scenario.checkClients();
    });
  });

  it(
    `new servers beside ${NEWEST_BUILD} change no data, say what to do, and can go back`,
    OPTIONS,
    (t) =>
      runUpgrade(t, NEWEST_BUILD, async (scenario) => {
        await scenario.writers.progress(20);
        await upgradeByMistake(scenario, 1);
        await upgradeByMistake(scenario, 2);
        await upgradeAtOnce(scenario);
      }),
  );

  for (const build of BUILDS)
    it(
      `a stopped cluster of ${build} upgrades directly, and serves its old agent and CLI`,
      OPTIONS,
      (t) => runUpgrade(t, build, upgradeAtOnce),
    );

  for (const build of KUBERNETES_BUILDS) defineRolloutUpgradeTest(build);
});
