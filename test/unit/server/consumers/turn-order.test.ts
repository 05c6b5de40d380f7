import assert from "node:assert/strict";
import { it } from "node:test";
import type { RolloutState } from "../../../../src/lib/util/consumers.ts";
import { chooseTurns, type Participant } from "../../../../src/server/consumers/turns.ts";

function createWaiter(Phase: RolloutState["Phase"]): Participant {
  const rollout = { Phase, HasTurn: false, WantsTurn: true, Request: 0 };
  return { rollout, isCurrent: false, hasRejected: false, isRetryForced: false, isGranted: false };
}

it("gives the turn to an instance that is not ready, before one that serves requests", () => {
  const starting = createWaiter("starting");
  assert.deepEqual(chooseTurns([createWaiter("proved"), starting], false), [starting]);
});
