import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type {
  SerfEffect,
  SerfMessage,
  SerfOptions,
} from "../../../../../src/cluster/gossip/core/index.ts";
import {
  MAX_BUFFERED_INTENTS,
  MAX_LAMPORT_TIME,
} from "../../../../../src/cluster/gossip/core/limits.ts";
import { Harness, member } from "./serf-harness.ts";

const join = (node: string, ltime: bigint): SerfMessage => ({ kind: "join", ltime, node });
const leave = (node: string, ltime: bigint, prune = false): SerfMessage => ({
  kind: "leave",
  ltime,
  node,
  prune,
});

function summarize(effects: readonly SerfEffect[]): string {
  const lines = effects.map((effect) => {
    if (effect.kind === "member") return `${effect.change} ${effect.member.name}`;
    return effect.kind === "reconnect" ? `reconnect ${effect.member.name}` : effect.kind;
  });
  return lines.join(", ");
}

/** Returns a core at 1 s that knows the live members `a` and `b`. */
function createPool(options: Partial<SerfOptions> = {}): Harness {
  const pool = new Harness({ retransmitMult: 1, ...options });
  pool.nowMs = 1000;
  for (const name of "ab")
    assert.equal(summarize(pool.member("join", member(name))), `join ${name}`);
  return pool;
}

const takeDown = (pool: Harness, name = "a"): string =>
  summarize(pool.member("leave", member(name, "dead")));

describe("Serf intents", () => {
  it("are passed on only if they are newer and plausible, for known and unknown members", () => {
    for (const name of ["a", "unknown"])
      for (const intent of [join, leave]) {
        const pool = createPool();
        for (const ltime of [5n, 5n, 4n, 6n, MAX_LAMPORT_TIME]) pool.receive(intent(name, ltime));
        assert.deepEqual(pool.reported(), [intent(name, 6n), intent(name, 5n)]);
        assert.equal(pool.core.clocks.member, 7n);
      }
  });

  it("turn a failure into a departure once, but revive no member", () => {
    const pool = createPool();
    assert.deepEqual([takeDown(pool), takeDown(pool), takeDown(pool, "z")], ["failed a", "", ""]);
    pool.receive(join("a", 1n));
    pool.member("update", member("a"));
    assert.equal(pool.status("a"), "failed");
    pool.nowMs = 2000;
    assert.deepEqual(
      [2n, 3n].map((ltime) => summarize(pool.receive(leave("a", ltime)))),
      ["leave a", ""],
    );
    assert.equal(pool.core.member("a")?.goneMs, 2000);
    assert.deepEqual(pool.core.localState().leftMembers, ["a"]);
    pool.member("join", member("a"));
    assert.equal(pool.core.member("a")?.goneMs, 0);
  });

  it("wait five minutes for an unknown member", () => {
    for (const [intent, nowMs, expected] of [
      [leave("z", 5n), 301_000, "leaving 5"],
      [leave("z", 5n), 301_001, "alive 0"],
      [leave("z", 0n), 1000, "alive 0"],
      [join("z", 5n), 1000, "alive 5"],
    ] as const) {
      const pool = createPool();
      pool.receive(intent);
      pool.tick(Math.min(nowMs, 301_000));
      pool.nowMs = nowMs;
      pool.member("join", member("z"));
      assert.equal(`${pool.status("z")} ${pool.core.member("z")?.statusLTime}`, expected);
    }
  });

  it("record an unknown member's departure for five minutes, or until it returns", () => {
    for (const nowMs of [301_000, 301_001]) {
      const pool = createPool();
      for (const intent of [leave("y", 1n), join("y", 2n), leave("z", 1n)]) pool.receive(intent);
      pool.tick(nowMs);
      assert.deepEqual(
        [pool.core.hasDeparted("y"), pool.core.hasDeparted("z")],
        [false, nowMs === 301_000],
      );
    }
  });

  it("are buffered for a bounded number of unknown members", () => {
    const bytes = new Uint8Array(1);
    const pool = createPool({ wrap: () => bytes });
    const isAccepted = (intent: SerfMessage): boolean => {
      pool.receive(intent);
      return pool.core.broadcasts(99).length > 0;
    };
    for (let at = 0; at < MAX_BUFFERED_INTENTS; at++) assert.ok(isAccepted(leave(`n${at}`, 1n)));
    assert.deepEqual([leave("y", 1n), leave("n0", 2n)].map(isAccepted), [false, true]);
    takeDown(pool);
    assert.ok(isAccepted(leave("a", 1n, true)) && !pool.core.hasDeparted("a"));
    pool.member("join", member("n0"));
    assert.deepEqual([leave("y", 1n), leave("z", 1n)].map(isAccepted), [true, false]);
    pool.tick(301_001);
    assert.ok(isAccepted(leave("z", 1n)));
  });

  it("from a push/pull are broadcast only if a live member must refute them", () => {
    const pool = createPool();
    takeDown(pool, "b");
    const statusLTimes = new Map(Object.entries({ a: 3n, b: 3n, z: 3n }));
    for (const expected of [[leave("a", 4n)], []]) {
      pool.merge({ statusLTimes, leftMembers: ["a", "b"] });
      assert.deepEqual(pool.reported(), expected);
    }
  });

  it("about this node from an earlier run are superseded, unless it is leaving", () => {
    const pool = createPool();
    const merge = (ltime: bigint): readonly SerfMessage[] => {
      pool.merge({ statusLTimes: new Map([["self", ltime]]) });
      return pool.reported();
    };
    assert.deepEqual([merge(7n), merge(8n)], [[join("self", 8n)], []]);
    pool.step({ kind: "leave" });
    assert.deepEqual(merge(20n), [leave("self", 9n)]);
    assert.equal(pool.core.dueMs, pool.nowMs);
    assert.equal(summarize(pool.tick(1000)), "leave-told");
  });
});

describe("a Serf member that stays leaving", () => {
  it("is contacted every 5 s, from the second time with a newer intent", () => {
    const pool = createPool();
    const check = (nowMs: number): unknown[] => [
      summarize(pool.tick(nowMs)),
      pool.core.member("a")?.statusLTime,
    ];
    pool.step({ kind: "leave" });
    pool.receive(leave("a", 5n));
    assert.equal(pool.core.dueMs, 6000);
    assert.deepEqual(check(5999), ["", 5n]);
    assert.deepEqual(check(6000), ["reconnect a", 5n]);
    assert.deepEqual(check(10_999), ["", 5n]);
    assert.deepEqual(check(11_000), ["reconnect a", 6n]);
    pool.receive(join("a", 7n));
    pool.receive(leave("a", 8n));
    assert.deepEqual(check(16_000), ["reconnect a", 8n]);
    pool.receive(join("a", 9n));
    assert.deepEqual([...check(21_000), pool.core.dueMs], ["", 9n, 30_000]);
  });
});

describe("reaping Serf members", () => {
  it("waits for the timeout of the member's status", () => {
    for (const [nowMs, remaining] of [
      [101_000, "self,a,b"],
      [101_001, "self,b"],
      [201_000, "self,b"],
      [201_001, "self"],
    ] as const) {
      const pool = createPool();
      pool.receive(leave("b", 1n));
      for (const name of "ab") takeDown(pool, name);
      pool.tick(nowMs);
      assert.equal(
        pool.core
          .members()
          .map(({ name }) => name)
          .join(),
        remaining,
      );
    }
  });

  it("runs every 15 s", () => {
    const pool = createPool();
    assert.equal(pool.core.dueMs, 15_000);
    for (const [nowMs, dueMs] of [
      [14_999, 15_000],
      [15_000, 30_000],
      [30_000, 45_000],
    ] as const)
      assert.deepEqual([pool.tick(nowMs), pool.core.dueMs], [[], dueMs]);
  });

  it("prunes a leaving member 8 s after the request", () => {
    for (const requestMs of [1000, 10_000]) {
      const pool = createPool();
      pool.nowMs = requestMs;
      pool.receive(leave("a", 1n, true));
      takeDown(pool);
      assert.deepEqual(
        [7999, 8000].map((ms) => summarize(pool.tick(requestMs + ms))),
        ["", "reap a, forget"],
      );
    }
  });

  it("forgets a prune request when the member returns", () => {
    const pool = createPool();
    for (const name of "ab") pool.receive(leave(name, 1n, true));
    pool.receive(join("a", 2n));
    pool.member("join", member("b"));
    for (const name of "ab") {
      pool.receive(leave(name, 3n));
      takeDown(pool, name);
    }
    assert.deepEqual([pool.core.dueMs, pool.tick(15_000)], [6000, []]);
  });
});

describe("reconnecting to failed Serf members", () => {
  it("picks a random one, with a probability of failed to live members", () => {
    const pool = createPool({ random: (below) => below - 1 });
    takeDown(pool);
    assert.deepEqual([pool.core.dueMs, pool.tick(4000)], [4000, []]);
    takeDown(pool, "b");
    assert.deepEqual(
      [6999, 7000].map((nowMs) => summarize(pool.tick(nowMs))),
      ["", "reconnect b"],
    );
  });

  it("slows down five minutes after the last failure", () => {
    for (const [nowMs, next] of [
      [300_999, "reconnect a"],
      [301_000, ""],
    ] as const) {
      const pool = createPool({ reconnectTimeoutMs: 1e9 });
      takeDown(pool);
      pool.tick(nowMs);
      assert.equal(summarize(pool.tick(nowMs + 3000)), next);
    }
  });
});

describe("a Serf member's snapshot", () => {
  it("is reused until the member changes", () => {
    let tags = new Map<string, string>();
    const pool = createPool({ decodeTags: () => tags });
    let current = member("a");
    for (const change of [{}, { port: 1 }, { ip: new Uint8Array(4) }, { versions: undefined }]) {
      current = { ...current, ...change };
      pool.member("update", current);
      const snapshot = pool.core.member("a");
      assert.deepEqual(snapshot, { ...snapshot, ...change });
      assert.equal(pool.core.member("a"), snapshot);
    }
    tags = new Map([["role", "server"]]);
    pool.member("update", current);
    assert.equal(pool.core.member("a")?.tags, tags);
    pool.member("leave", { ...current, port: 2 });
    assert.equal(pool.core.member("a")?.port, 2);
  });
});
