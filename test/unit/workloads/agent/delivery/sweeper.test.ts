import assert from "node:assert/strict";
import { it } from "node:test";
import { JobSupervisor, type Logger } from "../../../../../src/lib/platform/index.ts";
import { DeliverySweeper } from "../../../../../src/workloads/agent/delivery/index.ts";
import { MIN_UNUSED_MS } from "../../../../../src/workloads/agent/delivery/limits.ts";
import type { DeliveryStore } from "../../../../../src/workloads/agent/delivery/store.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";

it("removes a delivery only after the leader has twice called it unused", async () => {
  const held = new Set(["old", "rollback", "just-built"]);
  const store: Pick<DeliveryStore, "list" | "remove"> = {
    list: async () => [...held],
    remove: async (name) => void held.delete(name),
  };
  const clock = new ManualClock();
  let unused = ["old", "just-built"];
  const sweeper = new DeliverySweeper({
    stores: [store as DeliveryStore],
    clock,
    jobs: new JobSupervisor(clock),
    logger: {} as Logger,
    findUnused: async () => unused,
  });
  await sweeper.sweep();
  assert.equal(held.size, 3);
  unused = ["old"];
  clock.advanceTo(clock.now() + MIN_UNUSED_MS);
  await sweeper.sweep();
  assert.deepEqual([...held], ["rollback", "just-built"]);
});
