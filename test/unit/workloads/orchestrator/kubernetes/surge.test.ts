import assert from "node:assert/strict";
import { it } from "node:test";
import type { Behaviour } from "../support/fake-node.ts";
import { listActive } from "../support/workloads.ts";
import { buildWorkload, KubeSwarm } from "./support.ts";

for (const outage of ["fail", "drain"])
  it(`keeps a stalled rollout within maxSurge after its nodes ${outage} and return [slow]`, async () => {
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
    for (const isBack of [false, true]) {
      for (const name of swarm.nodes.keys())
        if (outage === "fail") swarm.setMemberStatus(name, isBack ? "alive" : "failed");
        else swarm.setNode(name, { Availability: isBack ? "active" : "drain" });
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

const strategy = { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } };

/** Returns the desired and the actual number of pods of each ReplicaSet, by image. */
function getSizes(swarm: KubeSwarm): object {
  const sizes = swarm
    .list("ReplicaSet")
    .map(({ spec, status }) => [
      spec.template.spec.containers[0]?.image,
      [spec.replicas, status?.replicas],
    ]);
  return Object.fromEntries(sizes);
}

it("holds the size of each revision while a Deployment is paused [slow]", async () => {
  await using swarm = await KubeSwarm.start();
  const deploy = async (image: string, paused: boolean, ms: number): Promise<void> => {
    const spec = { replicas: 4, minReadySeconds: 2, strategy, paused };
    swarm.apply("Deployment", "web", buildWorkload(image, spec));
    await swarm.run(ms);
  };
  await deploy("web:1", false, 4_000);
  await deploy("web:2", false, 500);
  await deploy("web:2", true, 6_000);
  const held = { "web:1": [4, 4], "web:2": [1, 1] };
  assert.deepEqual(getSizes(swarm), held);
  for (const images of [["web:1"], ["web:2"], ["web:1", "web:2"]]) {
    const others = swarm
      .list("Pod")
      .filter(({ spec }) => !images.includes(spec.containers[0]?.image ?? ""));
    const kept = others.map(({ metadata }) => metadata.name);
    for (const name of swarm.names("Pod")) if (!kept.includes(name)) swarm.delete("Pod", name);
    await swarm.run(4_000);
    assert.deepEqual(getSizes(swarm), held);
    assert.ok(kept.every((name) => swarm.get("Pod", name)));
  }
  swarm.raiseVersion();
  for (const name of swarm.names("Pod")) {
    swarm.apply("Pod", name, {}, { labels: { app: "debug" } });
    await swarm.run(500);
    assert.deepEqual(getSizes(swarm), held);
  }
  await deploy("web:2", false, 12_000);
  assert.deepEqual(getSizes(swarm), { "web:1": [0, 0], "web:2": [4, 4] });
});

it("scales the revisions of a stalled rollout in proportion [slow]", async () => {
  const ready: Behaviour["ready"] = ({ spec }) => spec.ContainerSpec?.Image !== "web:2";
  await using swarm = await KubeSwarm.start({ behaviour: { ready } });
  for (const [image, replicas] of [
    ["web:1", 2],
    ["web:2", 2],
    ["web:2", 6],
  ] as const) {
    swarm.apply("Deployment", "web", buildWorkload(image, { replicas, strategy }));
    await swarm.run(2_000);
  }
  assert.deepEqual(getSizes(swarm), { "web:1": [5, 5], "web:2": [2, 2] });
  swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 6, strategy }));
  await swarm.run(2_000);
  assert.deepEqual(getSizes(swarm), { "web:1": [6, 6], "web:2": [0, 0] });
});

it("gives each task a pod after a paused Deployment loses its ReplicaSet [slow]", async () => {
  await using swarm = await KubeSwarm.start();
  for (const paused of [false, true]) {
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 2, paused }));
    await swarm.run(2_000);
  }
  for (const name of swarm.names("ReplicaSet")) swarm.delete("ReplicaSet", name);
  await swarm.run(10_000);
  const tasks = listActive(swarm, swarm.view.idOf("services", "web") ?? "");
  assert.deepEqual([tasks.length, swarm.names("Pod").length], [2, 2]);
});
