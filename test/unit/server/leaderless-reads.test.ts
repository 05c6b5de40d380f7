import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LEADER_CONTACT_TIMEOUT_MS } from "../../../src/server/limits.ts";
import { ReadRouter, type ReadRouterOptions } from "../../../src/server/reads.ts";
import { createServerConfig, READ } from "./cluster.ts";

const RESTARTED = {
  uptimeMs: LEADER_CONTACT_TIMEOUT_MS,
  maxStaleMs: createServerConfig(1).dns.maxStaleMs,
  appliedIndex: 10,
  isTokenUnknown: false,
};

/** Returns whether a server that has not heard from a leader serves a DNS lookup's read itself. */
function servesLocally(changes: Partial<typeof RESTARTED>): boolean {
  const { uptimeMs, maxStaleMs, appliedIndex, isTokenUnknown } = { ...RESTARTED, ...changes };
  let now = 0;
  const router = new ReadRouter({
    clock: { now: () => now, soon() {} },
    raft: { status: () => ({ appliedIndex, catchUpIndex: 0, lastLogIndex: 20 }) },
    leadership: { isLeader: false, view: {} },
    access: { guard() {}, tokens: { isUnknown: () => isTokenUnknown } },
    blocking: { now: () => ({ index: appliedIndex, value: undefined }) },
    metrics: { query: { add() {} } },
  } as unknown as ReadRouterOptions);
  now = uptimeMs;
  const options = { ...READ, consistency: "stale", maxStaleMs } as const;
  return (
    router.tryFastRead("Catalog.NodeServices", { node: "n", options }, undefined) !== undefined
  );
}

describe("a restarted server without a leader", () => {
  it("serves reads with the default staleness bound of DNS", () => {
    assert.equal(servesLocally({}), true);
  });

  for (const [condition, changes] of Object.entries({
    "it has only just started": { uptimeMs: LEADER_CONTACT_TIMEOUT_MS - 1 },
    "the bound is lower": { maxStaleMs: 3_600_000 },
    "it has no snapshot": { appliedIndex: 0 },
    "the token may be in its unapplied log": { isTokenUnknown: true },
  }))
    it(`waits for a leader if ${condition}`, () => {
      assert.equal(servesLocally(changes), false);
    });
});
