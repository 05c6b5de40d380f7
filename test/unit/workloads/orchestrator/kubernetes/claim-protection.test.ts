import assert from "node:assert/strict";
import { it } from "node:test";
import { buildClaimContainer, CLAIM_SPEC, VolumeSwarm } from "../support/volume-swarm.ts";

it("keeps a deleted claim for a DaemonSet's running pod, but not for its pending one", async () => {
  await using swarm = await VolumeSwarm.create();
  const labels = { app: "set" };
  const spec = {
    containers: [buildClaimContainer()],
    volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }],
  };
  swarm.apply("PersistentVolumeClaim", "data", { spec: CLAIM_SPEC });
  swarm.apply("DaemonSet", "set", {
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
  await swarm.run(500);
  swarm.delete("PersistentVolumeClaim", "data");
  await swarm.run(200);
  assert.deepEqual(swarm.names("PersistentVolumeClaim"), ["data"]);
  const running = swarm.list("Pod").find(({ status }) => status?.phase === "Running");
  swarm.delete("Pod", running?.metadata.name ?? "");
  await swarm.run(500);
  assert.deepEqual(swarm.names("PersistentVolumeClaim"), []);
});
