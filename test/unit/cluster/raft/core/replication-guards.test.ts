import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ScriptedCore } from "./scripted-core.ts";

describe("a Raft leader's replication", () => {
  it("tells each peer a commit index once, unless an append will carry it", () => {
    const leader = ScriptedCore.leader();
    leader.propose();
    leader.propose();
    assert.deepEqual(
      [3, 4, 4].map((match) => leader.ack("b", match)),
      ["apply 3", "commit 4 to b, apply 4", ""],
    );
    assert.deepEqual(
      [3, 4, 4].map((match) => leader.ack("c", match)),
      ["", "commit 4 to c", ""],
    );
  });

  it("announces a commit that its own disk completes, but not to an unreachable peer", () => {
    for (const [unreachable, expected] of [
      ["c", "commit 3 to b, apply 3"],
      ["b", "apply 3"],
    ] as const) {
      const leader = ScriptedCore.leader();
      leader.isDiskStalled = true;
      leader.propose();
      leader.ack("b");
      leader.disconnect(unreachable);
      assert.equal(leader.step({ kind: "persisted", sequence: 3 }), expected);
    }
  });

  it("repeats a probe, with the current commit index, only after a later heartbeat's ack", () => {
    const leader = ScriptedCore.leader("b");
    leader.tick(5);
    assert.deepEqual(
      [50, 55, 55].map((sent) => leader.ackHeartbeat("c", sent)),
      ["", "append 1+1 to c", ""],
    );
    assert.equal(leader.ack("c"), "");
  });

  it("sends an empty append if a peer makes no progress between two heartbeats", () => {
    const leader = ScriptedCore.leader();
    leader.propose(2);
    assert.deepEqual([leader.ackHeartbeat("b"), leader.ackHeartbeat("b")], ["", "append 4+0 to b"]);
    assert.equal(leader.reject("b", 4, 3), "append 2+2 to b");
    leader.ack("b");
    assert.deepEqual([leader.ackHeartbeat("b"), leader.ackHeartbeat("b")], ["", ""]);
  });

  it("continues after the entry that a probed peer acknowledges, even an earlier one", () => {
    assert.equal(ScriptedCore.leader("", { log: [1, 1, 1] }).ack("b", 1), "append 1+3 to b");
  });

  it("sends no commit index to an unreachable peer after a stale ack", () => {
    const leader = ScriptedCore.leader();
    leader.isDiskStalled = true;
    leader.propose();
    leader.ack("c");
    leader.disconnect("c");
    leader.ack("b");
    assert.equal(leader.ack("c", 2), "");
  });

  it("does not probe a reconnected peer that has the whole log", () => {
    const leader = ScriptedCore.leader();
    leader.disconnect("c");
    leader.tick(5);
    assert.equal(leader.ackHeartbeat("c"), "");
  });

  it("lowers a match index only if the peer rejects that very entry", () => {
    const leader = ScriptedCore.leader();
    leader.propose(3);
    assert.deepEqual(
      [leader.reject("b", 5, 5), leader.reject("b", 4, 1)],
      ["append 4+1 to b", "append 2+3 to b"],
    );
  });

  it("pauses for an unreachable peer, and resumes after its last acknowledged entry", () => {
    const leader = ScriptedCore.leader();
    leader.propose();
    leader.disconnect("c");
    assert.deepEqual([leader.propose(), leader.ack("c", 1)], ["append 3+1 to b, accepted", ""]);
    leader.tick(5);
    assert.equal(leader.ackHeartbeat("c"), "append 2+2 to c");
  });

  it("resends entries that a probed peer has lost, but ignores stale rejections", () => {
    const leader = ScriptedCore.leader();
    leader.propose();
    assert.deepEqual([leader.reject("b", 2, 1), leader.reject("b", 1, 1)], ["", ""]);
    assert.equal(leader.reject("b", 3, 1), "append 2+1 to b");
    assert.deepEqual([leader.reject("b", 3, 1), leader.reject("b", 2, 3)], ["", ""]);
    assert.deepEqual(
      [leader.reject("b", 2, 2), leader.core.peers[0]?.matchIndex],
      ["append 1+2 to b", 1],
    );
  });

  it("backs up to the peer's end, to the end of a shared term, or before an unknown term", () => {
    for (const [index, term, expected] of [
      [3, 0, "2+4"],
      [2, 2, "3+3"],
      [3, 3, "2+4"],
      [4, 4, "4+2"],
    ] as const) {
      const leader = ScriptedCore.leader("", { log: [1, 2, 2, 4, 4] });
      assert.equal(leader.reject("b", 5, index, term), `append ${expected} to b`);
    }
  });

  it("splits a batch at 1024 entries or 512 KiB, and sends at most 8 MiB ahead", () => {
    const send = (count: number, sizeBytes: number): string[] =>
      ScriptedCore.leader("b")
        .propose(count, sizeBytes)
        .match(/\d+\+\d+/g) ?? [];
    assert.deepEqual(send(1025, 0), ["2+1024", "1026+1"]);
    assert.deepEqual(send(3, 256 * 1024 - 48), ["2+2", "4+1"]);
    assert.equal(send(9, 1024 * 1024 - 2 * 48).length, 8);
  });

  it("shares one message among the peers that need the same entries", () => {
    const leader = ScriptedCore.leader();
    const listMessages = (): unknown[] =>
      leader.effects.flatMap((effect) => (effect.kind === "send" ? [effect.message] : []));
    leader.change("demote", "c");
    assert.equal(new Set(listMessages()).size, 1);
    for (const [count, sizeBytes] of [
      [1, 1e6],
      [2, 1],
      [1024, 1],
    ]) {
      leader.propose(count, sizeBytes);
      const batches = leader.effects
        .map((effect) => (effect.kind === "send" ? effect.message : effect))
        .filter((each) => "entries" in each);
      assert.equal(
        new Set(batches.map(({ entries }) => entries)).size,
        1,
        "the batch is not copied",
      );
    }
    assert.equal(leader.propose(0), "accepted");
  });
});
