import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { collectTaskObservations } from "../../../../../src/workloads/orchestrator/autoscale/controller.ts";
import { TASK_WARM_UP_PERIOD_MS } from "../../../../../src/workloads/orchestrator/autoscale/limits.ts";
import { createSwarm } from "../support/workloads.ts";
import { buildSample } from "./support.ts";

describe("a new task's warm-up period", () => {
  for (const [skew, skewMs] of Object.entries({ ahead: 120_000, behind: -120_000 }))
    it(`follows the leader's clock if the node's clock is ${skew}`, async () => {
      await using swarm = createSwarm(1, { ready: () => undefined });
      swarm.clock.advanceTo(600_000);
      swarm.addService("web");
      await swarm.run(1_000);
      const { id, serviceId, modifyIndex, status } = swarm.tasks("web")[0] ?? assert.fail();
      const skewed = { ...status, startedAt: status.at + skewMs };
      await swarm.context.report([{ taskId: id, seen: modifyIndex, status: skewed }]);
      const usage = { getTaskUsage: () => buildSample(1) };
      const observe = (afterMs: number): string | undefined =>
        collectTaskObservations(swarm.view, usage, serviceId, swarm.clock.wall() + afterMs)[0]
          ?.state;
      assert.deepEqual([0, TASK_WARM_UP_PERIOD_MS, 120_000].map(observe), [
        "warming",
        "measured",
        "measured",
      ]);
    });
});

it("ignores the usage of a task that has never been ready", async () => {
  await using swarm = createSwarm(1, { ready: () => false });
  swarm.addService("web");
  await swarm.run(1_000);
  const { serviceId, status } = swarm.tasks("web")[0] ?? assert.fail();
  const usage = { getTaskUsage: () => buildSample(1) };
  const later = swarm.clock.wall() + 600_000;
  assert.equal(status.state, "running");
  assert.deepEqual(collectTaskObservations(swarm.view, usage, serviceId, later), [
    { state: "starting" },
  ]);
});
