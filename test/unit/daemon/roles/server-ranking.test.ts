import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  addFailure,
  type FailurePeriod,
  rankServers,
  type ServerFacts,
} from "../../../../src/daemon/roles/failover/server-ranking.ts";

const NOW = 100_000;
const NEAR = { roundTripMs: 1 };
const FAR = { roundTripMs: 40 };
const FAILED = { failure: { endsAt: NOW + 1, durationMs: 10_000 } };
const FORGIVEN = { failure: { endsAt: NOW, durationMs: 10_000 } };

/** Each row has the facts of the servers a, b, c… in their shuffled order, and their ranking. */
const RANKINGS: readonly (readonly [string, readonly Partial<ServerFacts>[], string])[] = [
  ["keeps the shuffle of servers without facts", [{}, {}, {}], "abc"],
  [
    "orders the results of probes",
    [{ health: "silent" }, { health: "isolated" }, { health: "slow" }, {}],
    "dcba",
  ],
  ["puts near servers first", [FAR, NEAR, FAR, NEAR], "bdac"],
  ["ignores a difference of a few milliseconds", [{ roundTripMs: 6 }, NEAR], "ab"],
  ["ignores a difference below a factor of two", [{ roundTripMs: 80 }, FAR], "ab"],
  ["counts an unmeasured server as near", [FAR, {}, NEAR], "bca"],
  ["prefers a far server to a slow one", [{ ...NEAR, health: "slow" }, FAR], "ba"],
  ["prefers a far server to a lagging one", [{ ...NEAR, isLagging: true }, FAR], "ba"],
  ["prefers a far server to one that has just failed", [{ ...NEAR, ...FAILED }, FAR], "ba"],
  ["forgets a failure after its period", [FAR, { ...NEAR, ...FORGIVEN }], "ba"],
  ["prefers a failed server to one without a leader", [{ health: "isolated" }, FAILED], "ba"],
  [
    "takes the nearer of two far servers if the nearest is silent",
    [{ ...NEAR, health: "silent" }, { roundTripMs: 200 }, FAR],
    "cba",
  ],
];

describe("rankServers", () => {
  for (const [title, facts, expected] of RANKINGS)
    it(title, () => {
      const servers = facts.map((each, at) => ({
        name: "abcd"[at],
        health: "healthy" as const,
        ...each,
      }));
      const names = rankServers(servers, NOW).map(({ name }) => name);
      assert.equal(names.join(""), expected);
    });
});

describe("addFailure", () => {
  it("doubles the period of each repeat, up to a limit", () => {
    let period: FailurePeriod | undefined;
    const seconds = Array.from({ length: 6 }, () => {
      period = addFailure(period, period?.endsAt ?? 0);
      return period.durationMs / 1_000;
    });
    assert.deepEqual(seconds, [10, 20, 40, 80, 160, 160]);
  });

  it("counts the failures within one period once", () => {
    const first = addFailure(undefined, 0);
    assert.deepEqual(addFailure(first, first.endsAt - 1), first);
  });

  it("starts again after a long time without failures", () => {
    assert.equal(addFailure({ endsAt: 0, durationMs: 80_000 }, 160_000).durationMs, 10_000);
  });
});
