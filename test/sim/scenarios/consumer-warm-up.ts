import assert from "node:assert/strict";
import type { World } from "../world/interfaces.ts";

const TIMEOUT_MS = 60_000;
const POLL_MS = 500;

/** Waits until a new leader has ended its warm-up, and so gives out turns. */
export async function waitForWarmUp(world: World): Promise<void> {
  const deadline = world.scheduler.now + TIMEOUT_MS;
  for (;;) {
    const response = await world.leader()?.http("GET", "/v1/consumers");
    if (response?.status === 200 && response.json<{ IsComplete: boolean }>().IsComplete) return;
    assert.ok(world.scheduler.now < deadline, "The leader has not ended its warm-up");
    await world.scheduler.sleep(POLL_MS);
  }
}
