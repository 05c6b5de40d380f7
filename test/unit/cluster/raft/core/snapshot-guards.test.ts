import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  dropEntriesIfSnapshotConflicts,
  type SnapshotMeta,
} from "../../../../../src/cluster/raft/core/index.ts";
import { asLogIndex, asTerm } from "../../../../../src/lib/util/ids.ts";
import { append, buildDisk } from "./messages.ts";
import { ScriptedCore, type ScriptOptions } from "./scripted-core.ts";
import { id, voters } from "./server.ts";

const CHUNK_BYTES = 256 * 1024;

function buildMeta(index: number, term = 2): SnapshotMeta {
  return {
    index: asLogIndex(index),
    term: asTerm(term),
    configuration: voters(..."abc"),
    configurationIndex: asLogIndex(1),
  };
}

const save = (server: ScriptedCore, index: number, sizeBytes = 10): string =>
  server.step({ kind: "snapshot-saved", meta: buildMeta(index), sizeBytes });

describe("a Raft leader that sends a snapshot", () => {
  /** Returns a leader that has committed index 3, and has begun to send snapshot 2 to `c`. */
  function startSending(sizeBytes = 10, options: ScriptOptions = {}): ScriptedCore {
    const leader = ScriptedCore.leader("b", options);
    leader.propose();
    leader.ack("b");
    save(leader, 2, sizeBytes);
    assert.match(leader.reject("c", 1, 1), /^chunk 2:0\+/);
    return leader;
  }

  const ack = (leader: ScriptedCore, offset: number, fields: object = {}): string =>
    leader.receive("c", "snapshot-ack", { index: 2, offset, failed: false, ...fields });

  function assertRetriesAfter(leader: ScriptedCore, ticks: number, expected: string): void {
    leader.wait(ticks - 1, "b");
    assert.equal(leader.ackHeartbeat("c"), "");
    leader.tick(1);
    assert.deepEqual([leader.ackHeartbeat("c"), leader.ackHeartbeat("c")], [expected, ""]);
  }

  it("keeps four chunks in flight", () => {
    const leader = startSending(4 * CHUNK_BYTES + 7);
    assert.deepEqual([leader.effects.length, leader.core.sendingSnapshots], [4, [2]]);
    assert.equal(ack(leader, CHUNK_BYTES), `chunk 2:${4 * CHUNK_BYTES}+7`);
  });

  it("resends after 25 ticks without progress, which stray responses do not postpone", () => {
    const leader = startSending();
    leader.wait(5, "b");
    assert.equal(ack(leader, 4), "");
    leader.wait(5, "b");
    const effects = [
      ack(leader, 4),
      ack(leader, 11),
      ack(leader, 1, { index: 1 }),
      leader.ack("c", 1),
      leader.reject("c", 3, 1),
    ];
    assert.equal(effects.join(""), "");
    assertRetriesAfter(leader, 20, "chunk 2:4+6");
  });

  it("resends what the peer or a broken connection has lost", () => {
    const leader = startSending();
    assert.deepEqual([ack(leader, 4), ack(leader, 2)], ["", "chunk 2:2+8"]);
    leader.disconnect("c");
    assert.equal(ack(leader, 3), "chunk 2:2+8");
  });

  it("waits an extra election timeout after the peer has failed", () => {
    const leader = startSending();
    assert.equal(ack(leader, 0, { failed: true }), "");
    assertRetriesAfter(leader, 75, "chunk 2:0+10");
  });

  it("asks for the offset if nothing is left to send, and then continues with the log", () => {
    for (const sizeBytes of [0, 10]) {
      const leader = startSending(sizeBytes);
      ack(leader, sizeBytes);
      assertRetriesAfter(leader, 25, `chunk 2:${sizeBytes}+0`);
      assert.deepEqual(
        [leader.ack("c", 2), ack(leader, 0), leader.core.sendingSnapshots],
        ["append 2+1 to c", "", []],
      );
    }
  });

  it("retains the log for a responsive peer within the size limit, and otherwise starts over", () => {
    for (const [maxLogBytes, silentTicks, isRetained] of [
      [50, 49, true],
      [50, 50, false],
      [49, 0, false],
    ] as const) {
      const leader = startSending(10, { maxLogBytes });
      leader.wait(silentTicks, "b");
      assert.deepEqual(
        [save(leader, 3), ack(leader, 4)],
        isRetained ? ["", ""] : ["compact 3", "chunk 3:0+10"],
      );
    }
    const leader = startSending(10, { maxLogBytes: 0 });
    save(leader, 3);
    assertRetriesAfter(leader, 25, "chunk 3:0+10");
  });

  it("starts for a stuck peer whose unsent entries have been compacted", () => {
    const leader = ScriptedCore.leader();
    leader.propose(9, 1024 * 1024);
    for (const match of [10, 11]) leader.ack("b", match);
    save(leader, 11);
    assert.deepEqual([leader.ackHeartbeat("c"), leader.ackHeartbeat("c")], ["", "chunk 11:0+10"]);
  });

  it("retains megabytes of log by default", () => {
    const leader = startSending();
    leader.propose(4, 1e6);
    assert.equal(save(leader, 3), "");
  });

  it("replaces a missing file with a newer snapshot, or else pauses", () => {
    const leader = startSending();
    const miss = (to: string, index: number): string =>
      leader.step({ kind: "snapshot-missing", to: id(to), index: asLogIndex(index) });
    save(leader, 3);
    assert.deepEqual(
      [miss("z", 2), miss("b", 2), miss("c", 1), miss("c", 2)],
      ["", "", "", "chunk 3:0+10"],
    );
    assert.equal(miss("c", 3), "");
    assertRetriesAfter(leader, 1, "chunk 3:0+10");
  });
});

describe("a Raft follower that receives a snapshot", () => {
  const createFollower = (log = [1, 2]): ScriptedCore => ScriptedCore.follower({ log });

  /** Sends part of snapshot 5, which has 10 bytes. */
  function send(
    follower: ScriptedCore,
    offset: number,
    length: number,
    fields: object = {},
    from = "b",
  ): string {
    return follower.receive(from, "snapshot", {
      meta: buildMeta(5),
      sizeBytes: 10,
      offset,
      data: new Uint8Array(length),
      ...fields,
    });
  }

  const install = (follower: ScriptedCore, index = 5, sizeBytes = 10): string =>
    follower.step({ kind: "installed", meta: buildMeta(index), sizeBytes });

  it("writes chunks in order, and acknowledges only written bytes", () => {
    const follower = createFollower();
    const written = (offset: number, index = 5): string =>
      follower.step({ kind: "chunk-written", index: asLogIndex(index), offset });
    assert.deepEqual(
      [written(0), send(follower, 4, 6), send(follower, 0, 4)],
      ["", "offset 0 to b", "write 0"],
    );
    assert.deepEqual([written(5), written(4, 6), written(4)], ["", "", "offset 4 to b"]);
    for (const reply of [send(follower, 0, 4), send(follower, 5, 5), send(follower, 4, 0)])
      assert.equal(reply, "offset 4 to b");
    assert.deepEqual(
      [send(follower, 4, 6), send(follower, 10, 0)],
      ["write 4 last", "offset 4 to b"],
    );
    const next = { meta: buildMeta(6), sizeBytes: 0 };
    assert.equal(send(follower, 0, 0, next), "offset 0 to b");
    assert.equal(install(follower), "compact 5, ack 5 to b, configuration, apply 5");
    assert.deepEqual(
      [follower.core.stableIndex, follower.core.snapshotIndex, follower.core.logBytes],
      [5, 5, 0],
    );
    assert.equal(send(follower, 0, 0, next), "write 0 last");
  });

  it("does not mix the chunks of different snapshots or senders", () => {
    const follower = createFollower();
    send(follower, 0, 4);
    for (const other of [{ meta: buildMeta(6) }, { meta: buildMeta(5, 1) }, { sizeBytes: 11 }])
      assert.equal(send(follower, 4, 1, other), "offset 0 to b");
    assert.equal(send(follower, 4, 1), "write 4");
    follower.receive("c", "commit", { term: 3, commit: 0 });
    assert.equal(send(follower, 5, 1, { term: 3 }, "c"), "offset 0 to c");
  });

  it("stores no chunk until the sender's term is on its disk", () => {
    const follower = createFollower();
    assert.equal(send(follower, 0, 10, { term: 3 }), "follower");
    assert.equal(send(follower, 0, 10, { term: 3 }), "write 0 last");
  });

  it("skips a snapshot or an append whose entries it has or has compacted", () => {
    const follower = createFollower([1, 2, 2]);
    assert.equal(send(follower, 0, 4, { meta: buildMeta(3) }), "ack 3 to b, apply 3");
    save(follower, 3);
    assert.equal(send(follower, 0, 4, { meta: buildMeta(2) }), "ack 2 to b");
    assert.equal(follower.receive("b", "append", append(2, [1, 1], [2])), "ack 3 to b");
  });

  it("reports a failed installation once, and starts again", () => {
    const follower = createFollower();
    send(follower, 0, 10);
    const replies = [4, 5, 5].map((index) =>
      follower.step({ kind: "install-failed", index: asLogIndex(index) }),
    );
    assert.deepEqual([...replies, send(follower, 0, 4)], ["", "failure to b", "", "write 0"]);
  });

  it("truncates conflicting entries after the snapshot", () => {
    for (const [index, truncateFrom] of [
      [2, 3],
      [3, undefined],
    ] as const) {
      const follower = createFollower([1, 1, 1]);
      install(follower, index);
      assert.equal(
        follower.effects.find((effect) => effect.kind === "persist")?.truncateFrom,
        truncateFrom,
      );
    }
  });

  it("keeps a log or a snapshot that has overtaken the installation", () => {
    const follower = createFollower([1, 2, 2, 2]);
    assert.deepEqual(
      [install(follower, 2), install(follower, 3), follower.core.snapshotIndex],
      ["apply 2", "apply 3", 3],
    );
    follower.step({ kind: "trim", tailBytes: 0 });
    assert.deepEqual(
      [install(follower, 2, 99), install(follower, 3, 99), follower.core.snapshotBytes],
      ["", "", 10],
    );
  });

  it("sends no ack if it has begun to campaign", () => {
    const follower = createFollower();
    send(follower, 0, 10);
    follower.tick(50);
    assert.equal(install(follower), "compact 5, configuration, apply 5");
  });
});

describe("Raft log compaction", () => {
  it("describes only committed entries of the log, and keeps the newest snapshot", () => {
    const leader = ScriptedCore.leader();
    const metaAt = (index: number): unknown => leader.core.snapshotMetaAt(asLogIndex(index));
    leader.propose();
    assert.deepEqual([0, 2, 3].map(metaAt), [undefined, buildMeta(2), undefined]);
    assert.deepEqual(
      [save(leader, 2), save(leader, 2, 99), save(leader, 1, 99)],
      ["compact 2", "", ""],
    );
    assert.deepEqual([metaAt(1), leader.core.snapshotBytes], [undefined, 10]);
  });

  it("gives a snapshot the configuration that is in effect at its index", () => {
    const leader = ScriptedCore.leader();
    leader.change("remove", "c");
    leader.ack("b");
    const metas = [2, 3].map((index) => leader.core.snapshotMetaAt(asLogIndex(index)));
    assert.deepEqual(
      metas.map((meta) => meta?.configurationIndex),
      [1, 3],
    );
  });

  it("trims to a size, but keeps the entries that a connected peer is fetching", () => {
    const leader = ScriptedCore.leader("bc", { tail: { entries: 99, bytes: 1e6 } });
    const trim = (tailBytes: number): string => leader.step({ kind: "trim", tailBytes });
    leader.propose(4);
    leader.ack("b");
    assert.deepEqual([trim(0), save(leader, 5), trim(0)], ["", "", "compact 2"]);
    leader.disconnect("c");
    assert.deepEqual([150, 149, 0].map(trim), ["compact 3", "compact 4", "compact 5"]);
    assert.deepEqual([leader.core.logBytes, leader.core.appendedBytes], [50, 248]);
  });

  it("keeps a stored log only if it continues or contains the snapshot", () => {
    const entries = buildDisk([1, 2, 2, 2], ["a"]).entries.slice(2);
    const snapshots = [buildMeta(1), buildMeta(2), buildMeta(4), buildMeta(4, 3), buildMeta(5)];
    assert.deepEqual(
      snapshots.map((meta) => dropEntriesIfSnapshotConflicts(entries, meta).length),
      [0, 2, 2, 0, 0],
    );
  });
});
