import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { BuiltInKind } from "../../../../../src/model/kubernetes/index.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

const JOB = buildWorkload("web:1", {
  template: buildTemplate("web:1", { restartPolicy: "Never" }),
  backoffLimit: 0,
});
const WORKLOADS = [
  ["Deployment", buildWorkload("web:1")],
  ["DaemonSet", buildWorkload("web:1")],
  ["ReplicationController", buildWorkload("web:1", { selector: { app: "web" } })],
  ["Job", JOB],
] as const;

async function start(kind: BuiltInKind, fields: object) {
  const swarm = await KubeSwarm.start();
  swarm.raiseVersion();
  swarm.apply(kind, "web", fields);
  await swarm.run(1_000);
  return Object.assign(swarm, { pod: swarm.list("Pod")[0]?.metadata ?? assert.fail() });
}

function listContainers({ nodes }: KubeSwarm): readonly string[] {
  return [...nodes.values()].flatMap(({ running }) => running);
}

describe("a client's change to a pod [slow]", () => {
  for (const [kind, fields] of WORKLOADS) {
    it(`releases it from a ${kind} whose selector it leaves`, async () => {
      await using swarm = await start(kind, fields);
      const { name } = swarm.pod;
      const before = listContainers(swarm);
      swarm.apply("Pod", name, {}, { labels: { app: "debug" } });
      await swarm.run(1_000);
      assert.equal(swarm.get("Pod", name)?.metadata.ownerReferences, undefined);
      assert.equal(listContainers(swarm).length, before.length + 1);
      swarm.delete(kind, "web");
      await swarm.run(1_000);
      assert.deepEqual(swarm.names("Pod"), [name]);
      assert.deepEqual(
        listContainers(swarm).map((id) => before.includes(id)),
        [true],
      );
      swarm.delete("Pod", name);
      await swarm.run(1_000);
      assert.deepEqual(
        [swarm.names("Pod"), swarm.view.services.size, swarm.view.tasks.size],
        [[], 0, 0],
      );
    });

    it(`keeps other writers' conditions on a ${kind} and its pod`, async () => {
      await using swarm = await start(kind, fields);
      const conditions = [{ type: "Checked", status: "True" }];
      for (const [each, name] of [
        [kind, "web"],
        ["Pod", swarm.pod.name],
      ] as const) {
        swarm.apply(each, name, { status: { ...swarm.get(each, name)?.status, conditions } });
        await swarm.run(300);
        assert.deepEqual(swarm.get(each, name)?.status?.conditions?.slice(-1), conditions);
      }
    });
  }

  it("removes a released pod that matches its controller again", async () => {
    await using swarm = await start("Deployment", buildWorkload("web:1"));
    for (const labels of [{ app: "debug" }, swarm.pod.labels]) {
      swarm.apply("Pod", swarm.pod.name, {}, { labels });
      await swarm.run(1_000);
    }
    assert.equal(listContainers(swarm).length, 1);
    assert.equal(swarm.get("Pod", swarm.pod.name), undefined);
  });

  it("keeps it for a second owner when its controller is deleted", async () => {
    await using swarm = await start("ReplicaSet", buildWorkload("web:1", { replicas: 2 }));
    const { name, ownerReferences = [] } = swarm.pod;
    swarm.apply("ConfigMap", "keeper", {}, { uid: "keeper" });
    const keeper = { apiVersion: "v1", kind: "ConfigMap", name: "keeper", uid: "keeper" };
    swarm.apply("Pod", name, {}, { ownerReferences: [...ownerReferences, keeper] });
    swarm.delete("ReplicaSet", "web", ["foregroundDeletion"]);
    await swarm.run(2_000);
    assert.deepEqual([swarm.names("ReplicaSet"), swarm.names("Pod")], [[], [name]]);
    assert.equal(listContainers(swarm).length, 1);
  });

  it("lets a ReplicaSet adopt it, and replace it after its deletion", async () => {
    await using swarm = await start("Pod", buildTemplate("web:0"));
    swarm.apply("Pod", "web", {}, { labels: { app: "web" } });
    swarm.apply("ReplicaSet", "set", buildWorkload("web:1"));
    await swarm.run(1_000);
    assert.deepEqual(swarm.names("Pod"), ["web"]);
    assert.equal(swarm.get("ReplicaSet", "set")?.status?.readyReplicas, 1);
    swarm.delete("Pod", "web");
    await swarm.run(1_000);
    assert.match(swarm.names("Pod").join(), /^set-\w+$/);
  });

  it("warns a StatefulSet whose pod's name it takes", async () => {
    await using swarm = await start("StatefulSet", buildWorkload("web:1"));
    swarm.apply("Pod", "web-1", buildTemplate("web:0"));
    swarm.apply("StatefulSet", "web", buildWorkload("web:1", { replicas: 2 }));
    await swarm.run(1_000);
    assert.ok(swarm.list("Event").some(({ message }) => message === 'pods "web-1" already exists'));
  });

  it("decides by its deletion cost which pod remains", async () => {
    await using swarm = await start("Deployment", buildWorkload("web:1", { replicas: 4 }));
    const last = swarm
      .tasks(swarm.view.idOf("services", "web") ?? "")
      .find(({ slot }) => slot === 4);
    const name =
      swarm.names("Pod").find((each) => last?.id.endsWith(each.slice(-7))) ?? assert.fail();
    const annotations = {
      ...swarm.get("Pod", name)?.metadata.annotations,
      "controller.kubernetes.io/pod-deletion-cost": "5",
    };
    swarm.apply("Pod", name, {}, { annotations });
    await swarm.run(300);
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 1 }));
    await swarm.run(1_000);
    assert.deepEqual(swarm.names("Pod"), [name]);
  });

  it("attracts a pending pod by a new label", async () => {
    await using swarm = await start("Deployment", buildWorkload("web:1"));
    const term = {
      labelSelector: { matchLabels: { role: "main" } },
      topologyKey: "kubernetes.io/hostname",
    };
    const affinity = { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
    swarm.apply("Pod", "near", buildTemplate("near", { affinity }));
    await swarm.run(500);
    assert.equal(swarm.get("Pod", "near")?.status?.phase, "Pending");
    swarm.apply("Pod", swarm.pod.name, {}, { labels: { ...swarm.pod.labels, role: "main" } });
    await swarm.run(1_000);
    assert.equal(swarm.get("Pod", "near")?.status?.phase, "Running");
  });

  it("replaces it if its phase is set to Failed", async () => {
    await using swarm = await start("DaemonSet", buildWorkload("web:1"));
    swarm.apply("Pod", swarm.pod.name, { status: { phase: "Failed" } });
    await swarm.run(1_000);
    assert.deepEqual([swarm.get("Pod", swarm.pod.name), swarm.names("Pod").length], [undefined, 2]);
  });

  it("counts its deletion as a failure of its Job", async () => {
    await using swarm = await start("Job", JOB);
    swarm.delete("Pod", swarm.pod.name);
    await swarm.run(1_000);
    const { failed, conditions } = swarm.get("Job", "web")?.status ?? {};
    assert.deepEqual([failed, conditions?.at(-1)?.type, swarm.names("Pod")], [1, "Failed", []]);
  });
});

describe("a Deployment whose old ReplicaSet is deleted during a rollout", () => {
  it("shows the image that each replacement pod runs", async () => {
    await using swarm = await start("Deployment", buildWorkload("web:1"));
    const [old = assert.fail()] = swarm.names("ReplicaSet");
    const template = buildTemplate("web:2", { nodeSelector: { disk: "none" } });
    swarm.apply("Deployment", "web", buildWorkload("web:2", { template }));
    await swarm.run(500);
    swarm.delete("ReplicaSet", old);
    await swarm.run(2_000);
    const images = swarm.list("Pod").map(({ spec }) => spec.containers[0]?.image);
    assert.deepEqual(images.toSorted(), ["web:1", "web:2"]);
  });
});
