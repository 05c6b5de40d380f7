import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { isTaskReady } from "../../../../src/model/workload/index.ts";
import type { FakeSwarm } from "../support/fake-swarm.ts";
import {
  budget,
  createSwarm,
  evict,
  listActive,
  listImagesBySlot,
  replicas,
} from "../support/workloads.ts";

const LOSSES: Record<string, (swarm: FakeSwarm) => void> = {
  "an eviction": (swarm) => {
    for (const task of listActive(swarm, "web").filter(isTaskReady)) evict(swarm, task);
  },
  "a node failure": (swarm) => {
    swarm.nodes.get("n1")?.die();
    swarm.setMemberStatus("n1", "failed");
  },
};

describe("a budgeted update to a broken version", () => {
  for (const [loss, lose] of Object.entries(LOSSES))
    for (const [count, surge, unavailable] of [
      [1, 1, 0],
      [4, 1, 1],
      [3, 0, 1],
    ] as const)
      it(`keeps ${count - unavailable} of ${count} replicas ready after ${loss}`, async () => {
        await using swarm = createSwarm(1);
        swarm.addService("web", { ...replicas(count), UpdateConfig: budget(surge, unavailable) });
        await swarm.run(2_000);
        swarm.addNode("n2");
        swarm.setImage("web", "broken");
        await swarm.run(2_000);
        const before = new Set(listActive(swarm, "web").map(({ id }) => id));
        lose(swarm);
        await swarm.run(20_000);
        const recreated = listActive(swarm, "web").filter(({ id }) => !before.has(id));
        assert.equal(recreated.filter(isTaskReady).length, count - unavailable);
        assert.equal(listActive(swarm, "web").length, count + surge);
        swarm.setImage("web", "app:2");
        await swarm.run(6_000);
        assert.deepEqual(listImagesBySlot(swarm, "web"), Array(count).fill("app:2"));
      });
});
