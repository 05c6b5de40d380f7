import assert from "node:assert/strict";
import { createReadStream } from "node:fs";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { createTempDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";
import { createServerConfig, READ, TestCluster, WRITE } from "../cluster.ts";
import { key } from "../state/harness.ts";

const snapshot = fileURLToPath(
  new URL("../../../fixtures/consul-snapshots/keys-and-sessions.snap", import.meta.url),
);
const defaults = createServerConfig(1);
const migration = { ...defaults.migration, snapshot };

describe("starting servers from a snapshot", () => {
  it("never reports a key of the snapshot as missing, on any server [slow]", async () => {
    await using cluster = new TestCluster();
    for (const number of [1, 2, 3]) await cluster.add(number, { migration });
    const request = { key: key("dir/a"), options: { ...READ, consistency: "stale" } } as const;
    const reads = cluster.nodes.map(({ backend }) =>
      until("a read succeeds", async () => backend.call("KV.Get", request), undefined, 1),
    );
    await cluster.nodes[0]?.raft.bootstrap(
      cluster.nodes.map(({ id, name, rpcAddress }) => ({
        id,
        name,
        address: rpcAddress,
        suffrage: "voter",
      })),
    );
    for (const { value } of await Promise.all(reads)) assert.equal(value?.value, "again");
  });

  it("does not replace the store of a cluster that is in use [slow]", async () => {
    const dataDir = createTempDirectory("initial-snapshot");
    await using cluster = await TestCluster.start(1, { dataDir });
    await until("the server is registered", () => cluster.leader.state.tables.nodes.rows.size > 0);
    await cluster.stop(cluster.leader);
    const { state } = await cluster.add(1, { dataDir, migration });
    await until("a warning", () => /Ignoring migration.snapshot/.test(cluster.warnings.join()));
    assert.equal(state.tables.kv.rows.size, 0);
  });

  it("says that the store is full after restoring more than the quota", async () => {
    const limits = { ...defaults.limits, storeQuotaBytes: 1000 };
    await using cluster = await TestCluster.start(1, { limits });
    const request = { body: createReadStream(snapshot), options: WRITE };
    const report = await cluster.leader.backend.restoreSnapshot(request);
    assert.match(String(report?.warnings), /The store is full and refuses new data/);
  });
});
