import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { explainEvent } from "../../../../../src/workloads/orchestrator/kubernetes/events.ts";
import { summarize } from "../support/views.ts";
import { exhaustQuota } from "./exhaust-quota.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

const listImages = (swarm: KubeSwarm) =>
  swarm
    .list("Pod")
    .filter(({ status, metadata }) => status?.phase === "Running" && !metadata.deletionTimestamp)
    .map(({ spec }) => spec.containers[0]?.image);

describe("a store whose reserve is used up [slow]", () => {
  const volumeClaimTemplates = [
    {
      metadata: { name: "data" },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
    },
  ];
  for (const [kind, spec] of [
    ["Deployment", { replicas: 2 }],
    ["Deployment", { replicas: 2, strategy: { type: "Recreate" } }],
    ["ReplicaSet", { replicas: 2 }],
    ["StatefulSet", { replicas: 2 }],
    ["StatefulSet", { replicas: 2, volumeClaimTemplates }],
    ["DaemonSet", {}],
  ] as const)
    it(`replaces deleted pods and survives an edit of a ${kind} (${Object.keys(spec)})`, async () => {
      await using swarm = await KubeSwarm.start();
      swarm.apply(kind, "web", buildWorkload("web:1", spec));
      await swarm.run(2000);
      await using _full = exhaustQuota(swarm);
      for (let round = 0; round < 4; round++) {
        swarm.delete("Pod", swarm.names("Pod")[0] ?? "");
        await swarm.run(8000);
        assert.deepEqual(listImages(swarm), ["web:1", "web:1"], `round ${round}`);
      }
      swarm.apply(kind, "web", buildWorkload("web:2", spec));
      await swarm.run(8000);
      assert.equal(listImages(swarm).length, 2);
      assert.ok(swarm.view.tasks.size <= 4);
    });

  for (const Mode of [{ Replicated: { Replicas: 2 } }, { Global: {} }])
    it(`rolls out small edits of a ${Object.keys(Mode)} service, and stops no task for a large one`, async () => {
      await using swarm = await KubeSwarm.start();
      swarm.addService("web", { Mode });
      await swarm.run(1000);
      await using _full = exhaustQuota(swarm);
      for (const image of ["web:1", "web:2", "web:3"]) {
        swarm.setImage("web", image);
        await swarm.run(15_000);
        assert.deepEqual(swarm.images("web"), [image, image]);
      }
      swarm.setImage("web", "x".repeat(5000));
      await swarm.run(15_000);
      assert.deepEqual(swarm.images("web"), ["web:3", "web:3"]);
      assert.ok(swarm.view.tasks.size <= 4);
    });

  it("moves the tasks of failed nodes", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.addService("web", { Mode: { Replicated: { Replicas: 2 } } });
    await swarm.run(1000);
    await using _full = exhaustQuota(swarm);
    for (const [failed, survivor] of [
      ["n1", "n2"],
      ["n2", "n3"],
    ] as const) {
      if (!swarm.nodes.has(survivor)) swarm.addNode(survivor);
      Object.assign(swarm.nodes.get(failed) ?? {}, { connected: false });
      swarm.setMemberStatus(failed, "failed");
      await swarm.run(40_000);
      assert.deepEqual(swarm.running("web"), [`1@${survivor}`, `2@${survivor}`]);
    }
  });

  for (const isFirst of [true, false])
    it(`names the quota while a ${isFirst ? "first" : "later"} revision waits`, async () => {
      await using swarm = await KubeSwarm.start();
      if (!isFirst) swarm.apply("Deployment", "web", buildWorkload("web:1"));
      await swarm.run(1000);
      const findFailure = () =>
        swarm
          .get("Deployment", "web")
          ?.status?.conditions?.find(({ type }) => type === "ReplicaFailure");
      {
        await using _full = exhaustQuota(swarm);
        swarm.apply("Deployment", "web", buildWorkload("web:2"));
        await swarm.run(3000);
        assert.match(findFailure()?.message ?? "", /Store quota exceeded/);
      }
      await swarm.run(31_000);
      assert.deepEqual([listImages(swarm), findFailure()], [["web:2"], undefined]);
    });

  const listRefused = (swarm: KubeSwarm) =>
    swarm
      .list("Event")
      .filter(({ message }) => message?.startsWith("Store quota exceeded"))
      .map(({ involvedObject }) => involvedObject?.kind);
  const job = { template: buildTemplate("job:1", { restartPolicy: "Never" }) };

  for (const [kind, spec] of [
    ["Deployment", { replicas: 2, strategy: { type: "Recreate" } }],
    ["StatefulSet", { replicas: 2 }],
  ] as const)
    it(`restores the stopped pods of a ${kind} whose rollout runs out of room`, async () => {
      await using swarm = await KubeSwarm.start({ behaviour: { stopMs: 1000 } });
      swarm.apply(kind, "web", buildWorkload("web:1", spec));
      await swarm.run(2000);
      const containers = [{ name: "main", image: "web:2", args: ["x".repeat(5000)] }];
      const template = buildTemplate("", { containers });
      swarm.apply(kind, "web", buildWorkload("", { ...spec, template }));
      await swarm.run(400);
      {
        await using _full = exhaustQuota(swarm);
        await swarm.run(10_000);
        assert.deepEqual([listImages(swarm), listRefused(swarm)], [["web:1", "web:1"], [kind]]);
      }
      await swarm.run(12_000);
      assert.deepEqual(listImages(swarm), ["web:2", "web:2"]);
    });

  it("records an event for each workload whose service or tasks are refused", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("DaemonSet", "a", buildWorkload("web:1"));
    await swarm.run(1000);
    await using _full = exhaustQuota(swarm);
    swarm.addNode("n3");
    swarm.apply("StatefulSet", "b", buildWorkload("web:1"));
    swarm.apply("Job", "c", { spec: job });
    await swarm.run(8000);
    assert.deepEqual(listRefused(swarm), ["DaemonSet", "StatefulSet", "Job"]);
  });

  it("stops the pods of a suspended Job", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Job", "job", { spec: job });
    await swarm.run(1000);
    await using _full = exhaustQuota(swarm);
    swarm.apply("Job", "job", { spec: { ...job, suspend: true } });
    await swarm.run(2000);
    assert.deepEqual(listImages(swarm), []);
  });

  it("lists no dead address when too many Services select the same pods", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 4 }));
    const spec = { selector: { app: "web" }, clusterIP: "None", ports: [{ port: 80 }] };
    for (let at = 0; at < 30; at++) swarm.apply("Service", `s${at}`, { spec });
    await swarm.run(2000);
    await using _full = exhaustQuota(swarm);
    const [dead = "", _kept, ...returning] = swarm.names("Pod");
    for (const name of returning) swarm.apply("Pod", name, {}, { labels: {} });
    await swarm.run(500);
    for (const name of returning) swarm.apply("Pod", name, {}, { labels: spec.selector });
    swarm.delete("Pod", dead);
    await swarm.run(5000);
    for (const { endpoints } of swarm.list("EndpointSlice")) assert.equal(endpoints?.length, 1);
  });

  for (const suspend of [false, true])
    it(`reports a CronJob's refused run until it ${suspend ? "is suspended" : "starts"}`, async () => {
      await using swarm = await KubeSwarm.start();
      const template = buildTemplate("job:1", { restartPolicy: "Never" });
      const spec = { schedule: "0 * * * *", jobTemplate: { spec: { template } } };
      swarm.apply("CronJob", "hourly", { spec });
      await swarm.run(1000);
      {
        await using _full = exhaustQuota(swarm);
        swarm.clock.advanceTo(3_600_000);
        await swarm.run(5000);
        const [problem] = summarize(swarm).objectProblems.all;
        assert.equal(problem?.Resource, "CronJob default/hourly");
        assert.match(problem.Message, /quota exceeded/);
        swarm.apply("CronJob", "hourly", { spec: { ...spec, suspend } });
      }
      await swarm.run(31_000);
      assert.deepEqual(summarize(swarm).problems, []);
      const events = swarm.list("Event").filter((each) => each.involvedObject?.kind === "CronJob");
      assert.deepEqual(
        events.map(({ reason, count }) => [reason, count]),
        suspend ? [] : [["SuccessfulCreate", 1]],
      );
    });

  it("does not announce a CronJob's run if only the event can be stored", async () => {
    await using swarm = await KubeSwarm.start();
    const jobTemplate = { spec: { template: buildTemplate("job:1", { restartPolicy: "Never" }) } };
    swarm.apply("CronJob", "hourly", { spec: { schedule: "0 * * * *", jobTemplate } });
    await swarm.run(1000);
    await using _full = exhaustQuota(swarm);
    const writeWithinQuota = swarm.context.write;
    const write: typeof writeWithinQuota = (changes, options) => {
      const events = changes.filter((change) => JSON.stringify(change).includes('"kind":"Event"'));
      swarm.write(events, false);
      return writeWithinQuota(changes, options);
    };
    Object.assign(swarm.context, { write });
    swarm.restartControllers();
    swarm.clock.advanceTo(3_600_000);
    await swarm.run(5000);
    assert.deepEqual(swarm.names("Job"), []);
    assert.deepEqual(
      swarm.list("Event").map(({ reason }) => reason),
      ["FailedCreate"],
    );
    const refusal = swarm.list("Event").find(({ reason }) => reason === "FailedCreate");
    assert.equal(explainEvent(refusal ?? assert.fail()).Code, "store-revision-refused");
  });

  it("replaces a CronJob's run only when the next one fits", async () => {
    await using swarm = await KubeSwarm.start();
    const jobTemplate = { spec: { template: buildTemplate("job:1", { restartPolicy: "Never" }) } };
    const spec = { schedule: "0 * * * *", concurrencyPolicy: "Replace", jobTemplate };
    swarm.apply("CronJob", "hourly", { spec });
    swarm.clock.advanceTo(3_600_000);
    await swarm.run(2000);
    {
      await using _full = exhaustQuota(swarm);
      swarm.clock.advanceTo(7_200_000);
      await swarm.run(2000);
      assert.deepEqual(swarm.names("Job"), ["hourly-60"]);
    }
    await swarm.run(31_000);
    assert.deepEqual(swarm.names("Job"), ["hourly-120"]);
  });
});
