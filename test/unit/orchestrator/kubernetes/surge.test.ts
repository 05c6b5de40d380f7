import assert from "node:assert/strict";
import { it } from "node:test";
import type { Behaviour } from "../support/fake-node.ts";
import { listActive } from "../support/workloads.ts";
import { buildWorkload, KubeSwarm } from "./support.ts";

it("keeps a stalled rollout within maxSurge after its nodes fail and return [slow]", async () => {
  const ready: Behaviour["ready"] = ({ spec }) => spec.ContainerSpec?.Image !== "web:2";
  await using swarm = await KubeSwarm.start({ behaviour: { ready } });
  for (const image of ["web:1", "web:2"]) {
    swarm.apply("Deployment", "web", buildWorkload(image, { replicas: 3 }));
    await swarm.run(2_000);
  }
  // The rollout has stalled in the third slot.
  const listOldTasks = (): string[] =>
    listActive(swarm, swarm.view.idOf("services", "web") ?? "")
      .filter(({ slot }) => slot < 3)
      .map(({ id }) => id);
  const oldTasks = listOldTasks();
  for (const status of ["failed", "alive"] as const) {
    for (const name of swarm.nodes.keys()) swarm.setMemberStatus(name, status);
    await swarm.run(3_000);
  }
  const images = listActive(swarm, swarm.view.idOf("services", "web") ?? "").map(
    ({ spec }) => spec.ContainerSpec?.Image,
  );
  assert.deepEqual(images.sort(), ["web:1", "web:1", "web:1", "web:2"]);
  assert.deepEqual(listOldTasks(), oldTasks);
});

it("keeps maxSurge and the available pods when a rollout supersedes an unfinished one [slow]", async () => {
  const ready: Behaviour["ready"] = ({ spec }) => spec.ContainerSpec?.Image !== "web:3";
  await using swarm = await KubeSwarm.start({ behaviour: { ready } });
  // The second rollout is superseded while the second of its pods is ready but not yet available.
  for (const image of ["web:1", "web:2", "web:3"]) {
    swarm.apply("Deployment", "web", buildWorkload(image, { replicas: 2, minReadySeconds: 3 }));
    await swarm.run(image === "web:3" ? 500 : 5_000);
  }
  const images = listActive(swarm, swarm.view.idOf("services", "web") ?? "").map(
    ({ spec }) => spec.ContainerSpec?.Image,
  );
  assert.deepEqual(images.sort(), ["web:1", "web:2", "web:3"]);
});
