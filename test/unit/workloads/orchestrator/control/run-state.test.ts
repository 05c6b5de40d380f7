import assert from "node:assert/strict";
import { it } from "node:test";
import { SAFE_TO_REPEAT } from "../../../../../src/model/index.ts";
import type { ControlRequest, RunStateChange } from "../../../../../src/model/workload/index.ts";
import { setRunState } from "../../../../../src/workloads/orchestrator/control/services/run-state.ts";
import { Transaction } from "../../../../../src/workloads/orchestrator/control/transaction.ts";
import { FakeSwarm } from "../support/fake-swarm.ts";

it("keeps a killed service stopped until it is started, even if it always restarts", async () => {
  await using swarm = new FakeSwarm();
  swarm.raiseVersion();
  swarm.addNode("n1");
  const RestartPolicy = { Condition: "any", MaxAttempts: 0 } as const;
  swarm.addService("web", {
    Mode: { Replicated: { Replicas: 1 } },
    TaskTemplate: { ForceUpdate: 0, ContainerSpec: { Image: "web:1" }, RestartPolicy },
  });
  await swarm.run(1_000);

  async function listImagesAfter(action: RunStateChange["action"]): Promise<readonly string[]> {
    const tx = new Transaction(swarm.context);
    const change: RunStateChange = { serviceIds: [swarm.service("web").id], action, graceMs: 0 };
    setRunState(tx, { change } as ControlRequest<"Service.SetRunState">);
    assert.ok(await tx.commit(SAFE_TO_REPEAT));
    await swarm.run(10_000);
    return swarm.images("web");
  }

  assert.deepEqual(await listImagesAfter("stop"), []);
  assert.deepEqual(await listImagesAfter("start"), ["web:1"]);
});
