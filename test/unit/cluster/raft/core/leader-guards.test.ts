import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DEFAULT_TIMING } from "../../../../../src/cluster/raft/core/index.ts";
import { ScriptedCore } from "./scripted-core.ts";

const HEARTBEATS = "heartbeat to b, heartbeat to c";
const listPeers = ({ core }: ScriptedCore): string => core.peers.map(({ id }) => id).join("");

describe("a Raft leader whose heartbeats a quorum confirms", () => {
  it("holds no lease before it has committed an entry of its term", () => {
    const leader = ScriptedCore.leader("");
    leader.ackHeartbeat("b");
    assert.equal(leader.core.holdsLease(0), false);
    leader.ack("b");
    assert.equal(leader.core.holdsLease(0), true);
  });

  it("holds no lease while a transfer waits for its target to catch up", () => {
    const leader = ScriptedCore.leader("b");
    leader.ackHeartbeat("b");
    assert.deepEqual([leader.transfer("c"), leader.core.holdsLease(0)], ["accepted", false]);
    leader.wait(49, "b");
    assert.match(leader.tick(1), /transfer-failed/);
    assert.equal(leader.core.holdsLease(0), true);
  });

  it("holds no lease after a TimeoutNow until the target acknowledges a later heartbeat", () => {
    for (const [sent, holdsLease] of [
      [50, false],
      [51, true],
    ] as const) {
      const leader = ScriptedCore.leader();
      assert.deepEqual([leader.transfer("c"), leader.tick(1)], ["accepted, timeout-now to c", ""]);
      leader.wait(50, "b");
      leader.ackHeartbeat("c", sent);
      assert.equal(leader.core.holdsLease(0), holdsLease);
      leader.change("remove", "c");
      leader.ack("b");
      leader.wait(55, "b");
      assert.deepEqual([listPeers(leader), leader.core.holdsLease(0)], ["b", holdsLease]);
    }
  });

  it("counts itself toward no quorum once it has appended its own removal", () => {
    const leader = ScriptedCore.leader();
    leader.wait(1, "bc");
    leader.change("remove", "a");
    leader.step({ kind: "read", batch: 1 });
    assert.deepEqual(
      [leader.core.holdsLease(0), leader.ack("b"), leader.ackHeartbeat("b", 51, 1)],
      [false, "", ""],
    );
    leader.wait(55, "b");
    assert.equal(leader.core.role, "follower");
  });

  it("delays reads until its first commit, and confirms each batch in order", () => {
    const leader = ScriptedCore.leader("");
    assert.equal(leader.step({ kind: "read", batch: 1 }), "");
    leader.tick(5);
    assert.ok(
      leader.effects.every(
        (effect) => effect.kind === "send" && "read" in effect.message && effect.message.read === 0,
      ),
    );
    assert.equal(leader.ackHeartbeat("b", 50), "");
    assert.equal(leader.ack("b"), `${HEARTBEATS}, apply 2`);
    leader.propose();
    leader.ack("b");
    assert.equal(leader.step({ kind: "read", batch: 2 }), HEARTBEATS);
    assert.deepEqual(
      [1, 2].map((read) => leader.ackHeartbeat("b", 55, read)),
      ["read 1 at 2", "read 2 at 3"],
    );
  });

  it("confirms pending and new reads by itself once it is the only voter", () => {
    const leader = ScriptedCore.leader("b", { voters: "ab" });
    leader.step({ kind: "read", batch: 1 });
    assert.match(leader.change("demote", "b"), /read 1 at 2/);
    assert.equal(leader.step({ kind: "read", batch: 2 }), "read 2 at 3");
  });
});

describe("a Raft leader's quorum", () => {
  it("includes no learner, and no server that is being removed", () => {
    for (const kind of ["demote", "remove"] as const) {
      const leader = ScriptedCore.leader();
      leader.change(kind, "c");
      leader.step({ kind: "read", batch: 1 });
      assert.deepEqual(
        [leader.ack("c"), leader.ackHeartbeat("c", 50, 1), leader.core.holdsLease(0)],
        ["", "", false],
      );
      assert.match(leader.transfer("c"), /"c" is not another voter/);
      leader.wait(49, "c");
      assert.equal(leader.tick(1), "timeout-now to b, follower");
    }
  });

  it("has one election timeout to respond to a new leader", () => {
    const leader = ScriptedCore.leader("");
    assert.deepEqual([leader.tick(45), leader.tick(5)], [HEARTBEATS, "timeout-now to b, follower"]);
  });

  it("ignores acks of another term, of strangers, and beyond the log", () => {
    const leader = ScriptedCore.leader("");
    assert.equal(leader.receive("b", "append-ok", { term: 1, match: 2 }), "");
    assert.equal(leader.receive("z", "append-ok", { term: 9, match: 2 }), "");
    assert.deepEqual([leader.ack("z"), leader.ack("b", 3)], ["", ""]);
    assert.deepEqual(
      [leader.ack("b", 1), leader.ack("b")],
      ["append 1+1 to b", "commit 2 to b, apply 2"],
    );
  });
});

describe("a Raft leader's heartbeats", () => {
  const timing = { ...DEFAULT_TIMING, idleHeartbeatTicks: 15 };

  it("slow down while every peer is responsive and has the whole log", () => {
    const leader = ScriptedCore.leader("bc", { timing });
    for (const from of "bc") leader.ackHeartbeat(from);
    assert.deepEqual([leader.tick(4), leader.core.quietTicks, leader.tick(1)], ["", 1, HEARTBEATS]);
    assert.deepEqual([leader.core.postponedTicks, leader.core.quietTicks], [10, 15]);
    leader.ackHeartbeat("b");
    assert.deepEqual(
      [leader.tick(14), leader.tick(1), leader.core.postponedTicks],
      ["", HEARTBEATS, 0],
    );
  });

  it("stay frequent during replication and during a transfer", () => {
    for (const action of ["propose", "transfer"] as const) {
      const leader = ScriptedCore.leader("bc", { timing });
      leader[action]();
      leader.wait(5, "bc");
      assert.equal(leader.core.postponedTicks, 0);
    }
  });

  it("give way to renewing the lease if it has no peers", () => {
    assert.equal(new ScriptedCore({ voters: "a" }).core.quietTicks, 10);
  });
});

describe("a Raft leader's membership changes", () => {
  function addLearner(): ScriptedCore {
    const leader = ScriptedCore.leader();
    leader.change("add-learner", "d");
    leader.ack("b");
    return leader;
  }

  it("are answered even if they are invalid or change nothing", () => {
    const leader = ScriptedCore.leader();
    assert.match(leader.change("remove", "z"), /^refused: .* not a member$/);
    assert.equal(leader.change("promote", "b"), "accepted");
  });

  it("wait for the term's first commit, even if the last change is committed", () => {
    const server = new ScriptedCore();
    server.receive("b", "commit", { commit: 1 });
    server.tick(50);
    for (const pre of [true, false])
      server.receive("b", "vote-response", { term: 2, pre, granted: true });
    assert.match(server.change("remove", "c"), /not committed yet/);
  });

  it("promote a learner only if it is replicating this term and responded recently", () => {
    for (const [match, silentTicks, expected] of [
      [1, 0, /not caught up/],
      [2, 49, /accepted/],
      [3, 50, /not caught up/],
    ] as const) {
      const leader = addLearner();
      leader.ack("d", match);
      leader.wait(silentTicks, "b");
      assert.match(leader.change("promote", "d"), expected);
    }
    const leader = addLearner();
    leader.ack("d");
    leader.disconnect("d");
    assert.match(leader.change("promote", "d"), /not caught up/);
  });

  it("promote a learner only if it has the entries from an election timeout ago", () => {
    for (const [match, ticks, expected] of [
      [2, 99, /accepted/],
      [2, 100, /not caught up/],
      [3, 100, /accepted/],
    ] as const) {
      const leader = addLearner();
      leader.ack("d", match);
      leader.wait(ticks, "bd");
      assert.match(leader.change("promote", "d"), expected);
    }
  });

  it("keep a removed peer until its removal is committed, and it knows that or is silent", () => {
    for (const [acks, ticks, peers] of [
      ["", 55, "bc"],
      ["b", 49, "bc"],
      ["b", 50, "b"],
      ["bc", 5, "b"],
    ] as const) {
      const leader = ScriptedCore.leader();
      leader.change("remove", "c");
      for (const from of acks) leader.ack(from);
      leader.wait(ticks, "b");
      assert.equal(listPeers(leader), peers);
    }
  });

  it("keep a removed peer that is added again", () => {
    const leader = ScriptedCore.leader();
    leader.change("remove", "c");
    leader.ack("b");
    leader.change("add-learner", "c");
    leader.wait(55, "b");
    assert.equal(listPeers(leader), "bc");
  });

  it("end its leadership when its own removal commits, not at an earlier commit", () => {
    const leader = ScriptedCore.leader();
    leader.propose();
    leader.change("remove", "a");
    leader.ack("b");
    assert.equal(leader.ack("c", 3), "apply 3");
    assert.equal(
      leader.ack("c"),
      `commit 4 to b, commit 4 to c, ${HEARTBEATS}, timeout-now to b, follower, apply 4`,
    );
  });
});

describe("a Raft leader's successor", () => {
  it("is the responsive voter with the longest log", () => {
    assert.match(ScriptedCore.leader("").transfer(), /no other voter is responding/);
    for (const [silentTicks, successor] of [
      [49, "c"],
      [50, "b"],
    ] as const) {
      const leader = ScriptedCore.leader("c");
      leader.wait(silentTicks, "b");
      assert.equal(leader.step({ kind: "resign" }), `timeout-now to ${successor}, follower`);
      assert.equal(leader.tick(100), "");
    }
    const leader = ScriptedCore.leader("c");
    leader.change("demote", "c");
    assert.equal(leader.step({ kind: "resign" }), "follower");
  });

  it("is told to campaign as soon as it has caught up, while other requests are refused", () => {
    const leader = ScriptedCore.leader("b");
    assert.match(leader.transfer("z"), /"z" is not another voter/);
    leader.transfer("c");
    assert.match(leader.transfer("b"), /already in progress$/);
    assert.match(leader.propose(), /being transferred$/);
    assert.equal(leader.ack("c"), "commit 2 to c, timeout-now to c");
  });
});
