import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { TaskSpec } from "../../../../../src/model/workload/index.ts";
import { assessService } from "../../../../../src/workloads/orchestrator/overview/service.ts";
import { createSwarm, template, updateConfig } from "../support/workloads.ts";

function buildRelease(Image: string, Source: string): TaskSpec {
  const Mounts = [{ Type: "volume", Source, Target: "/data" }];
  return template({ ContainerSpec: { Image, Mounts } });
}

/** Returns the update's message and the service's problem after a crash has rolled it back. */
async function rollBackFrom(volume: string): Promise<readonly string[]> {
  await using swarm = createSwarm(1, {
    ends: ({ spec }, ranMs) =>
      spec.ContainerSpec?.Image === "app:2" && ranMs > 1_000 ? "failed" : undefined,
  });
  swarm.addService("db", {
    TaskTemplate: buildRelease("app:1", "old"),
    UpdateConfig: updateConfig({ FailureAction: "rollback" }),
  });
  await swarm.run(2_000);
  swarm.setService("db", { TaskTemplate: buildRelease("app:2", volume) });
  await swarm.run(12_000);
  const service = swarm.service("db");
  assert.equal(service.updateStatus?.state, "rollback_completed");
  const { problems } = assessService(swarm.view, service, swarm.clock.wall());
  return [service.updateStatus.message, problems[0]?.Reason?.Text ?? ""];
}

describe("an automatic rollback [slow]", () => {
  it("names the data that it leaves behind if a mount has changed", async () => {
    for (const text of await rollBackFrom("new")) assert.match(text, /earlier data.* new:\/data/);
  });

  it("does not mention data if the mounts are the same", async () => {
    for (const text of await rollBackFrom("old")) assert.doesNotMatch(text, /data/);
  });
});
