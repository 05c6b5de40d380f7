import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DEFAULT_TIMING } from "../../../../../src/cluster/raft/core/index.ts";
import { asLogIndex, asTerm } from "../../../../../src/lib/util/ids.ts";
import { bootstrapped, Cluster, id, Server, voters } from "./cluster.ts";
import {
  append,
  buildDisk,
  expireVoteWithholding,
  getLogTerms,
  isVoteGranted,
  receive,
  voteRequest,
} from "./messages.ts";

const { electionTicks, heartbeatTicks, withholdTicks } = DEFAULT_TIMING;

describe("RaftCore, terms (Raft paper §5.1)", () => {
  for (const role of ["follower", "candidate", "leader"] as const) {
    it(`a ${role} that sees a higher term persists it and becomes a follower (§5.1)`, () => {
      const cluster = Cluster.of(3);
      if (role === "leader") cluster.elect("a");
      if (role === "candidate") {
        cluster.tick("b", withholdTicks);
        cluster.tick("a", electionTicks);
        for (const letter of cluster.inFlight.splice(0).filter(({ to }) => to === "b"))
          cluster.deliver(letter);
        for (const letter of cluster.inFlight.splice(0)) cluster.deliver(letter);
      }
      const a = cluster.at("a");
      assert.equal(a.core.role, role);

      receive(a, "c", {
        kind: "heartbeat",
        term: asTerm(9),
        commit: asLogIndex(0),
        sent: 1,
        read: 0,
        silentMs: 0,
      });

      assert.deepEqual([a.core.role, a.core.term, a.core.leader], ["follower", 9, "c"]);
      assert.deepEqual(a.disk.hardState, { term: 9, votedFor: undefined });
    });
  }

  it("rejects messages from an older term and responds with the current term (§5.1)", () => {
    const a = new Server("a", buildDisk([1, 5], ["a", "b", "c"]), {});
    for (const stale of [
      append(4, [2, 5], [4]),
      {
        kind: "heartbeat",
        term: asTerm(4),
        commit: asLogIndex(2),
        sent: 1,
        read: 0,
        silentMs: 0,
      } as const,
    ]) {
      const [response, ...more] = receive(a, "b", stale);
      assert.equal(more.length, 0);
      assert.equal(response?.message.term, 5);
    }
    const [no] = receive(a, "b", voteRequest(4, [9, 9]));
    assert.deepEqual(no?.message, { kind: "vote-response", term: 5, pre: false, granted: false });
    assert.deepEqual([a.core.commitIndex, getLogTerms(a)], [0, [1, 5]]);
  });

  it("ignores responses from an older term (§5.1)", () => {
    const cluster = Cluster.of(3).elect("a").propose("a", "x");
    const a = cluster.at("a");
    const before = a.core.commitIndex;
    receive(a, "b", { kind: "append-ok", term: asTerm(1), match: a.core.lastIndex });
    assert.equal(a.core.commitIndex, before);
  });
});

describe("RaftCore, leader election (Raft paper §5.2)", () => {
  it("always restarts as a follower (§5.2)", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.at("a").crash();
    assert.equal(cluster.at("a").core.role, "follower");
  });

  it("sends one heartbeat per interval to each peer (§5.2)", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.inFlight = [];
    cluster.tick("a", 4 * heartbeatTicks);
    assert.deepEqual(
      cluster.inFlight.filter(({ message }) => message.kind === "heartbeat").map(({ to }) => to),
      ["b", "c", "b", "c", "b", "c", "b", "c"],
    );
  });

  for (const jitter of [0, 1, electionTicks - 1]) {
    it(`randomizes the election timeout: ${jitter} ticks above the minimum (§5.2)`, () => {
      const cluster = Cluster.of(3, { random: () => jitter });
      cluster.tick("a", electionTicks + jitter - 1);
      assert.equal(cluster.at("a").core.role, "follower");
      cluster.tick("a");
      assert.equal(cluster.at("a").core.role, "pre-candidate");
    });
  }

  it("elects a leader in one term when two servers request pre-votes at once", () => {
    const cluster = Cluster.of(3, { random: () => 0 });
    cluster.isolate("c");
    for (const name of ["a", "b"]) cluster.tick(name, electionTicks);
    const { term } = cluster.at("a").core;
    cluster.settle();
    const { core } = cluster.at("a");
    assert.deepEqual([core.role, core.term], ["leader", term + 1]);
  });

  it("draws a new timeout for each round to resolve split votes (§5.2)", () => {
    const drawn: string[] = [];
    const cluster = Cluster.of(3, { random: (name) => drawn.push(name) % 7 });
    const before = drawn.length;
    cluster.isolate("a");
    cluster.tick("a", 3 * electionTicks);
    assert.ok(drawn.length - before >= 2);
  });

  for (const [size, needed] of [
    [1, 1],
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
    [6, 4],
    [7, 4],
  ] as const) {
    it(`wins with ${needed} of ${size} votes and with no fewer (§5.2)`, () => {
      const cluster = Cluster.of(size);
      const others = [...cluster.servers.keys()].filter((name) => name !== "a");
      for (const name of others) cluster.tick(name, withholdTicks);
      for (const name of others.slice(needed - 1)) cluster.isolate(name);
      cluster.tick("a", electionTicks);
      cluster.settle();
      assert.equal(cluster.at("a").core.role, "leader");

      const short = Cluster.of(size);
      if (size === 1) return;
      for (const name of others) short.tick(name, withholdTicks);
      for (const name of others.slice(Math.max(0, needed - 2))) short.isolate(name);
      short.tick("a", electionTicks);
      short.settle();
      assert.notEqual(short.at("a").core.role, "leader");
    });
  }

  it("grants one vote per term, first come first served, and persists it (§5.2)", () => {
    const a = expireVoteWithholding(new Server("a", bootstrapped(voters("a", "b", "c")), {}));
    const [first] = receive(a, "b", voteRequest(2, [1, 1]));
    assert.deepEqual(first?.message, { kind: "vote-response", term: 2, pre: false, granted: true });
    assert.deepEqual(a.disk.hardState, { term: 2, votedFor: "b" });

    a.crash();
    expireVoteWithholding(a);
    assert.equal(isVoteGranted(receive(a, "c", voteRequest(2, [9, 1]))), false);
    assert.equal(isVoteGranted(receive(a, "b", voteRequest(2, [1, 1]))), true);
  });

  it("responds to a vote request only after persisting the vote (figure 2)", () => {
    const a = expireVoteWithholding(new Server("a", bootstrapped(voters("a", "b", "c")), {}));
    assert.deepEqual(
      a.step({ kind: "receive", from: id("b"), message: voteRequest(2, [1, 1]) }),
      [],
    );
    assert.equal(a.sync().length, 1);
  });

  // After a crash it could campaign in the same term with a shorter log, and count a late vote.
  it("requests votes only for a log that is on its disk", () => {
    for (const isSynced of [true, false]) {
      const a = new Server("a", buildDisk([1], ["a", "b", "c"], 2), {});
      const term = asTerm(2);
      receive(a, "b", {
        kind: "heartbeat",
        term,
        commit: asLogIndex(0),
        sent: 1,
        read: 0,
        silentMs: 0,
      });
      a.step({ kind: "receive", from: id("b"), message: append(2, [1, 1], [2]) });
      if (isSynced) a.sync();

      const message = { kind: "timeout-now", term, sent: 1 } as const;
      const early = a.step({ kind: "receive", from: id("b"), message });
      const late = [...a.writes].flatMap(() => a.sync());

      const requests = [early, late].map(
        (sent) => sent.filter((each) => each.message.kind === "vote-request").length,
      );
      assert.deepEqual(requests, isSynced ? [2, 0] : [0, 2]);
    }
  });

  it("counts its own vote only after persisting it (figure 2)", () => {
    const cluster = new Cluster({ a: bootstrapped(voters("a")) });
    assert.equal(cluster.at("a").core.role, "candidate");
    cluster.settle();
    assert.equal(cluster.at("a").core.role, "leader");
  });

  it("a candidate becomes a follower on an append from a leader of the same term (§5.2)", () => {
    const a = new Server("a", bootstrapped(voters("a")), {});
    a.step({ kind: "start" });
    assert.deepEqual([a.core.role, a.core.term], ["candidate", 2]);
    receive(a, "b", append(2, [1, 1], [2]));
    assert.deepEqual([a.core.role, a.core.leader, getLogTerms(a)], ["follower", "b", [1, 2]]);
  });

  it("a candidate that gets no responses starts a new round (§5.2)", () => {
    const cluster = Cluster.of(3);
    cluster.tick("b", withholdTicks);
    cluster.tick("a", electionTicks);
    const countVoteRequests = (): number =>
      cluster
        .at("a")
        .effects.filter(
          (effect) => effect.kind === "send" && effect.message.kind === "vote-request",
        ).length;
    cluster.inFlight = [];
    assert.equal(countVoteRequests(), 2);
    cluster.tick("a", withholdTicks);
    assert.equal(countVoteRequests(), 4);
  });
});

describe("RaftCore, a server without a vote", () => {
  it("forgets a leader that is silent for an election timeout, and does not campaign", () => {
    const d = new Server("d", buildDisk([1], ["a", "b", "c"]), {});
    const wait = (ticks: number) => {
      for (let tick = 0; tick < ticks; tick++) d.step({ kind: "tick", elapsed: 1 });
    };
    receive(d, "a", {
      kind: "heartbeat",
      term: asTerm(1),
      commit: asLogIndex(0),
      sent: 1,
      read: 0,
      silentMs: 0,
    });
    wait(electionTicks - 1);
    assert.equal(d.core.leader, "a");
    wait(electionTicks + 1);
    assert.deepEqual([d.core.role, d.core.term, d.core.leader], ["follower", 1, undefined]);
  });
});
