import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Applier } from "../../../../src/cluster/raft/applier.ts";
import type { SnapshotMeta } from "../../../../src/cluster/raft/core/index.ts";
import { SnapshotInstaller } from "../../../../src/cluster/raft/installer.ts";
import { createRaftMetrics } from "../../../../src/cluster/raft/metrics.ts";
import { ProposalTracker } from "../../../../src/cluster/raft/proposals.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { asLogIndex, asTerm } from "../../../../src/lib/util/ids.ts";
import { FakeClock, FakeDisk, ListMachine, RecordingMetrics, SILENT } from "./fakes.ts";

/** An installer and an applier that has applied `applied` entries, each a command with its index. */
function createServer(applied: number) {
  const [clock, disk, machine] = [new FakeClock(), new FakeDisk(), new ListMachine()];
  const events: string[] = [];
  const applier = new Applier(
    {
      clock,
      machine,
      proposals: new ProposalTracker(0),
      entryAt: (index) => ({
        kind: "command",
        term: asTerm(1),
        index: asLogIndex(index),
        data: Buffer.from(`${index}`),
      }),
      applied: () => {},
      settled: () => {},
    },
    asLogIndex(0),
  );
  applier.commitTo(asLogIndex(applied));
  const installer = new SnapshotInstaller({
    clock,
    machine,
    snapshots: disk.open().snapshots,
    log: SILENT,
    metrics: createRaftMetrics(new RecordingMetrics()),
    written: (_index, offset) => events.push(`written ${offset}`),
    appliedIndex: () => applier.appliedIndex,
    pause: () => applier.pause(),
    resumeAt: (index) => applier.resumeAt(index),
    installed: ({ index }) => events.push(`installed ${index}`),
    failed: (index) => events.push(`failed ${index}`),
  });
  async function receive(index: number, ...chunks: string[]): Promise<void> {
    const meta = { index } as SnapshotMeta;
    const sizeBytes = chunks.join("").length;
    let offset = 0;
    for (const chunk of chunks) {
      const last = offset + chunk.length === sizeBytes;
      const data = Buffer.from(chunk);
      installer.receive({ kind: "receive-chunk", meta, sizeBytes, offset, data, last });
      offset += chunk.length;
    }
    await setImmediate();
  }
  return { disk, machine, applier, events, receive };
}

describe("a snapshot from the leader", () => {
  it("is stored and restored only when all of its chunks have arrived", async () => {
    const { disk, machine, events, receive } = createServer(1);
    await receive(2, '["a"', ',"b"]');
    assert.deepEqual(events, ["written 4", "written 9", "installed 2"]);
    assert.deepEqual([machine.list, disk.snapshots.length], [["a", "b"], 1]);
  });

  it("does not take back entries that were applied during its transfer", async () => {
    const { machine, applier, receive } = createServer(3);
    await receive(2, '["1","2"]');
    applier.commitTo(asLogIndex(4));
    assert.deepEqual(machine.list, ["1", "2", "3", "4"]);
  });

  it("lets each later entry be applied once if its restore fails", async () => {
    const { machine, applier, events, receive } = createServer(1);
    machine.restore = async () => {
      applier.commitTo(asLogIndex(2));
      throw new KvorumError("corrupt", "a bad checksum");
    };
    await receive(5, "[]");
    assert.deepEqual([events.at(-1), machine.list], ["failed 5", ["1", "2"]]);
  });

  it("is not restored from another snapshot's file", async () => {
    const { disk, machine, events, receive } = createServer(1);
    disk.snapshots = [{ meta: { index: 9 } as SnapshotMeta, content: Buffer.from('["other"]') }];
    disk.snapshots.push = (snapshot) => disk.snapshots.unshift(snapshot as never);
    await receive(5, '["a"]');
    assert.deepEqual([events.at(-1), machine.list], ["failed 5", ["1"]]);
  });
});
