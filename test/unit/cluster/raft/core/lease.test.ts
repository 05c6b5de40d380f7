import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DEFAULT_TIMING } from "../../../../../src/cluster/raft/core/index.ts";
import { asTerm } from "../../../../../src/lib/util/ids.ts";
import { Cluster, id } from "./cluster.ts";
import { LONG_LEASE_TIMING, voteRequest } from "./messages.ts";
import { ScriptedCore } from "./scripted-core.ts";

const { electionTicks, heartbeatTicks, withholdTicks, leaseTicks } = DEFAULT_TIMING;

function readyBatches(cluster: Cluster, name: string): number[] {
  return cluster
    .at(name)
    .effects.flatMap((effect) => (effect.kind === "read-ready" ? [effect.batch] : []));
}

describe("RaftCore, CheckQuorum (thesis §6.2)", () => {
  it("steps down after an election timeout without quorum contact", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.isolate("a");
    cluster.tick("a", electionTicks - heartbeatTicks);
    assert.equal(cluster.at("a").core.role, "leader");
    cluster.tick("a", 2 * heartbeatTicks);
    assert.deepEqual(
      [cluster.at("a").core.role, cluster.at("a").core.leader],
      ["follower", undefined],
    );
  });

  it("remains leader when one of two followers is unreachable", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.isolate("c");
    cluster.run(3 * electionTicks);
    assert.ok(cluster.leaders.includes("a"));
  });

  it("does not step down when its own timer ticks are delayed by a stall", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.tick("a", 3, 500);
    assert.equal(cluster.at("a").core.role, "leader");
  });
});

describe("RaftCore, pre-vote and leader stickiness (thesis §9.6, §4.2.3)", () => {
  it("a partitioned server rejoins without increasing the term (§9.6)", () => {
    const cluster = Cluster.of(3).elect("a");
    const { term } = cluster.at("a").core;
    cluster.isolate("c");
    cluster.run(10 * electionTicks);
    assert.equal(cluster.at("c").core.term, term);
    cluster.heal();
    cluster.run(electionTicks);
    assert.deepEqual(
      [cluster.leaders, cluster.at("a").core.term, cluster.at("c").core.leader],
      [["a"], term, "a"],
    );
  });

  it("ignores a vote request and its term shortly after leader contact (§4.2.3)", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    const b = cluster.at("b");
    const { term, lastIndex, lastTerm } = b.core;
    const request = {
      kind: "vote-request",
      term: asTerm(term + 5),
      pre: false,
      force: false,
      lastIndex,
      lastTerm,
    } as const;
    cluster.step("b", { kind: "receive", from: id("c"), message: request });
    assert.equal(b.core.term, term);
    cluster.tick("b", withholdTicks);
    cluster.step("b", { kind: "receive", from: id("c"), message: request });
    assert.equal(b.core.term, term + 5);
  });

  it("rejects vote requests right after a restart, because a leader lease may still be valid", () => {
    const cluster = Cluster.of(3).elect("a");
    const b = cluster.at("b");
    b.crash();
    const { term, lastIndex, lastTerm } = b.core;
    const request = {
      kind: "vote-request",
      term: asTerm(term + 1),
      pre: false,
      force: false,
      lastIndex,
      lastTerm,
    } as const;
    cluster.step("b", { kind: "receive", from: id("c"), message: request });
    assert.equal(b.core.term, term);
  });

  it("a server with a higher term rejoins after the leader steps down (§9.6)", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.at("c").disk.hardState = { term: asTerm(20), votedFor: id("c") };
    cluster.at("c").crash();
    cluster.run(4 * electionTicks);
    assert.equal(cluster.leaders.length, 1);
    assert.ok(
      cluster.at("c").core.term > 20 && cluster.at("a").core.term === cluster.at("c").core.term,
    );
  });

  it("starts an election right after the lease period if the connection to the leader breaks", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.isolate("a");
    cluster.step("b", { kind: "unreachable", id: id("a") });
    cluster.tick("c", withholdTicks);
    cluster.tick("b", withholdTicks);
    assert.equal(cluster.at("b").core.role, "follower");
    cluster.tick("b");
    cluster.settle();
    assert.equal(cluster.at("b").core.role, "leader");
  });

  it("restores the normal election timeout when leader contact resumes", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.step("b", { kind: "unreachable", id: id("a") });
    cluster.run(heartbeatTicks);
    cluster.tick("b", electionTicks - 1);
    assert.equal(cluster.at("b").core.role, "follower");
  });

  it("ignores a broken connection to a non-leader", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.step("b", { kind: "unreachable", id: id("c") });
    cluster.tick("b", electionTicks - 1);
    assert.equal(cluster.at("b").core.role, "follower");
  });

  it("a follower resets its election timer after a local stall", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.tick("b", electionTicks - 1);
    cluster.step("b", { kind: "stalled" });
    cluster.tick("b", electionTicks - 1);
    assert.equal(cluster.at("b").core.role, "follower");
  });
});

describe("RaftCore, lease (thesis §6.4.1)", () => {
  it("is valid while a quorum responds and expires otherwise", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    const { core } = cluster.at("a");
    assert.equal(core.holdsLease(0), true);
    assert.equal(core.holdsLease(leaseTicks - 1), true);
    assert.equal(core.holdsLease(leaseTicks), false);
    cluster.isolate("a");
    cluster.tick("a", 1, leaseTicks);
    assert.equal(core.holdsLease(0), false, "a late tick counts in full here");
  });

  it("expires before followers start granting votes to other candidates", () => {
    assert.ok(leaseTicks + 2 < withholdTicks);
  });

  it("starts when the heartbeat was sent, not when it was acknowledged", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.tick("a", heartbeatTicks);
    const sent = cluster.inFlight.splice(0);
    cluster.tick("a", leaseTicks);
    cluster.inFlight = sent;
    cluster.settle();
    assert.equal(cluster.at("a").core.holdsLease(0), false);
  });

  it("starts only after an entry of the current term is committed (§6.4)", () => {
    const cluster = Cluster.of(3);
    for (const name of ["b", "c"]) cluster.tick(name, withholdTicks);
    cluster.tick("a", electionTicks);
    while (cluster.at("a").core.role !== "leader") cluster.advanceOnce();
    assert.equal(cluster.at("a").core.holdsLease(0), false);
    cluster.settle().run(heartbeatTicks);
    assert.equal(cluster.at("a").core.holdsLease(0), true);
  });

  it("is invalid from the start of a leadership transfer until the target responds, even if the transfer fails", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.cut.add("a>b");
    cluster.step("a", { kind: "transfer", to: id("b") });
    assert.equal(cluster.at("a").core.holdsLease(0), false);
    cluster.run(electionTicks);
    assert.equal(cluster.at("a").core.role, "leader");
    assert.equal(
      cluster.at("a").core.holdsLease(0),
      false,
      "the timeout-now may still be in flight",
    );
    cluster.heal();
    cluster.run(2 * heartbeatTicks);
    assert.equal(cluster.at("a").core.holdsLease(0), true);
  });

  it("ignores a timeout-now that arrives after a later heartbeat", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    const { term } = cluster.at("a").core;
    cluster.step("b", {
      kind: "receive",
      from: id("a"),
      message: { kind: "timeout-now", term, sent: 0 },
    });
    assert.equal(cluster.at("b").core.role, "follower");
  });

  for (const [limit, grant, ticks] of [
    ["a follower's shorter grant", { leaseMs: 100 }, 10],
    ["the leader's own setting", { leaseMs: 1_000 }, 22],
  ] as const)
    it(`is limited to ${limit}`, () => {
      const leader = ScriptedCore.leader("bc", { timing: { ...DEFAULT_TIMING, leaseTicks: 22 } });
      for (const peer of "bc")
        leader.receive(peer, "heartbeat-ok", { sent: leader.time, read: 0, ...grant });
      assert.deepEqual(
        [leader.core.holdsLease(ticks - 1), leader.core.holdsLease(ticks)],
        [true, false],
      );
    });

  it("is honored after a restart for as long as any setting allows", () => {
    const server = new ScriptedCore({ timing: LONG_LEASE_TIMING });
    assert.doesNotMatch(server.tick(LONG_LEASE_TIMING.maxWithholdTicks - 1), /vote/);
    assert.doesNotMatch(server.receive("c", "vote-request", voteRequest(2, [1, 1])), /grant/);
    server.tick(1);
    assert.match(server.receive("c", "vote-request", voteRequest(2, [1, 1])), /grant/);
  });

  it("is valid for a sole voter", () => {
    const cluster = Cluster.of(1).settle();
    assert.equal(cluster.at("a").core.holdsLease(1), true);
  });
});

describe("RaftCore, read index (thesis §6.4, Raft paper §8)", () => {
  it("completes a read after a quorum confirms leadership", () => {
    const cluster = Cluster.of(3).elect("a").propose("a", "x").settle();
    cluster.step("a", { kind: "read", batch: 1 });
    assert.deepEqual(readyBatches(cluster, "a"), []);
    cluster.settle();
    assert.deepEqual(readyBatches(cluster, "a"), [1]);
  });

  it("does not confirm a read with a heartbeat that was sent before the read started", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.tick("a", heartbeatTicks);
    const older = cluster.inFlight.splice(0);
    cluster.step("a", { kind: "read", batch: 1 });
    cluster.inFlight = older;
    for (const name of ["b", "c"]) cluster.cut.add(`a>${name}`);
    for (const { to, message } of older)
      cluster.step(to, { kind: "receive", from: id("a"), message });
    cluster.settle();
    assert.deepEqual(readyBatches(cluster, "a"), []);
  });

  it("confirms several batches with one later heartbeat round", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.step("a", { kind: "read", batch: 1 });
    cluster.inFlight = [];
    cluster.step("a", { kind: "read", batch: 2 });
    cluster.settle();
    assert.deepEqual(readyBatches(cluster, "a"), [1, 2]);
  });

  it("retries a lost read confirmation with the next heartbeat", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.step("a", { kind: "read", batch: 1 });
    cluster.inFlight = [];
    cluster.run(heartbeatTicks);
    assert.deepEqual(readyBatches(cluster, "a"), [1]);
  });

  it("completes immediately on a sole voter and is rejected on a follower", () => {
    const alone = Cluster.of(1).settle();
    alone.step("a", { kind: "read", batch: 1 });
    assert.deepEqual(readyBatches(alone, "a"), [1]);
    const cluster = Cluster.of(3).elect("a");
    cluster.step("b", { kind: "read", batch: 1 });
    assert.deepEqual(cluster.at("b").effects.at(-1)?.kind, "refused");
  });
});
