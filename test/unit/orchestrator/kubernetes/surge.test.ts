import assert from "node:assert/strict";
import { it } from "node:test";
import type { Behaviour } from "../support/fake-node.ts";
import { listActive } from "../support/workloads.ts";
import { buildWorkload, KubeSwarm } from "./support.ts";

it("keeps a stalled rollout within maxSurge after its nodes fail and return", async () => {
  const ready: Behaviour["ready"] = ({ spec }) => spec.ContainerSpec?.Image !== "web:2";
  await using swarm = await KubeSwarm.start({ behaviour: { ready } });
  for (const image of ["web:1", "web:2"]) {
    swarm.apply("Deployment", "web", buildWorkload(image, { replicas: 2 }));
    await swarm.run(2_000);
  }
  for (const status of ["failed", "alive"] as const) {
    for (const name of swarm.nodes.keys()) swarm.setMemberStatus(name, status);
    await swarm.run(3_000);
  }
  const images = listActive(swarm, swarm.view.idOf("services", "web") ?? "").map(
    ({ spec }) => spec.ContainerSpec?.Image,
  );
  assert.deepEqual(images.sort(), ["web:1", "web:1", "web:2"]);
});
