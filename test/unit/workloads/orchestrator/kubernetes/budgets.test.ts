import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

/** Starts three ready replicas, which take long to stop. */
async function startDeployment(): Promise<KubeSwarm> {
  const swarm = await KubeSwarm.start({
    behaviour: {
      stopMs: 60_000,
      ready: ({ spec }) => spec.ContainerSpec?.Image !== "broken",
      ends: ({ spec }) => (spec.ContainerSpec?.Image === "job" ? "complete" : undefined),
    },
  });
  swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 3 }));
  await swarm.run(1000);
  return swarm;
}

async function applyBudget(swarm: KubeSwarm, limit: object): Promise<string> {
  swarm.apply("PodDisruptionBudget", "web", {
    spec: { selector: { matchLabels: { app: "web" } }, ...limit },
  });
  await swarm.run(300);
  const { currentHealthy, expectedPods, desiredHealthy, disruptionsAllowed, conditions } =
    swarm.get("PodDisruptionBudget", "web")?.status ?? {};
  const expected =
    disruptionsAllowed === 0 ? ["False", "InsufficientPods"] : ["True", "SufficientPods"];
  assert.deepEqual([conditions?.[0]?.status, conditions?.[0]?.reason], expected);
  return `${currentHealthy} of ${expectedPods}, needs ${desiredHealthy}, allows ${disruptionsAllowed}`;
}

describe("a PodDisruptionBudget", () => {
  it("allows the disruptions above its minimum, and rounds percentages up", async () => {
    await using swarm = await startDeployment();
    assert.equal(await applyBudget(swarm, { minAvailable: "50%" }), "3 of 3, needs 2, allows 1");
    assert.equal(await applyBudget(swarm, { minAvailable: 4 }), "3 of 3, needs 4, allows 0");
    assert.equal(await applyBudget(swarm, { maxUnavailable: "50%" }), "3 of 3, needs 1, allows 2");
    assert.equal(await applyBudget(swarm, { maxUnavailable: 4 }), "3 of 3, needs 0, allows 3");
    swarm.delete("PodDisruptionBudget", "web");
    await swarm.run(300);
    assert.deepEqual(swarm.names("PodDisruptionBudget"), []);
  });

  it("expects each pod of a workload without a replica count", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("DaemonSet", "web", buildWorkload("web:1"));
    await swarm.run(1000);
    assert.equal(await applyBudget(swarm, { maxUnavailable: 1 }), "2 of 2, needs 1, allows 1");
  });

  it("counts neither a terminating nor an unready pod as healthy, and ignores a finished one", async () => {
    await using swarm = await startDeployment();
    for (const image of ["leaving", "broken", "job"]) {
      const { spec, metadata } = buildTemplate(image, { restartPolicy: "Never" });
      swarm.apply("Pod", image, { spec }, metadata);
    }
    await swarm.run(1500);
    assert.equal(await applyBudget(swarm, { minAvailable: 3 }), "4 of 5, needs 3, allows 1");
    swarm.delete("Pod", "leaving");
    assert.equal(await applyBudget(swarm, { minAvailable: 3 }), "3 of 5, needs 3, allows 0");
  });
});
