import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runAllSteps } from "../../../../../src/lib/util/steps.ts";
import { withDefaultResources } from "../../../../../src/workloads/orchestrator/kubernetes/quotas/limit-ranges.ts";
import { writeObject } from "../../../../../src/workloads/orchestrator/kubernetes/registry/index.ts";
import { listKubernetesProblems } from "../../../../../src/workloads/orchestrator/overview/kubernetes.ts";
import { omitStoreMetadata } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { VersionedRoutingTable } from "../../../../../src/workloads/orchestrator/routing/routing-table.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

const GATED = buildTemplate("web:1", { readinessGates: [{ conditionType: "Attached" }] });

async function start(): Promise<KubeSwarm> {
  const swarm = await KubeSwarm.start();
  swarm.raiseVersion();
  return swarm;
}

async function deploy(swarm: KubeSwarm, spec: object, name = "web"): Promise<void> {
  swarm.apply("Deployment", name, buildWorkload("web:1", spec));
  await swarm.run(2_000);
}

const listRunning = ({ nodes }: KubeSwarm) => [...nodes.values()].flatMap(({ running }) => running);
const countReady = (swarm: KubeSwarm) => swarm.get("Deployment", "web")?.status?.readyReplicas ?? 0;
const readEvents = (swarm: KubeSwarm) =>
  swarm
    .list("Event")
    .map(({ message }) => message)
    .join("\n");
const getPod = (swarm: KubeSwarm) => swarm.list("Pod")[0] ?? assert.fail("no pod");

function listBackends({ view }: KubeSwarm): readonly string[] {
  const table = new VersionedRoutingTable();
  table.applyView(view);
  const { services } = table.since(0);
  const tasks = services.find(({ name }) => name === "web.default")?.tasks ?? [];
  return tasks.map(({ host, ports }) => `${host}:${ports[0]?.PublishedPort}`);
}

describe("a pod's gates [slow]", () => {
  it("keep it unscheduled until they are removed", async () => {
    await using swarm = await start();
    await deploy(swarm, { template: buildTemplate("web:1", { schedulingGates: [{ name: "a" }] }) });
    const { metadata, spec, status } = getPod(swarm);
    assert.deepEqual(
      [listRunning(swarm), status?.conditions?.[0]?.reason],
      [[], "SchedulingGated"],
    );
    swarm.apply("Pod", metadata.name, { spec: { ...spec, schedulingGates: [] } });
    await swarm.run(1_000);
    assert.equal(countReady(swarm), 1);
    assert.doesNotMatch(
      swarm
        .list("Event")
        .map(({ reason }) => reason)
        .join(),
      /FailedScheduling/,
    );
  });

  it("keep it out of its Service while their condition is not true", async () => {
    await using swarm = await start();
    swarm.apply("Service", "web", { spec: { selector: { app: "web" }, ports: [{ port: 80 }] } });
    await deploy(swarm, { template: GATED });
    const reasons = getPod(swarm).status?.conditions?.flatMap(({ reason }) => reason ?? []);
    assert.deepEqual([reasons, listBackends(swarm)], [["ReadinessGatesNotReady"], []]);
    for (const [status, count] of [
      ["True", 1],
      ["False", 0],
    ]) {
      const conditions = [{ type: "Attached", status }];
      swarm.apply("Pod", getPod(swarm).metadata.name, { status: { conditions } });
      await swarm.run(500);
      assert.deepEqual([countReady(swarm), listBackends(swarm).length], [count, count]);
    }
  });

  it("hold a rollout until the new pod has passed them", async () => {
    await using swarm = await start();
    await deploy(swarm, {});
    await deploy(swarm, { template: GATED });
    assert.equal(listRunning(swarm).length, 2);
    const name = swarm.list("Pod").find(({ spec }) => spec.readinessGates)?.metadata.name ?? "";
    swarm.apply("Pod", name, { status: { conditions: [{ type: "Attached", status: "True" }] } });
    await swarm.run(2_000);
    assert.deepEqual(swarm.names("Pod"), [name]);
  });

  it("have no effect on a revision that an earlier release has translated", async () => {
    await using swarm = await start();
    await deploy(swarm, { template: GATED, replicas: 0 });
    for (const [, row] of swarm.view.services.entries()) {
      const { Gates: _gates, ...TaskTemplate } = row.spec.TaskTemplate;
      const put = omitStoreMetadata({ ...row, spec: { ...row.spec, TaskTemplate } });
      swarm.write([{ table: "services", seen: undefined, put }]);
    }
    await deploy(swarm, { template: GATED });
    assert.equal(countReady(swarm), 1);
  });
});

describe("the restrictions of a namespace [slow]", () => {
  it("share a quota among workloads, and admit more pods when it grows", async () => {
    await using swarm = await start();
    swarm.apply("ResourceQuota", "q", { spec: { hard: { pods: "3" } } });
    swarm.apply("Deployment", "other", buildWorkload("web:2", { replicas: 2 }));
    await deploy(swarm, { replicas: 4 });
    assert.deepEqual([listRunning(swarm).length, swarm.names("Pod").length], [3, 3]);
    const failure = swarm.get("Deployment", "web")?.status?.conditions?.at(-1);
    assert.match(failure?.message ?? "", /exceeded quota: q, requested: pods=1, used: pods=3/);
    swarm.apply("ResourceQuota", "q", { spec: { hard: { pods: "9" } } });
    await swarm.run(2_000);
    assert.equal(listRunning(swarm).length, 6);
    assert.deepEqual(swarm.get("ResourceQuota", "q")?.status?.used, { pods: "6" });
    assert.deepEqual(runAllSteps(listKubernetesProblems(swarm.view)), []);
  });

  for (const kind of ["ResourceQuota", "Pod"])
    it(`admit one pod if a client creates one just before a controller writes its ${kind}`, async () => {
      await using swarm = await start();
      swarm.apply("ResourceQuota", "q", { spec: { hard: { pods: "1" } } });
      await swarm.run(500);
      const target = { kind: "Pod", namespace: "default", name: "rival" } as const;
      const request = {
        target,
        object: { spec: buildTemplate("a:1").spec },
        seen: 0,
        status: false,
        dryRun: false,
      };
      const privileges = { allowsHost: true, isOperator: true, canRegister: () => true };
      let outcome: string | undefined;
      swarm.overrides = {
        async write(changes, options) {
          if (changes.some((change) => "put" in change && change.put.id.startsWith(`${kind}/`)))
            outcome ??= (await writeObject(swarm.context, request, privileges)).kind;
          return swarm.context.write(changes, options);
        },
      };
      swarm.restartControllers();
      await deploy(swarm, {});
      assert.deepEqual([swarm.names("Pod").length, listRunning(swarm).length], [1, 1]);
      assert.equal(outcome, kind === "Pod" ? "failed" : "stored");
    });

  it("let a Deployment and a StatefulSet roll within a full quota", async () => {
    await using swarm = await start();
    swarm.apply("ResourceQuota", "q", { spec: { hard: { pods: "4" } } });
    for (const kind of ["Deployment", "StatefulSet"] as const) {
      for (const image of ["web:1", "web:2"]) {
        swarm.apply(kind, "web", buildWorkload(image, { replicas: 4 }));
        await swarm.run(8_000);
      }
      const images = swarm.list("Pod").map(({ spec }) => spec.containers[0]?.image);
      assert.deepEqual(images, Array(4).fill("web:2"), kind);
      swarm.delete(kind, "web");
    }
  });

  it("count the ReplicaSet of a Deployment, but do not refuse it", async () => {
    await using swarm = await start();
    swarm.apply("ResourceQuota", "q", { spec: { hard: { "count/replicasets.apps": "0" } } });
    await deploy(swarm, {});
    assert.equal(countReady(swarm), 1);
    assert.deepEqual(swarm.get("ResourceQuota", "q")?.status?.used, {
      "count/replicasets.apps": "1",
    });
  });

  it("count the claims of a StatefulSet", async () => {
    await using swarm = await start();
    swarm.apply("ResourceQuota", "q", { spec: { hard: { "requests.storage": "3Gi" } } });
    const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "2Gi" } } };
    const volumeClaimTemplates = [{ metadata: { name: "data" }, spec }];
    swarm.apply(
      "StatefulSet",
      "web",
      buildWorkload("web:1", { replicas: 2, volumeClaimTemplates }),
    );
    await swarm.run(3_000);
    assert.deepEqual(swarm.names("PersistentVolumeClaim"), ["data-web-0"]);
    assert.match(readEvents(swarm), /used: requests.storage=2Gi/);
  });

  it("give defaults to new pods, and replace none", async () => {
    await using swarm = await start();
    await deploy(swarm, {});
    const limits = [{ type: "Container", max: { memory: "1Mi" } }];
    swarm.apply("LimitRange", "l", { spec: { limits } });
    for (const replicas of [2, 3]) await deploy(swarm, { replicas });
    const tasks = [...swarm.view.tasks.entries()].map(([, task]) => task);
    const sizes = tasks.map(({ spec }) => spec.ContainerSpec?.Limits?.MemoryBytes ?? 0);
    assert.deepEqual([sizes.sort(), countReady(swarm)], [[0, 2 ** 20, 2 ** 20], 3]);
    const containers = [{ name: "main", image: "web:2", resources: { limits: { memory: "2Mi" } } }];
    await deploy(swarm, { replicas: 3, template: buildTemplate("", { containers }) });
    assert.match(readEvents(swarm), /maximum memory usage per Container is 1Mi, but limit is 2Mi/);
  });

  it("keep the running pods when a refused rollout is undone", async () => {
    await using swarm = await start();
    const limits = [{ type: "Container", defaultRequest: { cpu: "50m" } }];
    swarm.apply("LimitRange", "l", { spec: { limits } });
    swarm.apply("ResourceQuota", "q", { spec: { hard: { "requests.cpu": "200m" } } });
    const roll = (container: object) =>
      deploy(swarm, { replicas: 2, template: buildTemplate("", { containers: [container] }) });
    await roll({ name: "main", image: "web:1" });
    const pods = swarm.names("Pod");
    await roll({ name: "main", image: "web:1", resources: { requests: { cpu: "300m" } } });
    await roll({ image: "web:1", name: "main" });
    assert.deepEqual(swarm.names("Pod"), pods);
  });

  const limits = [{ type: "Pod", max: { cpu: "1" } }];
  const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
  for (const [kind, body, metadata, refusal] of [
    ["ResourceQuota", { spec: { hard: { pods: "0" } } }, {}, /exceeded quota/],
    ["LimitRange", { spec: { limits } }, {}, /maximum cpu usage per Pod is 1/],
    ["Namespace", {}, { labels }, /violates PodSecurity "restricted:latest"/],
  ] as const)
    it(`refuse new pods and keep running ones if a ${kind} is stored without annotations`, async () => {
      await using swarm = await start();
      await deploy(swarm, {});
      swarm.apply(kind, "default", body, metadata);
      swarm.restartControllers();
      await deploy(swarm, {}, "new");
      assert.match(readEvents(swarm), refusal);
      assert.deepEqual([listRunning(swarm).length, countReady(swarm)], [1, 1]);
    });

  it("derive the defaults that a stored LimitRange lacks from its bounds", () => {
    const item = { type: "Container", min: { cpu: "1" }, max: { memory: "1Mi" } };
    const { containers } = withDefaultResources({ containers: [{ name: "main" }] } as never, [
      item,
    ]);
    assert.deepEqual(containers[0]?.resources, {
      limits: { memory: "1Mi" },
      requests: { cpu: "1", memory: "1Mi" },
    });
  });
});

it("routes to listed pods, and to other addresses only with host access [slow]", async () => {
  await using swarm = await start();
  swarm.apply("Service", "web", { spec: { ports: [{ port: 80 }] } });
  await deploy(swarm, {});
  const own = getPod(swarm).status?.podIP;
  const unroutable = ["127.0.0.1", "169.254.1.1", "10.96.0.9", "x -j ACCEPT"];
  const addresses = [own, "192.0.2.1", ...unroutable].map((ip) => ({ ip }));
  const subsets = [{ addresses, notReadyAddresses: [{ ip: "192.0.2.2" }], ports: [{ port: 81 }] }];
  const annotations = { "kvorum.io/any-address": "true" };
  swarm.apply("Endpoints", "web", { subsets }, { annotations, generation: undefined });
  await swarm.run(500);
  assert.deepEqual(listBackends(swarm), [`${own}:81`]);
  assert.match(readEvents(swarm), /192.0.2.1 gets no traffic/);
  swarm.apply("Endpoints", "web", {});
  await swarm.run(500);
  assert.deepEqual(listBackends(swarm), [`${own}:81`, "192.0.2.1:81"]);
  swarm.delete("Endpoints", "web");
  await swarm.run(500);
  assert.deepEqual([listBackends(swarm), swarm.names("EndpointSlice")], [[], []]);
});

it("completes the foreground deletion of objects that own each other", async () => {
  await using swarm = await start();
  for (const [name, owner] of [
    ["a", "b"],
    ["b", "c"],
    ["c", "a"],
  ] as const) {
    const reference = {
      apiVersion: "v1",
      kind: "Secret",
      name: owner,
      uid: owner,
      blockOwnerDeletion: true,
    };
    swarm.apply("Secret", name, {}, { uid: name, ownerReferences: [reference] });
  }
  swarm.delete("Secret", "a", ["foregroundDeletion"]);
  await swarm.run(500);
  assert.deepEqual(swarm.names("Secret"), []);
});
