import assert from "node:assert/strict";
import { it } from "node:test";
import type { Platform } from "../../../../src/lib/platform/index.ts";
import { MEMBER_RESCAN_MIN_INTERVAL_MS } from "../../../../src/workloads/orchestrator/limits.ts";
import { NodeChangeTracker } from "../../../../src/workloads/orchestrator/node-watch.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

it("NodeChangeTracker detects a new agent even if its timer fires early", async () => {
  await using swarm = new FakeSwarm();
  swarm.addNode("n1");
  const { clock } = swarm;
  // Real timers can fire up to a millisecond early.
  const early = {
    now: () => clock.now(),
    wall: () => clock.wall(),
    soon: clock.soon,
    after: (ms: number, run: () => void) => clock.after(ms - 0.5, run),
  };
  let calls = 0;
  using watch = new NodeChangeTracker(
    {
      ...swarm.context,
      platform: { ...swarm.context.platform, clock: early } as unknown as Platform,
    },
    () => calls++,
  );
  watch.poll(swarm.view);
  swarm.setMemberStatus("n2", "alive");
  assert.equal(calls, 0);

  for (let polls = 0; watch.members.size < 2 && polls < 5; polls++) {
    clock.advanceTo(clock.now() + (polls === 0 ? MEMBER_RESCAN_MIN_INTERVAL_MS - 0.5 : 1));
    assert.equal(calls, polls + 1, "notifies again until the members have been listed");
    watch.poll(swarm.view);
  }
  assert.equal(watch.members.size, 2);
});
