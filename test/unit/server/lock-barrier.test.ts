import assert from "node:assert/strict";
import { it } from "node:test";
import type { ServerContext } from "../../../src/server/context.ts";
import { applyKv } from "../../../src/server/endpoints/kv.ts";
import { ManualClock } from "../../support/manual-clock.ts";

it("a leader without a lease learns a lock's holder before it proposes an attempt", async () => {
  let isHolderKnown = false;
  const ignore = () => undefined;
  const context = {
    platform: { clock: new ManualClock() },
    raft: {
      holdsLease: () => false,
      readBarrier: async () => (isHolderKnown = true),
      propose: () => assert.fail("the attempt reached the log"),
    },
    state: { kv: { get: () => ({}), wouldFailCondition: () => isHolderKnown } },
    lockDelays: { isDelayed: () => false },
    lockHandover: { waitForTurn: ignore },
    lockAttempts: { run: (_key: string, attempt: () => Promise<boolean>) => attempt() },
    metrics: { kvApply: { observe: ignore } },
  } as unknown as ServerContext;
  const request = { write: { verb: "lock", key: "leader", session: "b" }, options: { token: "" } };
  assert.equal(await applyKv(context, {} as never, request as never), false);
  assert.equal(isHolderKnown, true);
});
