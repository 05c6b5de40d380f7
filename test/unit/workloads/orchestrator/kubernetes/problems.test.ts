import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getProblemId } from "../../../../../src/model/index.ts";
import { unwrapControlResult } from "../../../../../src/model/workload/index.ts";
import { HpaReconciler } from "../../../../../src/workloads/orchestrator/autoscale/hpa.ts";
import { handleQuery } from "../../../../../src/workloads/orchestrator/index.ts";
import { ServiceTaskCounter } from "../../../../../src/workloads/orchestrator/queries/task-counts.ts";
import { readApplications, summarize } from "../support/views.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

const LATER_MS = 20 * 60_000;
const CLAIM = {
  accessModes: ["ReadWriteOnce"],
  resources: { requests: { storage: "1Gi" } },
  storageClassName: "fast",
};

/** Returns the IDs of the problems without a cause, and checks that the namespace's state agrees. */
async function listProblems(swarm: KubeSwarm, afterMs = LATER_MS): Promise<readonly string[]> {
  await swarm.run(1_500);
  const problems = summarize(swarm, afterMs).problems.filter(({ CausedBy }) => !CausedBy);
  const namespace = readApplications(swarm, afterMs).find(({ ID }) => ID === "namespace/default");
  assert.equal(/failing|degraded/.test(namespace?.Condition ?? ""), problems.length > 0);
  for (const { Message, Code } of problems) assert.notEqual(Message, "", Code);
  return problems.map(getProblemId);
}

describe("the problems of Kubernetes objects", () => {
  it("make a release fail if its Deployment is refused, and why explains it", async () => {
    await using swarm = await KubeSwarm.start();
    const sources = {
      context: swarm.context,
      ports: swarm.ports,
      taskCounts: new ServiceTaskCounter(),
      readObjectProblems: async () => summarize(swarm).objectProblems,
    };
    const why = async (target: string) =>
      unwrapControlResult(await handleQuery(sources, "Workload.Explain", { target }));
    const annotations = {
      "meta.helm.sh/release-name": "shop",
      "meta.helm.sh/release-namespace": "default",
    };
    const securityContext = { readOnlyRootFilesystem: true };
    const containers = [{ name: "app", image: "process", command: ["sleep"], securityContext }];
    const template = buildTemplate("", { containers });
    swarm.apply("Secret", "record", {}, { labels: { owner: "helm", name: "shop" } });
    swarm.apply("Deployment", "web", buildWorkload("", { template }), { annotations });
    assert.deepEqual(await listProblems(swarm), ["Deployment/default/web/workload-invalid"]);
    assert.deepEqual(
      readApplications(swarm).map(({ Condition }) => Condition),
      ["failing", "failing"],
    );
    assert.match((await why("default/web")).summary, /does not support/);
    await assert.rejects(why("other/web"), /not found/);
    swarm.apply("Deployment", "web", buildWorkload("web:1"));
    assert.deepEqual(await listProblems(swarm), []);
    assert.equal((await why("default/web")).condition, "running");
  });

  it("include an Ingress without a backend, and a load balancer on the proxy's port", async () => {
    await using swarm = await KubeSwarm.start();
    const defaultBackend = { service: { name: "web", port: { number: 80 } } };
    swarm.apply("Ingress", "web", { spec: { defaultBackend } });
    assert.deepEqual(await listProblems(swarm), ["Ingress/default/web/route-broken"]);
    swarm.apply("Deployment", "web", buildWorkload("web:1"));
    const spec = { type: "LoadBalancer", selector: { app: "web" }, ports: [{ port: 80 }] };
    swarm.apply("Service", "web", { spec });
    assert.deepEqual(await listProblems(swarm), ["Service/default/web/port-closed"]);
  });

  it("point to the EndpointSlices of a Service without a selector", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Service", "db", {
      spec: { type: "NodePort", ports: [{ port: 80, nodePort: 30_080 }] },
    });
    await swarm.run(500);
    const [problem] = summarize(swarm, LATER_MS).problems;
    assert.match(problem?.Message ?? "", /has no selector.*EndpointSlices/);
  });

  for (const kind of ["CronJob", "Deployment", "ReplicaSet"] as const)
    it(`include a ${kind} once, for as long as a ResourceQuota refuses it [slow]`, async () => {
      await using swarm = await KubeSwarm.start();
      swarm.raiseVersion();
      const hard = { pods: "0", "count/jobs.batch": "0" };
      swarm.apply("ResourceQuota", "q", { spec: { hard } });
      const template = buildTemplate("job:1", { restartPolicy: "Never" });
      const spec = { schedule: "0 * * * *", jobTemplate: { spec: { template } } };
      swarm.apply(kind, "web", kind === "CronJob" ? { spec } : buildWorkload("web:1"));
      swarm.clock.advanceTo(3_600_000);
      assert.equal((await listProblems(swarm)).length, 1);
      assert.match(summarize(swarm, LATER_MS).problems[0]?.Message ?? "", /quota/i);
      swarm.apply("ResourceQuota", "q", { spec: { hard: { pods: "1" } } });
      assert.deepEqual(await listProblems(swarm), []);
    });

  it("include the newer of two load balancers until the port is free", async () => {
    await using swarm = await KubeSwarm.start();
    const spec = { type: "LoadBalancer", selector: { app: "web" }, ports: [{ port: 81 }] };
    swarm.apply("Deployment", "web", buildWorkload("web:1"));
    for (const name of ["old", "new"]) swarm.apply("Service", name, { spec });
    assert.deepEqual(await listProblems(swarm), ["Service/default/new/port-closed"]);
    swarm.delete("Service", "old");
    assert.deepEqual(await listProblems(swarm), []);
    swarm.apply("Service", "new", { spec: { ...spec, loadBalancerSourceRanges: ["office"] } });
    assert.deepEqual(await listProblems(swarm), ["Service/default/new/port-closed"]);
  });

  it("include a claim that cannot bind, and list it once if a pod waits for it", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("PersistentVolumeClaim", "data", { spec: CLAIM });
    assert.deepEqual(await listProblems(swarm, 0), []);
    assert.deepEqual(await listProblems(swarm), [
      "PersistentVolumeClaim/default/data/claim-unbound",
    ]);
    const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
    const containers = [
      { name: "app", image: "web:1", volumeMounts: [{ name: "data", mountPath: "/data" }] },
    ];
    swarm.apply(
      "Deployment",
      "web",
      buildWorkload("", { template: buildTemplate("", { volumes, containers }) }),
    );
    assert.deepEqual(await listProblems(swarm), ["service/web/unschedulable"]);
    swarm.delete("Deployment", "web");
    swarm.apply("StorageClass", "fast", { provisioner: "any" });
    assert.deepEqual(await listProblems(swarm), []);
  });

  it("include a CronJob whose run blocks its schedule, unless it is suspended", async () => {
    await using swarm = await KubeSwarm.start({ behaviour: { ends: () => undefined } });
    const jobTemplate = { spec: { template: buildTemplate("web:1", { restartPolicy: "Never" }) } };
    const spec = { schedule: "@every 1s", concurrencyPolicy: "Forbid", jobTemplate };
    swarm.apply("CronJob", "sync", { spec });
    assert.deepEqual(await listProblems(swarm, 0), []);
    assert.deepEqual(await listProblems(swarm), ["CronJob/default/sync/schedule-blocked"]);
    swarm.apply("CronJob", "sync", { spec: { ...spec, suspend: true } });
    assert.deepEqual(await listProblems(swarm), []);
  });

  it("include an autoscaler without a target or metrics, but not one that is off", async () => {
    await using swarm = await KubeSwarm.start();
    const kind = "HorizontalPodAutoscaler";
    const expected = [`${kind}/default/web/autoscaler-failing`];
    swarm.apply(kind, "web", {
      spec: { maxReplicas: 2, scaleTargetRef: { kind: "Deployment", name: "web" } },
    });
    for (const step of new HpaReconciler(swarm.context).listSteps(() => assert.fail()))
      await Promise.all([step(), swarm.run(200)]);
    assert.deepEqual(await listProblems(swarm, 0), []);
    assert.deepEqual(await listProblems(swarm), expected);
    for (const reason of ["FailedGetResourceMetric", "ScalingDisabled"]) {
      const conditions = [{ type: "ScalingActive", status: "False", reason, message: reason }];
      swarm.apply(kind, "web", { status: { desiredReplicas: 1, conditions } });
      assert.deepEqual(await listProblems(swarm), reason === "ScalingDisabled" ? [] : expected);
    }
  });

  it("include a StatefulSet's pod that outlasts its grace period", async () => {
    await using swarm = await KubeSwarm.start({ behaviour: { stopMs: 10 * LATER_MS } });
    const template = buildTemplate("web:1", { terminationGracePeriodSeconds: 600 });
    swarm.apply("StatefulSet", "db", buildWorkload("", { template }));
    assert.deepEqual(await listProblems(swarm), []);
    swarm.apply("StatefulSet", "db", buildWorkload("web:2"));
    assert.deepEqual(await listProblems(swarm, 600_000), []);
    assert.deepEqual(await listProblems(swarm), ["service/db/stop-stuck"]);
  });

  it("include an object whose finalizer is never removed", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("ConfigMap", "held", {});
    swarm.delete("ConfigMap", "held", ["example.com/keep"]);
    assert.deepEqual(await listProblems(swarm, 0), []);
    assert.deepEqual(await listProblems(swarm), ["ConfigMap/default/held/deletion-stuck"]);
  });

  it("include a workload until its ServiceAccount exists", async () => {
    await using swarm = await KubeSwarm.start();
    const cluster = swarm.view.cluster ?? assert.fail("no cluster");
    const kubernetes = { token: "admin", accountKey: Buffer.alloc(32, 7).toString("base64url") };
    swarm.write([{ table: "clusters", seen: undefined, put: { ...cluster, kubernetes } }]);
    const template = buildTemplate("web:1", { serviceAccountName: "robot" });
    swarm.apply("Deployment", "web", buildWorkload("", { template }));
    assert.deepEqual(await listProblems(swarm), ["service/web/workload-invalid"]);
    swarm.apply("ServiceAccount", "robot", {});
    assert.deepEqual(await listProblems(swarm), []);
  });
});
