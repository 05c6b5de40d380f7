import assert from "node:assert/strict";
import { it } from "node:test";
import type { Platform } from "../../../src/lib/platform/index.ts";
import { memberPauseMs } from "../../../src/orchestrator/limits.ts";
import { NodeWatch } from "../../../src/orchestrator/node-watch.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

it("NodeWatch looks at agents that have come, also when its timer rings a moment early", async () => {
  await using swarm = new FakeSwarm();
  swarm.addNode("n1");
  const { clock } = swarm;
  // As a real one may be: by less than a millisecond.
  const early = { now: () => clock.now(), wall: () => clock.wall(), soon: clock.soon, after: (ms: number, run: () => void) => clock.after(ms - 0.5, run) };
  let calls = 0;
  using watch = new NodeWatch({ ...swarm.context, platform: { ...swarm.context.platform, clock: early } as unknown as Platform }, () => calls++);
  watch.look(swarm.view);
  swarm.sight("n2", "alive");
  assert.equal(calls, 0);

  for (let looks = 0; watch.members.size < 2 && looks < 5; looks++) {
    clock.turn(clock.now() + (looks === 0 ? memberPauseMs - 0.5 : 1));
    assert.equal(calls, looks + 1, "it calls again until it has looked");
    watch.look(swarm.view);
  }
  assert.equal(watch.members.size, 2);
});
