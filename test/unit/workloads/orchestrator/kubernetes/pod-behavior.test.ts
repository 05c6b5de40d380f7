import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { TaskRow } from "../../../../../src/model/workload/index.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

const listTasks = (swarm: KubeSwarm): readonly TaskRow[] =>
  [...swarm.view.tasks.entries()].map(([, row]) => row);

/** Lets time pass without simulating each step of it. */
async function skip(swarm: KubeSwarm, ms: number): Promise<void> {
  swarm.clock.advanceTo(swarm.clock.now() + ms);
  await swarm.run(800);
}

describe("a Job", () => {
  const template = buildTemplate("job:1", { restartPolicy: "Never" });

  it("waits 10 seconds after a failure, and twice as long after the next", async () => {
    await using swarm = await KubeSwarm.start({ behaviour: { ends: () => "failed" } });
    swarm.apply("Job", "work", { spec: { template } });
    await swarm.run(1000);
    const counts: number[] = [];
    for (const ms of [7000, 3000, 17_000, 3000]) {
      await skip(swarm, ms);
      counts.push(swarm.names("Pod").length);
    }
    assert.deepEqual(counts, [1, 2, 2, 3]);
  });

  it("with a work queue starts no pod after a success, and completes when all have ended", async () => {
    const ends = ({ slot }: TaskRow, ranMs: number) =>
      slot === 1 ? "complete" : ranMs > 6000 ? "failed" : undefined;
    await using swarm = await KubeSwarm.start({ behaviour: { ends } });
    swarm.apply("Job", "work", { spec: { template, parallelism: 2 } });
    await swarm.run(1000);
    assert.equal(swarm.get("Job", "work")?.status?.completionTime, undefined);
    await skip(swarm, 7000);
    await skip(swarm, 60_000);
    const { conditions, succeeded, failed } = swarm.get("Job", "work")?.status ?? {};
    assert.deepEqual([conditions?.at(-1)?.type, succeeded, failed], ["Complete", 1, 1]);
    assert.equal(swarm.names("Pod").length, 2);
  });

  it("that was started by hand is not replaced by its CronJob's next run", async () => {
    await using swarm = await KubeSwarm.start();
    const jobTemplate = { spec: { template } };
    swarm.apply("CronJob", "c", {
      spec: { schedule: "* * * * *", concurrencyPolicy: "Replace", jobTemplate },
    });
    const { uid } = swarm.get("CronJob", "c")?.metadata ?? {};
    const owner = { apiVersion: "batch/v1", kind: "CronJob", name: "c", uid, controller: true };
    swarm.apply("Job", "byhand", jobTemplate, { ownerReferences: [owner] });
    await skip(swarm, 60_000);
    await skip(swarm, 60_000);
    const scheduled = `c-${Math.floor(swarm.clock.wall() / 60_000)}`;
    assert.deepEqual(swarm.names("Job"), ["byhand", scheduled]);
  });
});

describe("a pod", () => {
  it("without a controller waits for its node while the node is down", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Pod", "bare", { spec: buildTemplate("web:1", { nodeName: "n1" }).spec });
    await swarm.run(1000);
    swarm.setMemberStatus("n1", "failed");
    await skip(swarm, 50_000);
    assert.equal(swarm.view.nodes.get("n1")?.status.state, "down");
    swarm.setMemberStatus("n1", "alive");
    await swarm.run(500);
    assert.equal(swarm.get("Pod", "bare")?.status?.phase, "Running");
  });

  for (const name of ["bare", "db-0"])
    it(`named ${name} passes the grace period of each deletion to its task`, async () => {
      await using swarm = await KubeSwarm.start({ behaviour: { stopMs: 60_000 } });
      if (name === "bare") swarm.apply("Pod", name, { spec: buildTemplate("web:1").spec });
      else swarm.apply("StatefulSet", "db", buildWorkload("db:1"));
      await swarm.run(1000);
      const deletionTimestamp = "2030-01-01T00:00:00Z";
      for (const [deletionGracePeriodSeconds, graceMs] of [
        [90, 90_000],
        [30, 30_000],
        [0, 1000],
      ]) {
        swarm.apply("Pod", name, {}, { deletionTimestamp, deletionGracePeriodSeconds });
        await swarm.run(300);
        assert.equal(listTasks(swarm)[0]?.stopGraceMs, graceMs);
      }
      assert.deepEqual(swarm.names("Pod"), []);
    });

  it("that shows its labels in a file wakes its node when it is relabeled", async () => {
    await using swarm = await KubeSwarm.start();
    const items = [{ path: "labels", fieldRef: { fieldPath: "metadata.labels" } }];
    const volumes = [{ name: "pod", downwardAPI: { items } }];
    swarm.apply("Pod", "one", { spec: buildTemplate("web:1", { nodeName: "n1", volumes }).spec });
    await swarm.run(1000);
    const { index } = swarm.store.workloads.assignments("n1");
    swarm.apply("Pod", "one", {}, { labels: { tier: "front" } });
    await swarm.run(200);
    const { tasks } = swarm.store.workloads.assignments("n1", undefined, index).value;
    assert.deepEqual(tasks[0]?.labels, { tier: "front" });
  });

  it("that needs an extended resource stays pending until a node has it", async () => {
    await using swarm = await KubeSwarm.start();
    const resources = { limits: { "example.com/gpu": "1" } };
    swarm.apply("Pod", "gpu", { spec: { containers: [{ name: "main", image: "a", resources }] } });
    await swarm.run(1000);
    assert.equal(swarm.get("Pod", "gpu")?.status?.conditions?.[0]?.reason, "Unschedulable");
    const { description } = swarm.view.nodes.get("n1") ?? {};
    assert(description !== undefined);
    const GenericResources = [{ DiscreteResourceSpec: { Kind: "example.com/gpu", Value: 1 } }];
    const Resources = { ...description.Resources, GenericResources };
    swarm.addNode("n3", { description: { ...description, Hostname: "n3", Resources } });
    await swarm.run(1000);
    assert.equal(swarm.get("Pod", "gpu")?.spec.nodeName, "n3");
  });
});

describe("a Deployment", () => {
  it("that is created paused has no pods until it is resumed", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Deployment", "web", buildWorkload("web:1", { paused: true }));
    await swarm.run(500);
    assert.deepEqual([swarm.names("Pod"), swarm.names("ReplicaSet")], [[], []]);
    swarm.apply("Deployment", "web", buildWorkload("web:1"));
    await swarm.run(1000);
    assert.equal(swarm.get("Deployment", "web")?.status?.readyReplicas, 1);
  });

  it("leaves pods pending that would exceed the skew, unless no node has the topology label", async () => {
    await using swarm = await KubeSwarm.start();
    const apply = async (topologyKey: string, replicas: number): Promise<number | undefined> => {
      const labelSelector = { matchLabels: { app: "web" } };
      const constraint = {
        maxSkew: 1,
        topologyKey,
        whenUnsatisfiable: "DoNotSchedule",
        labelSelector,
      };
      const template = buildTemplate("web:1", { topologySpreadConstraints: [constraint] });
      const strategy = { type: "Recreate" };
      swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas, template, strategy }));
      await swarm.run(1500);
      return swarm.get("Deployment", "web")?.status?.readyReplicas;
    };
    swarm.setNode("n2", { Availability: "pause" });
    assert.equal(await apply("zone", 3), 3);
    assert.equal(await apply("kubernetes.io/hostname", 4), 1);
    swarm.setNode("n2", { Availability: "active" });
    await swarm.run(1000);
    const nodes = swarm.list("Pod").map(({ spec }) => spec.nodeName);
    assert.deepEqual(nodes.sort(), ["n1", "n1", "n2", "n2"]);
  });
});
