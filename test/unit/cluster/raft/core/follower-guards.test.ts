import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { append, LONG_LEASE_TIMING } from "./messages.ts";
import { ScriptedCore } from "./scripted-core.ts";
import { server, voters } from "./server.ts";

const PRE_CAMPAIGN = "pre-vote to b, pre-vote to c, pre-candidate";
const CAMPAIGN = "vote to b, vote to c, candidate";

function requestVote(voter: ScriptedCore, from: string, fields: object = {}): string {
  return voter.receive(from, "vote-request", {
    pre: false,
    force: false,
    lastIndex: 1,
    lastTerm: 1,
    ...fields,
  });
}

function appendConfiguration(follower: ScriptedCore, configuration: object, commit = 0): string {
  const prevIndex = follower.core.lastIndex;
  const entries = [{ kind: "config", term: 1, index: prevIndex + 1, configuration }];
  return follower.receive("b", "append", { prevIndex, prevTerm: 1, commit, entries });
}

function assertCampaignsAfter(follower: ScriptedCore, ticks: number): void {
  assert.deepEqual(
    [follower.tick(ticks - 2), follower.core.quietTicks, follower.tick(1)],
    ["", 2, ""],
  );
  assert.match(follower.tick(1), /^pre-vote to b, pre-vote to c/);
}

describe("a follower that has renewed a lease", () => {
  it("withholds its vote for that lease", () => {
    const follower = ScriptedCore.follower({ timing: LONG_LEASE_TIMING });
    follower.tick(LONG_LEASE_TIMING.maxWithholdTicks);
    follower.receive("b", "heartbeat", { commit: 0, sent: 1, read: 0, silentMs: 0 });
    follower.tick(LONG_LEASE_TIMING.withholdTicks - 1);
    assert.match(requestVote(follower, "c", { term: 2, pre: true }), /denial/);
    follower.tick(1);
    assert.match(requestVote(follower, "c", { term: 2, pre: true }), /grant/);
  });
});

describe("a Raft election timer", () => {
  const random = (below: number): number => below - 1;

  it("has jitter, and is shorter for a retry", () => {
    const follower = ScriptedCore.follower({ random });
    assert.deepEqual([follower.core.quietTicks, follower.core.postponedTicks], [25, 0]);
    assertCampaignsAfter(follower, 99);
    assert.equal(follower.core.leader, undefined);
    assertCampaignsAfter(follower, 49);
  });

  it("is shortened once when the connection to the leader breaks", () => {
    const follower = ScriptedCore.follower({ random });
    follower.disconnect("b");
    follower.tick(30);
    follower.disconnect("b");
    assertCampaignsAfter(follower, 8);
    assertCampaignsAfter(follower, 49);
  });

  it("restarts in a new term, and when the server grants a vote", () => {
    const follower = ScriptedCore.follower();
    follower.disconnect("b");
    follower.tick(25);
    assert.equal(requestVote(follower, "c", { term: 2, lastIndex: 0 }), "denial 2 to c, follower");
    assert.equal(follower.tick(49), "");
    assert.equal(requestVote(follower, "c"), "grant 2 to c");
    assertCampaignsAfter(follower, 50);
  });

  it("continues after a lost election", () => {
    const follower = ScriptedCore.follower();
    follower.tick(50);
    follower.tick(10);
    const effects = [..."bc"].map((from) =>
      follower.receive(from, "vote-response", { pre: true, granted: false }),
    );
    assert.deepEqual(effects, ["", "follower"]);
    assertCampaignsAfter(follower, 15);
  });

  it("makes a removed voter campaign only until the removal is committed, and never a stranger", () => {
    for (const [members, commit, expected] of [
      ["abc", 1, PRE_CAMPAIGN],
      ["abc", 2, "follower"],
      ["bcd", 1, "follower"],
    ] as const) {
      const follower = ScriptedCore.follower({ voters: members });
      appendConfiguration(follower, voters("b", "c"), commit);
      assert.deepEqual([follower.tick(50), follower.core.quietTicks], [expected, 25]);
    }
  });

  it("lets the last voter campaign once, when the old leader's lease is over", () => {
    const follower = ScriptedCore.follower({ voters: "ab" });
    appendConfiguration(follower, { servers: [server("a"), server("b", "learner")] });
    follower.isDiskStalled = true;
    assert.equal(follower.core.quietTicks, 1);
    assert.deepEqual(
      [24, 1, 1].map((ticks) => follower.tick(ticks)),
      ["", "candidate", ""],
    );
    assert.equal(follower.step({ kind: "persisted", sequence: 1 }), "");
    assert.equal(
      follower.step({ kind: "persisted", sequence: 2 }),
      "append 2+1 to b, heartbeat to b, leader",
    );
    follower.step({ kind: "read", batch: 1 });
    assert.match(follower.step({ kind: "persisted", sequence: 3 }), /read 1 at 3/);
  });

  it("expires right after a bootstrap", () => {
    const [member, alone] = [new ScriptedCore({ log: [] }), new ScriptedCore({ log: [] })];
    assert.match(member.step({ kind: "bootstrap", servers: [] }), /no voter$/);
    assert.equal(
      member.step({ kind: "bootstrap", ...voters(..."abc") }),
      "accepted, configuration, follower",
    );
    assert.equal(member.effects.find((effect) => effect.kind === "persist")?.entries.length, 1);
    assert.equal(member.tick(1), PRE_CAMPAIGN);
    assert.match(alone.step({ kind: "bootstrap", ...voters("a") }), /leader/);
  });
});

describe("a Raft voter", () => {
  it("grants a pre-vote only for a later term and a current log, after the lease", () => {
    const voter = ScriptedCore.follower();
    const ask = (fields: object = {}): string =>
      requestVote(voter, "c", { pre: true, term: 2, ...fields });
    assert.deepEqual(
      [voter.tick(24), ask(), voter.tick(1), ask()],
      ["", "pre-denial 1 to c", "", "pre-grant 2 to c"],
    );
    for (const fields of [{ term: 1 }, { lastIndex: 0 }])
      assert.equal(ask(fields), "pre-denial 1 to c");
  });

  it("grants only forced votes during the leader's lease, and at most one per term", () => {
    const voter = ScriptedCore.follower();
    assert.equal(requestVote(voter, "c"), "denial 1 to c");
    assert.equal(requestVote(voter, "c", { force: true, term: 0 }), "denial 1 to c");
    assert.equal(requestVote(voter, "c", { force: true }), "grant 1 to c");
    assert.equal(
      voter.effects.find((effect) => effect.kind === "persist")?.hardState?.votedFor,
      "c",
    );
    assert.deepEqual(
      [requestVote(voter, "c", { force: true }), voter.effects.length],
      ["grant 1 to c", 1],
    );
    assert.equal(requestVote(voter, "b", { force: true }), "denial 1 to b");
  });

  it("grants no vote during its own pre-vote", () => {
    const voter = ScriptedCore.follower();
    voter.tick(50);
    assert.equal(requestVote(voter, "c"), "denial 1 to c");
  });

  it("votes at once if its log is empty or it has stepped down, but not merely in a new term", () => {
    assert.match(requestVote(new ScriptedCore({ log: [] }), "c", { term: 2 }), /^grant/);
    for (const [voter, expected] of [
      [ScriptedCore.leader(), /^grant/],
      [ScriptedCore.follower(), /^denial/],
    ] as const) {
      voter.receive("b", "append-ok", { term: 3, match: 0 });
      assert.match(requestVote(voter, "c", { lastTerm: 3 }), expected);
    }
  });
});

describe("a Raft candidate", () => {
  it("counts only the voters' responses to its current round", () => {
    const candidate = ScriptedCore.follower();
    const grant = (pre: boolean, term: number, from = "b"): string =>
      candidate.receive(from, "vote-response", { pre, term, granted: true });
    candidate.tick(50);
    assert.deepEqual([grant(true, 1), grant(false, 1), grant(true, 2)], ["", "", CAMPAIGN]);
    assert.deepEqual([grant(true, 3), grant(false, 1), grant(false, 2, "z")], ["", "", ""]);
    assert.match(grant(false, 2), /leader$/);
  });

  it("adopts a later term from any response but a granted pre-vote", () => {
    for (const [pre, granted, term] of [
      [true, true, 1],
      [true, false, 5],
      [false, true, 5],
    ]) {
      const follower = ScriptedCore.follower();
      follower.receive("c", "vote-response", { pre, granted, term: 5 });
      assert.equal(follower.core.term, term);
    }
  });
});

describe("a Raft follower", () => {
  const hear = (follower: ScriptedCore, sent: number): string =>
    follower.receive("b", "heartbeat", { commit: 0, read: 0, sent });

  it("obeys a TimeoutNow only as a voter, from its leader, after a heartbeat of this term", () => {
    const [follower, stranger] = [ScriptedCore.follower(), ScriptedCore.follower({ voters: "bc" })];
    assert.equal(follower.receive("b", "timeout-now", { sent: 0 }), "");
    for (const each of [follower, stranger]) hear(each, 0);
    assert.equal(stranger.receive("b", "timeout-now", { sent: 0 }), "");
    for (const [from, term] of [
      ["c", 1],
      ["b", 0],
      ["b", 2],
    ] as const)
      assert.equal(follower.receive(from, "timeout-now", { sent: 0, term }), "");
    assert.match(follower.receive("b", "timeout-now", { sent: 0 }), /^forced vote to b/);
    for (const term of [2, 3]) {
      assert.equal(follower.receive("b", "commit", { commit: 0, term }), "follower");
      assert.equal(follower.receive("b", "timeout-now", { sent: 9 }), "");
      hear(follower, 0);
    }
  });

  it("compares a TimeoutNow with the newest heartbeat, whatever their order", () => {
    const follower = ScriptedCore.follower();
    for (const sent of [9, 3]) hear(follower, sent);
    assert.equal(follower.receive("b", "timeout-now", { sent: 5 }), "");
  });

  it("rejects every message of an earlier leader, and ignores its own", () => {
    const follower = ScriptedCore.follower({ log: [1, 2] });
    const meta = { index: 2, term: 2, configuration: voters("a"), configurationIndex: 1 };
    const fields = {
      term: 1,
      commit: 2,
      sent: 0,
      read: 0,
      meta,
      sizeBytes: 0,
      offset: 0,
      data: new Uint8Array(),
    };
    for (const kind of ["commit", "heartbeat", "snapshot"] as const)
      assert.equal(follower.receive("c", kind, fields), "reject 0 to c");
    assert.equal(follower.receive("a", "commit", { term: 9, commit: 2 }), "");
  });

  it("commits only entries that it knows to match, and records the first target", () => {
    const follower = new ScriptedCore({ log: [1, 1, 1] });
    assert.equal(
      follower.receive("b", "append", append(1, [1, 1], [1], 7)),
      "ack 2 to b, follower, apply 2",
    );
    assert.equal(follower.receive("b", "append", append(1, [1, 1], [], 8)), "ack 1 to b");
    assert.equal(
      follower.receive("b", "heartbeat", { commit: 9, sent: 0, read: 0 }),
      "heartbeat-ok to b, apply 3",
    );
    assert.equal(follower.core.catchUpIndex, 7);
  });

  it("hints at the end of its log, or the start of the conflicting term", () => {
    const follower = ScriptedCore.follower({ log: [1, 1, 3, 3] });
    const hints = [9, 4, 2].map((index) =>
      follower.receive("b", "append", append(3, [index, 2], [])),
    );
    assert.deepEqual(hints, ["reject 5 to b", "reject 3 to b", "reject 1 to b"]);
  });

  it("copies a command out of the network buffer", () => {
    const follower = ScriptedCore.follower();
    const data = new Uint8Array(65_536).subarray(0, 4);
    follower.receive("b", "append", {
      ...append(1, [1, 1], []),
      entries: [{ kind: "command", term: 1, index: 2, data }],
    });
    const stored = follower.core.entryAt(2);
    assert.ok(stored?.kind === "command" && stored.data.buffer !== data.buffer);
  });

  it("holds no lease, and keeps its election timeout while it hears from the leader", () => {
    let jitter = 0;
    const follower = new ScriptedCore({ random: () => jitter++ });
    hear(follower, 0);
    assert.equal(follower.core.holdsLease(0), false);
    assertCampaignsAfter(follower, 50);
  });

  it("refuses the requests that need a leader", () => {
    const follower = ScriptedCore.follower();
    for (const reply of [follower.propose(), follower.transfer(), follower.change("remove", "c")])
      assert.match(reply, /is not the leader$/);
    assert.equal(follower.step({ kind: "resign" }), "follower");
  });
});
