import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  DEFAULT_TIMING,
  decodeRaftMessage,
  type RaftMessage,
} from "../../../../../src/cluster/raft/core/index.ts";
import { asLogIndex, asTerm } from "../../../../../src/lib/util/ids.ts";
import { Cluster, emptyDisk, Server } from "./cluster.ts";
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

describe("RaftCore, log replication (Raft paper §5.3)", () => {
  it("replicates a command and applies it once a quorum has persisted it (§5.3)", () => {
    const cluster = Cluster.of(3).elect("a").propose("a", "x");
    const a = cluster.at("a");
    assert.deepEqual(
      cluster.inFlight.map(({ to, message }) => [to, message.kind]),
      [
        ["b", "append"],
        ["c", "append"],
      ],
    );
    for (const envelope of cluster.inFlight.splice(0)) cluster.deliver(envelope);
    assert.deepEqual([a.content, cluster.inFlight], [[], []]);

    cluster.post("b", cluster.at("b").sync());
    for (const letter of cluster.inFlight.splice(0)) cluster.deliver(letter);
    assert.deepEqual(a.content, [], "only one of three servers has persisted the entry");

    cluster.post("a", a.sync());
    assert.deepEqual(a.content, ["x"]);
  });

  it("does not retain the network chunk in which a follower received an entry", () => {
    const b = new Server("b", buildDisk([1], ["a", "b", "c"], 1), {});
    const chunk = Buffer.alloc(65_536, "x");
    const entries = [{ kind: "command", term: 1, index: 2, data: chunk.subarray(0, 3) }];
    receive(b, "a", decodeRaftMessage({ ...append(1, [1, 1], [], 1), entries }) as RaftMessage);
    const stored = b.disk.entries.at(-1);
    assert.ok(stored?.kind === "command");
    assert.equal(String(stored.data), "xxx");
    assert.ok(stored.data.buffer !== chunk.buffer);
  });

  it("commits an entry that a quorum of followers has persisted, even if the leader's disk is stalled (thesis §10.2.1)", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.stuck.add("a");
    cluster.propose("a", "x").settle();
    assert.deepEqual(cluster.at("a").content, ["x"]);
  });

  it("followers adopt the leader's commit index from its messages (§5.3)", () => {
    const b = new Server("b", buildDisk([1, 1, 1], ["a", "b", "c"], 1), {});
    receive(b, "a", append(2, [3, 1], [2], 3));
    assert.equal(b.core.commitIndex, 3);
    receive(b, "a", { kind: "commit", term: asTerm(2), commit: asLogIndex(4) });
    assert.equal(b.core.commitIndex, 4);
  });

  it("does not advance the commit index past the last entry known to match the leader's log (§5.3, figure 2: AppendEntries 5)", () => {
    const b = new Server("b", buildDisk([1, 1, 1, 1], ["a", "b", "c"], 1), {});
    receive(b, "a", append(2, [2, 1], [], 4));
    assert.equal(b.core.commitIndex, 2);
  });

  it("rejects an append with a missing predecessor and returns a conflict hint (§5.3)", () => {
    const b = new Server("b", buildDisk([1, 1, 2, 2, 2], ["a", "b", "c"]), {});
    const [short] = receive(b, "a", append(4, [9, 3], [4]));
    assert.deepEqual(short?.message, {
      kind: "append-reject",
      term: 4,
      prevIndex: 9,
      conflictIndex: 6,
      conflictTerm: 0,
    });
    const [other] = receive(b, "a", append(4, [5, 3], [4]));
    assert.deepEqual(other?.message, {
      kind: "append-reject",
      term: 4,
      prevIndex: 5,
      conflictIndex: 3,
      conflictTerm: 2,
    });
  });

  it("handles duplicate and stale appends idempotently (§5.3)", () => {
    const b = new Server("b", buildDisk([1], ["a", "b", "c"]), {});
    receive(b, "a", append(2, [1, 1], [2, 2, 2]));
    receive(b, "a", append(2, [1, 1], [2, 2, 2]));
    const [late] = receive(b, "a", append(2, [1, 1], [2]));
    assert.deepEqual(getLogTerms(b), [1, 2, 2, 2]);
    assert.deepEqual(late?.message, { kind: "append-ok", term: 2, match: 2 });
  });

  // These are the six follower logs from figure 7. The log of the term 8 leader has the terms 1 1 1
  // 4 4 5 5 6 6 6.
  const FIGURE_7: Readonly<Record<string, readonly number[]>> = {
    a: [1, 1, 1, 4, 4, 5, 5, 6, 6],
    b: [1, 1, 1, 4],
    c: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
    d: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
    e: [1, 1, 1, 4, 4, 4, 4],
    f: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
  };
  for (const [which, terms] of Object.entries(FIGURE_7)) {
    it(`repairs follower (${which}) of figure 7 in a few round trips (§5.3)`, () => {
      const names = ["L", "x", "y"];
      const leader = buildDisk([1, 1, 1, 4, 4, 5, 5, 6, 6, 6], names, 7);
      const cluster = new Cluster({
        L: leader,
        x: buildDisk(terms, names, 7),
        y: buildDisk([1, 1, 1, 4, 4, 5, 5, 6, 6, 6], names, 7),
      });
      let rejects = 0;
      cluster.watch = ({ message }) => {
        if (message.kind === "append-reject") rejects++;
        return true;
      };
      cluster.elect("L").run(20);
      assert.deepEqual(getLogTerms(cluster.at("x")), [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 8]);
      assert.deepEqual(
        cluster.at("x").disk.entries.map((entry) => entry.term),
        [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 8],
      );
      assert.ok(rejects <= 3, `${rejects} rejections`);
    });
  }
});

describe("RaftCore, safety (Raft paper §5.4)", () => {
  const MINE = [3, 2] as const;
  for (const [last, granted] of [
    [[3, 2], true],
    [[4, 2], true],
    [[2, 3], true],
    [[2, 2], false],
    [[9, 1], false],
  ] as const) {
    it(`${granted ? "grants" : "denies"} a vote to a candidate at index ${last[0]}, term ${last[1]} when its own log ends at index ${MINE[0]}, term ${MINE[1]} (§5.4.1)`, () => {
      for (const pre of [true, false]) {
        const a = expireVoteWithholding(new Server("a", buildDisk([1, 2, 2], ["a", "b", "c"]), {}));
        const [answer] = receive(a, "b", voteRequest(4, last, { pre }));
        assert.equal(isVoteGranted([answer]), granted);
      }
    });
  }

  it("never commits an older term's entry by counting replicas (§5.4.2, figure 8)", () => {
    const names = ["a", "b", "c", "d", "e"];
    // Server a (S1 in figure 8) was the leader in term 2 and is elected again in term 4. Server e
    // (S5) has an entry from term 3 at index 3.
    const cluster = new Cluster({
      a: buildDisk([1, 1, 2], names, 3),
      b: buildDisk([1, 1, 2], names, 3),
      c: buildDisk([1, 1], names, 3),
      d: buildDisk([1, 1], names, 3),
      e: buildDisk([1, 1, 3], names, 3),
    });
    cluster.isolate("e");
    for (const name of ["b", "c", "d"]) cluster.tick(name, withholdTicks);
    cluster.tick("a", electionTicks);
    // Deliver entry 3 to c, but drop all entries of term 4.
    cluster.watch = (envelope) => {
      const { message } = envelope;
      if (message.kind !== "append" || message.entries.every((entry) => entry.term < 4))
        return true;
      cluster.inFlight.push({
        ...envelope,
        message: { ...message, entries: message.entries.filter((entry) => entry.term < 4) },
      });
      return false;
    };
    cluster.settle();
    for (let n = 0; n < 4; n++) {
      cluster.tick("a", heartbeatTicks);
      cluster.settle();
    }
    assert.equal(cluster.at("a").core.role, "leader");
    assert.deepEqual(getLogTerms(cluster.at("c")), [1, 1, 2]);
    assert.equal(
      cluster.at("a").core.commitIndex,
      0,
      "entry 3 is on a, b and c, and still not committed",
    );

    cluster.watch = () => true;
    cluster.heal();
    cluster.run(50);
    assert.deepEqual(getLogTerms(cluster.at("e")), [1, 1, 2, 4]);
    assert.equal(cluster.at("a").core.commitIndex, 4);
  });

  it("appends a no-op in a new term, which commits earlier entries (§8)", () => {
    const names = ["a", "b", "c"];
    const cluster = new Cluster({
      a: buildDisk([1, 1, 2], names),
      b: buildDisk([1, 1, 2], names),
      c: buildDisk([1], names),
    });
    cluster.elect("a");
    assert.equal(cluster.at("a").core.entryAt(4)?.kind, "noop");
    assert.equal(cluster.at("a").core.commitIndex, 4);
    assert.deepEqual(cluster.at("a").content, ["1.2", "2.3"]);
  });

  it("retains committed entries when all servers crash (figure 2: persistent state)", () => {
    const cluster = Cluster.of(3, { random: (name, below) => (name.charCodeAt(0) * 17) % below });
    cluster.run(2 * electionTicks);
    cluster.propose(cluster.leaders[0] ?? "", "x").settle();
    for (const name of ["a", "b", "c"]) {
      cluster.inFlight = [];
      cluster.at(name).crash();
    }
    cluster.run(3 * electionTicks);
    const [leader = ""] = cluster.leaders;
    assert.deepEqual(cluster.at(leader).content, ["x"]);
  });

  it("a server with an empty disk neither campaigns nor sends messages (§6)", () => {
    const lonely = new Server("z", emptyDisk(), {});
    for (let n = 0; n < 10 * electionTicks; n++) lonely.step({ kind: "tick", elapsed: 1 });
    assert.deepEqual(
      [
        lonely.core.role,
        lonely.core.term,
        lonely.effects.filter((effect) => effect.kind === "send"),
      ],
      ["follower", 0, []],
    );
  });
});
