import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceSpec } from "../../../../../src/model/workload/index.ts";
import type { FakeSwarm } from "../support/fake-swarm.ts";
import {
  budget,
  createSwarm,
  evict,
  listActive,
  replicas,
  template,
} from "../support/workloads.ts";

const COMPOSE_SERVICE = { Owner: { FrontEnd: "compose", Kind: "project", Name: "shop" } } as const;
const WORKLOADS = {
  "a Compose service": COMPOSE_SERVICE,
  "a Deployment": { UpdateConfig: budget(1, 0) },
};

async function startService(spec: Partial<ServiceSpec>) {
  const swarm = createSwarm(2);
  swarm.raiseVersion();
  swarm.addService("web", { ...replicas(2), TaskTemplate: template(), ...spec });
  await swarm.run(10_000);
  return swarm;
}

/** Runs the planner, and returns the images of the tasks that it creates. */
async function collectNewImages(swarm: FakeSwarm) {
  const startIndex = swarm.view.index;
  const images = new Map<string, string | undefined>();
  await swarm.run(2_000, () => {
    for (const { id, createIndex, spec } of swarm.tasks("web"))
      if (createIndex > startIndex) images.set(id, spec.ContainerSpec?.Image);
  });
  return [...images.values()];
}

for (const [name, spec] of Object.entries(WORKLOADS))
  describe(`${name} that was scaled down before an evicted task was replaced`, () => {
    it("starts only the new version when it is scaled up after an update", async () => {
      await using swarm = await startService(spec);
      evict(swarm, listActive(swarm, "web")[1]);
      swarm.setService("web", replicas(1));
      swarm.setImage("web", "app:2");
      await swarm.run(10_000);
      assert.equal(swarm.service("web").updateStatus?.state, "completed");
      swarm.setService("web", replicas(2));
      assert.deepEqual(await collectNewImages(swarm), ["app:2"]);
    });

    it("starts only the new version when an update scales it up from zero", async () => {
      await using swarm = await startService(spec);
      evict(swarm, listActive(swarm, "web")[0]);
      swarm.setService("web", replicas(0));
      await swarm.run(1_000);
      swarm.setImage("web", "app:2");
      swarm.setService("web", replicas(1));
      assert.deepEqual(await collectNewImages(swarm), ["app:2"]);
    });
  });

it("starts only the new version if a global task was evicted on a paused node", async () => {
  await using swarm = await startService({ ...COMPOSE_SERVICE, Mode: { Global: {} } });
  const task = listActive(swarm, "web")[0] ?? assert.fail();
  swarm.setNode(task.nodeId, { Availability: "pause" });
  evict(swarm, task);
  swarm.setImage("web", "app:2");
  await swarm.run(10_000);
  assert.equal(swarm.service("web").updateStatus?.state, "completed");
  swarm.setNode(task.nodeId, { Availability: "active" });
  assert.deepEqual(await collectNewImages(swarm), ["app:2"]);
});
