import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  encodeCommand,
  getEntryLogVersion,
  getSnapshotClusterVersion,
  inspectSnapshot,
} from "../../../../src/server/state/index.ts";
import { assertDone, StoreHarness } from "./harness.ts";
import { createHarnessAtVersion, snapshotChunks } from "./versioned-states.ts";

describe("the cluster version", () => {
  for (const version of [0, 1, 2]) {
    it(`is preserved by a snapshot and restore at version ${version}`, async () => {
      const chunks = snapshotChunks(createHarnessAtVersion(version));
      const { format, logVersion } = await inspectSnapshot(chunks);
      assert.deepEqual(
        { format, logVersion },
        { format: Math.max(1, version), logVersion: version },
      );
      assert.equal(getSnapshotClusterVersion(chunks[0] ?? assert.fail()), version === 2 ? 2 : 0);
      const { store } = new StoreHarness();
      await store.restore(async () => chunks.shift() ?? new Uint8Array(0), { index: 10 });
      assert.equal(store.clusterVersion, version);
    });
  }

  it("does not decrease when an older backup is restored", () => {
    const bench = createHarnessAtVersion(2);
    const chunks = snapshotChunks(createHarnessAtVersion(0));
    assertDone(bench.run("restore", { step: "begin", id: "r" }));
    for (const [number, bytes] of chunks.entries())
      assertDone(bench.run("restore", { step: "chunk", id: "r", number, bytes }));
    assertDone(bench.run("restore", { step: "commit", id: "r", chunks: chunks.length }));
    assert.equal(bench.store.clusterVersion, 2);
  });

  it("can be read from a log entry before the entry is applied", () => {
    assert.equal(getEntryLogVersion(encodeCommand({ type: "kv.reap", body: { upTo: 1 } })), 0);
    assert.equal(
      getEntryLogVersion(encodeCommand({ type: "version.raise", body: { version: 2 } })),
      2,
    );
  });
});
