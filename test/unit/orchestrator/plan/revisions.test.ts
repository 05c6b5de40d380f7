import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceRow, TaskRow } from "../../../../src/model/workload/index.ts";
import {
  applyServiceSpecUpdate,
  rollBackService,
} from "../../../../src/orchestrator/plan/updates/revisions.ts";
import { createSwarm, listActive, replicas, template } from "../support/workloads.ts";

/** Returns a service, and its task, which started at time 0. */
async function createService() {
  await using swarm = createSwarm(1);
  swarm.addService("web", { ...replicas(1), TaskTemplate: template() });
  await swarm.run(1_000);
  const task = listActive(swarm, "web")[0] ?? assert.fail();
  const service = swarm.view.services.get(task.serviceId) ?? assert.fail();
  return { service, task: { ...task, status: { ...task.status, startedAt: 0 } } };
}

function setImage(service: ServiceRow, Image: string, task: TaskRow, at = 60_000): ServiceRow {
  const spec = { ...service.spec, TaskTemplate: { ...template(), ContainerSpec: { Image } } };
  return applyServiceSpecUpdate(service, spec, { at, listTasks: () => [task] });
}

describe("the versions of a service", () => {
  it("are healthy only once a task has run for the monitoring period", async () => {
    const { service, task } = await createService();
    const isUnhealthy = (at: number) => setImage(service, "next", task, at).versions[0]?.unhealthy;
    assert.deepEqual([isUnhealthy(1), isUnhealthy(60_000)], [true, undefined]);
  });

  it("give a rollback the last healthy one, if the previous one never ran", async () => {
    const { service, task } = await createService();
    const updated = setImage(setImage(service, "never-ran", task), "next", task);
    const rolledBack = rollBackService(updated, { at: 60_000, listTasks: () => [task] });
    assert.deepEqual(rolledBack?.spec.TaskTemplate, service.spec.TaskTemplate);
  });

  it("allow no rollback before the first update", async () => {
    const { service } = await createService();
    assert.equal(rollBackService(service, { at: 0, listTasks: () => [] }), undefined);
  });
});
