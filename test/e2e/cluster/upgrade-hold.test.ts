import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { LATEST_DATA_FORMAT_VERSION } from "../../../src/cluster/storage/format.ts";
import { KVORUM_VERSION, PREVIOUS_RELEASE } from "../../../src/model/index.ts";
import { Cluster, getVoterIds } from "../../support/cluster.ts";
import { OLDEST_PEER_BUILD, oldProgram } from "../../support/old-builds.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { cli, readFormat, tryCli, waitUntilHealthy } from "./upgrade-support.ts";
import { Writers } from "./writers.ts";

/** On a new machine, a test also builds the earlier release. */
const OPTIONS = { timeout: 540_000 };
const PREVIOUS_FORMAT = LATEST_DATA_FORMAT_VERSION - 1;
const [OLD, NEW] = [PREVIOUS_RELEASE.name, KVORUM_VERSION];
const HOLD = ["kv", "put", "kvorum/upgrade/hold", "yes"];
const FINALIZE = ["operator", "finalize-upgrade"];

async function restart(cluster: Cluster, server: ServerProcess, program: string): Promise<void> {
  await server.stop();
  server.executable = program;
  server.start(cluster.servers.length === 1 ? ["-bootstrap"] : []);
  await server.waitForHttp();
  await cluster.waitForVoters();
  await waitUntilHealthy(cluster);
}

async function waitForStatus(server: ServerProcess, pattern: RegExp): Promise<void> {
  await untilSucceeds(`status prints ${pattern}`, async () =>
    assert.match((await tryCli(PROGRAM, server, "status")).stdout, pattern),
  );
}

it(
  "a held upgrade of all servers returns to the previous release with every write",
  OPTIONS,
  async (t) => {
    const old = await oldProgram(t, OLDEST_PEER_BUILD);
    if (old === undefined) return;
    // With these settings, each release also reads Raft snapshots of the other.
    const config = { raft_snapshot_threshold: 64, raft_trailing_logs: 16 };
    await using cluster = await Cluster.form({ servers: 3, program: old, config });
    const [first, ...others] = cluster.servers;
    assert(first !== undefined);
    await cli(old, first, ...HOLD);
    await using writers = new Writers(cluster, 2, 30);

    await restart(cluster, first, PROGRAM);
    await waitForStatus(first, RegExp(`Versions: ${NEW} on s1; ${OLD} on s2, s3\n`));
    assert.match((await tryCli(PROGRAM, first, ...FINALIZE)).stderr, /Not every server runs/);

    for (const server of others) await restart(cluster, server, PROGRAM);
    await writers.progress(150);
    const held = `${NEW} on s1, s2, s3\nUpgrade: +held; you can go back to ${OLD}`;
    await waitForStatus(first, RegExp(held));
    assert.deepEqual(cluster.servers.map(readFormat), Array(3).fill(PREVIOUS_FORMAT));

    for (const server of cluster.servers) await restart(cluster, server, old);
    await writers.progress(20);
    await writers.stop();
    await writers.check();
    assert.match(await cli(old, first, "operator", "verify"), /All servers agree/);
    t.diagnostic(`${writers.acked.size} acknowledged keys`);
  },
);

it("a sole, encrypted server can go back before and after finalizing", OPTIONS, async (t) => {
  const old = await oldProgram(t, OLDEST_PEER_BUILD);
  if (old === undefined) return;
  const directory = createTempDirectory("hold");
  t.after(() => removeDirectory(directory));
  const keyFile = join(directory, "disk.key");
  const snapshot = join(directory, "saved.snap");
  writeFileSync(keyFile, randomBytes(32).toString("base64"), { mode: 0o600 });
  const config = { data_key_file: keyFile };
  await using cluster = await Cluster.form({ servers: 1, program: old, config });
  const server = await cluster.leader();
  const automaticSnapshot = join(server.dataDirectory, "before-upgrade.snap");
  await cli(old, server, "snapshot", "save", snapshot);
  await cli(old, server, ...HOLD);

  // The restored snapshot is older than the hold.
  await restart(cluster, server, PROGRAM);
  await cli(PROGRAM, server, "snapshot", "restore", snapshot);
  await server.api.put("trial", "kept");
  await waitForStatus(server, /Upgrade: +held/);
  await restart(cluster, server, old);
  assert.equal(await server.api.get("trial"), "kept");
  assert(!existsSync(automaticSnapshot));

  await restart(cluster, server, PROGRAM);
  assert.equal(await cli(PROGRAM, server, ...FINALIZE), `The upgrade to ${NEW} is final`);
  assert.equal(readFormat(server), LATEST_DATA_FORMAT_VERSION);
  assert.doesNotMatch((await tryCli(PROGRAM, server, "status")).stdout, /Upgrade:/);

  await server.stop();
  renameSync(automaticSnapshot, snapshot);
  rmSync(server.dataDirectory, { recursive: true });
  await restart(cluster, server, old);
  assert.match((await tryCli(old, server, "snapshot", "inspect", snapshot)).stderr, /encrypted/);
  await cli(old, server, "snapshot", "restore", `-key-file=${keyFile}`, snapshot);
  assert.equal(await server.api.get("trial"), "kept");
});

it(
  "an upgrade without a hold waits for an old server that autopilot has removed",
  OPTIONS,
  async (t) => {
    const old = await oldProgram(t, OLDEST_PEER_BUILD);
    if (old === undefined) return;
    await using cluster = await Cluster.plan({ servers: 5 });
    const [last, first] = cluster.servers;
    assert(last !== undefined && first !== undefined);
    const flags = ["-bootstrap-expect=5", `-retry-join=${first.address}`];
    last.executable = old;
    for (const server of cluster.servers) server.start(flags);
    await cluster.waitForVoters();

    await last.kill();
    await until(
      "autopilot removes the server",
      async () => (await getVoterIds(first)).length === 4,
      120_000,
      500,
    );
    await waitForStatus(first, /no response from s1\nUpgrade: +not held; you can go back/);
    last.start(flags);
    await cluster.waitForVoters();
    assert.deepEqual(cluster.servers.map(readFormat), Array(5).fill(PREVIOUS_FORMAT));

    await restart(cluster, last, PROGRAM);
    await until("the upgrade is final", () => readFormat(last) === LATEST_DATA_FORMAT_VERSION);
  },
);

it("bulk deletes keep the hold until the upgrade is final", OPTIONS, async (t) => {
  const old = await oldProgram(t, OLDEST_PEER_BUILD);
  if (old === undefined) return;
  await using cluster = await Cluster.form({ servers: 1, program: old });
  const server = await cluster.leader();
  const snapshot = join(server.dataDirectory, "saved.snap");
  await server.api.put("kvorum/other", "saved");
  await cli(old, server, "snapshot", "save", snapshot);
  await cli(old, server, ...HOLD);
  await restart(cluster, server, PROGRAM);
  const refusal = /would make the upgrade irreversible/;

  assert.match(
    (await tryCli(PROGRAM, server, "kv", "delete", "-recurse", "-all", "/")).stderr,
    refusal,
  );
  const body = JSON.stringify([{ KV: { Verb: "delete-tree", Key: "kvorum/" } }]);
  const response = await fetch(`http://${server.address}:8500/v1/txn`, { method: "PUT", body });
  assert.match(await response.text(), refusal);

  await cli(PROGRAM, server, "kv", "delete", "-recurse", "kvorum/other");
  const restore = ["kv", "restore", "-yes", `-snapshot=${snapshot}`, "kvorum/"];
  assert.match((await tryCli(PROGRAM, server, ...restore)).stderr, /Skipped.*upgrade\/hold/);
  assert.equal(await server.api.get("kvorum/other"), "saved");
  await waitForStatus(server, /Upgrade: +held/);

  await cli(PROGRAM, server, ...FINALIZE);
  await cli(PROGRAM, server, ...HOLD);
  await cli(PROGRAM, server, "kv", "delete", "-recurse", "-all", "/");
});

it("finalize-upgrade refuses while a recovery has left an old server out", OPTIONS, async (t) => {
  const old = await oldProgram(t, OLDEST_PEER_BUILD);
  if (old === undefined) return;
  await using cluster = await Cluster.form({ servers: 2, program: old });
  const [survivor, lost] = cluster.servers;
  assert(survivor !== undefined && lost !== undefined);
  await cli(old, survivor, ...HOLD);
  await restart(cluster, survivor, PROGRAM);
  await lost.kill();
  await waitForStatus(survivor, /No leader/);
  await cli(PROGRAM, survivor, "recover", `-data-dir=${survivor.dataDirectory}`, "-yes");

  lost.start([`-retry-join=${survivor.address}`]);
  await waitForStatus(survivor, RegExp(`Versions: ${NEW} on s1; ${OLD} on s2\n`));
  assert.match((await tryCli(PROGRAM, survivor, ...FINALIZE)).stderr, /Not every server runs/);
});
