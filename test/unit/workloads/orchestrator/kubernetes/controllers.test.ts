import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { WorkQueue } from "../../../../../src/workloads/orchestrator/kubernetes/work-queue.ts";
import { shouldTaskRun } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

const listImages = (swarm: KubeSwarm) =>
  swarm.list("Pod").map(({ spec }) => spec.containers[0]?.image);
const listUids = (swarm: KubeSwarm) => swarm.list("Pod").map(({ metadata }) => metadata.uid);
const listReasons = (
  object: { status?: { conditions?: readonly { reason?: string }[] } } | undefined,
) => object?.status?.conditions?.map(({ reason }) => reason);

describe("Deployments", () => {
  it("keeps all replicas available during a rollout that spans a leader change", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 3 }));
    await swarm.run(1500);
    swarm.apply("Deployment", "web", buildWorkload("web:2", { replicas: 3 }));
    const check = () =>
      assert((swarm.get("Deployment", "web")?.status?.availableReplicas ?? 0) >= 3);
    await swarm.run(400, check);
    swarm.electLeader();
    swarm.restartControllers();
    await swarm.run(4000, check);
    assert.deepEqual(listImages(swarm), ["web:2", "web:2", "web:2"]);
    assert.deepEqual(
      swarm
        .list("ReplicaSet")
        .map(({ spec }) => spec.replicas)
        .sort(),
      [0, 3],
    );
    assert.deepEqual(listReasons(swarm.get("Deployment", "web")), [
      "MinimumReplicasAvailable",
      "NewReplicaSetAvailable",
    ]);
  });

  it("reports a finished rollout only once its old pods are terminating", async (t) => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Deployment", "web", buildWorkload("web:1"));
    await swarm.run(1000);
    // On a busy leader, a pod's own pass can come long after that of its Deployment.
    const { add } = WorkQueue.prototype;
    t.mock.method(WorkQueue.prototype, "add", function (this: WorkQueue, id: string) {
      if (!id.startsWith("Pod/")) add.call(this, id);
    });
    swarm.apply("Deployment", "web", buildWorkload("web:2"));
    await swarm.run(3000);
    assert.equal(listReasons(swarm.get("Deployment", "web"))?.[1], "NewReplicaSetAvailable");
    const live = swarm.list("Pod").filter(({ metadata }) => !metadata.deletionTimestamp);
    assert.deepEqual(
      live.map(({ spec }) => spec.containers[0]?.image),
      ["web:2"],
    );
  });

  it("writes nothing once the state has converged, even after a leader change", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Deployment", "web", buildWorkload("web:1"));
    swarm.apply("DaemonSet", "agent", buildWorkload("agent:1"));
    swarm.apply("Service", "web", {
      spec: { selector: { app: "web" }, clusterIP: "10.96.0.9", ports: [{ port: 80 }] },
    });
    await swarm.run(2000);
    const { index } = swarm.view;
    swarm.restartControllers();
    await swarm.run(2000);
    assert.equal(swarm.view.index, index);
    assert.equal(swarm.list("EndpointSlice")[0]?.endpoints?.length, 3);
  });

  it("reports a rollout that exceeds its progress deadline", async () => {
    const starts = ({ spec }: { spec: { ContainerSpec?: { Image?: string } } }) =>
      spec.ContainerSpec?.Image !== "web:2";
    await using swarm = await KubeSwarm.start({ behaviour: { starts } });
    swarm.apply("Deployment", "web", buildWorkload("web:1"));
    await swarm.run(1000);
    swarm.apply("Deployment", "web", buildWorkload("web:2", { progressDeadlineSeconds: 2 }));
    await swarm.run(4000);
    assert.deepEqual(listReasons(swarm.get("Deployment", "web")), [
      "MinimumReplicasAvailable",
      "ProgressDeadlineExceeded",
    ]);
  });

  it("replaces a deleted pod", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Deployment", "web", buildWorkload("web:1"));
    await swarm.run(1000);
    const [name = ""] = swarm.names("Pod");
    swarm.delete("Pod", name);
    await swarm.run(1500);
    assert.equal(swarm.names("Pod").length, 1);
    assert.notEqual(swarm.names("Pod")[0], name);
  });

  it("removes its replica sets, pods and service when it is deleted", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Deployment", "web", buildWorkload("web:1"));
    await swarm.run(1000);
    swarm.delete("Deployment", "web", ["foregroundDeletion"]);
    await swarm.run(1500, () =>
      assert(swarm.names("Pod").length <= swarm.names("Deployment").length),
    );
    assert.deepEqual(
      [...swarm.names("Pod"), ...swarm.names("ReplicaSet"), ...swarm.names("Deployment")],
      [],
    );
    assert.equal(swarm.view.services.size, 0);
  });

  for (const image of ["web:1", "web:2"])
    it(`keeps orphaned pods running, and adopts them when the Deployment is recreated with image ${image}`, async () => {
      await using swarm = await KubeSwarm.start();
      swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 2 }));
      await swarm.run(1000);
      const uids = listUids(swarm);
      swarm.delete("Deployment", "web", ["orphan"]);
      await swarm.run(1000);
      assert.deepEqual([swarm.names("Deployment"), listUids(swarm)], [[], uids]);
      swarm.apply("Deployment", "web", buildWorkload(image, { replicas: 2 }));
      await swarm.run(3000);
      assert.deepEqual(listImages(swarm), [image, image]);
      assert.equal(
        listUids(swarm).some((uid) => uids.includes(uid)),
        image === "web:1",
      );
      assert.equal(swarm.get("Deployment", "web")?.status?.availableReplicas, 2);
      assert.equal(swarm.view.services.size, 1);
    });
});

describe("StatefulSets", () => {
  const claim = {
    metadata: { name: "data" },
    spec: { resources: { requests: { storage: "1Gi" } } },
  };
  const set = buildWorkload("db:1", { replicas: 2, volumeClaimTemplates: [claim] });

  it("recreates a deleted pod with the same name on the node of its volume", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("StatefulSet", "db", set);
    await swarm.run(2500);
    const before = swarm.get("Pod", "db-1");
    swarm.delete("Pod", "db-1");
    await swarm.run(2000);
    const after = swarm.get("Pod", "db-1");
    assert.equal(after?.status?.phase, "Running");
    assert.notEqual(after.metadata.uid, before?.metadata.uid);
    assert.equal(after.spec.nodeName, before?.spec.nodeName);
  });

  it("recreates a pod from its old template when its ordinal is below the partition", async () => {
    await using swarm = await KubeSwarm.start();
    const spec = { replicas: 1, updateStrategy: { rollingUpdate: { partition: 1 } } };
    swarm.apply("StatefulSet", "db", buildWorkload("db:1", spec));
    await swarm.run(1000);
    swarm.apply("StatefulSet", "db", buildWorkload("db:2", spec));
    await swarm.run(200);
    swarm.delete("Pod", "db-0");
    await swarm.run(1500);
    assert.deepEqual(listImages(swarm), ["db:1"]);
    const [task] = [...swarm.view.tasks.entries()].map(([, row]) => row).filter(shouldTaskRun);
    assert.equal(task?.labels?.["statefulset.kubernetes.io/pod-name"], "db-0");
  });

  it("keeps a volume claim's data until the claim is deleted and no pod uses the claim", async () => {
    await using swarm = await KubeSwarm.start();
    const countRemoving = () =>
      [...swarm.view.volumes.entries()].filter(([, row]) => row.removing).length;
    swarm.apply("StatefulSet", "db", set);
    await swarm.run(2500);
    swarm.delete("PersistentVolumeClaim", "data-db-1");
    await swarm.run(500);
    assert.equal(countRemoving(), 0);
    swarm.delete("StatefulSet", "db");
    await swarm.run(1500);
    assert.deepEqual(swarm.names("PersistentVolumeClaim"), ["data-db-0"]);
    assert.equal(swarm.names("PersistentVolume").length, 1);
    assert.equal(swarm.view.volumes.size - countRemoving(), 1);
  });

  it("adopts the orphaned pods when a StatefulSet is deleted with the orphan policy and then recreated", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("StatefulSet", "db", set);
    await swarm.run(2500);
    const uids = listUids(swarm);
    swarm.delete("StatefulSet", "db", ["orphan"]);
    await swarm.run(1000);
    assert.deepEqual(swarm.names("StatefulSet"), []);
    swarm.apply("StatefulSet", "db", set);
    await swarm.run(1000);
    assert.deepEqual(listUids(swarm), uids);
    assert.equal(swarm.get("StatefulSet", "db")?.status?.readyReplicas, 2);
  });
});

describe("ControllerRevisions", () => {
  for (const kind of ["StatefulSet", "DaemonSet"] as const)
    it(`continues the history of a ${kind} that is recreated after an orphan deletion`, async () => {
      await using swarm = await KubeSwarm.start();
      swarm.apply(kind, "db", buildWorkload("db:1"));
      await swarm.run(1000);
      swarm.delete(kind, "db", ["orphan"]);
      await swarm.run(1000);
      swarm.apply(kind, "db", buildWorkload("db:2"));
      await swarm.run(1000);
      const uid = swarm.get(kind, "db")?.metadata.uid;
      const history = swarm
        .list("ControllerRevision")
        .filter(({ metadata }) => metadata.ownerReferences?.[0]?.uid === uid);
      assert.deepEqual(history.map(({ revision }) => revision).sort(), [1, 2]);
    });
});

describe("Jobs", () => {
  const template = buildTemplate("job:1", { restartPolicy: "Never" });

  it("fails after backoffLimit and keeps the failed pods", async () => {
    await using swarm = await KubeSwarm.start({ behaviour: { ends: () => "failed" } });
    swarm.apply("Job", "work", { spec: { template, backoffLimit: 1 } });
    await swarm.run(12_000);
    assert.deepEqual(listReasons(swarm.get("Job", "work")), [
      "BackoffLimitExceeded",
      "BackoffLimitExceeded",
    ]);
    assert.deepEqual(
      swarm.list("Pod").map(({ status }) => status?.phase),
      ["Failed", "Failed"],
    );
  });

  it("does not run a completed job again when its pod is deleted", async () => {
    await using swarm = await KubeSwarm.start({ behaviour: { ends: () => "complete" } });
    swarm.apply("Job", "work", { spec: { template } });
    await swarm.run(1500);
    swarm.delete("Pod", swarm.names("Pod")[0] ?? "");
    await swarm.run(1500);
    assert.deepEqual(swarm.names("Pod"), []);
    assert.equal(swarm.get("Job", "work")?.status?.succeeded, 1);
  });

  it("starts only the latest missed run of a CronJob", async () => {
    await using swarm = await KubeSwarm.start({ behaviour: { ends: () => "complete" } });
    swarm.apply("CronJob", "tick", {
      spec: { schedule: "* * * * *", jobTemplate: { spec: { template } } },
    });
    await swarm.run(200);
    swarm.restartControllers();
    swarm.apply("CronJob", "tick", {
      spec: { ...swarm.get("CronJob", "tick")?.spec, suspend: true },
    });
    await swarm.run(200);
    swarm.clock.advanceTo(swarm.clock.wall() + 600_000);
    swarm.apply("CronJob", "tick", {
      spec: { ...swarm.get("CronJob", "tick")?.spec, suspend: false },
    });
    await swarm.run(1500);
    assert.deepEqual(swarm.names("Job"), [`tick-${Math.floor(swarm.clock.wall() / 60_000)}`]);
  });
});

describe("standalone pods and nodes", () => {
  it("keeps a pod's task when the pod's labels change, and stops the task when the pod is deleted", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Pod", "one", { spec: buildTemplate("web:1").spec });
    await swarm.run(1000);
    swarm.apply("Pod", "one", {}, { labels: { tier: "front" } });
    await swarm.run(1000);
    assert.deepEqual(
      [...swarm.view.tasks.entries()].map(([, { labels }]) => labels),
      [{ tier: "front" }],
    );
    assert.equal(swarm.get("Pod", "one")?.status?.phase, "Running");
    swarm.delete("Pod", "one");
    await swarm.run(1000);
    assert.deepEqual([swarm.names("Pod"), swarm.view.tasks.size], [[], 0]);
  });

  it("keeps an edit of a node that arrives while the previous one is being copied", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.overrides = {
      write(changes, options) {
        if (changes.some(({ table }) => table === "nodes")) swarm.apply("Node", "n1", { spec: {} });
        return swarm.context.write(changes, options);
      },
    };
    swarm.restartControllers();
    swarm.apply("Node", "n1", { spec: { unschedulable: true } });
    await swarm.run(1000);
    assert.equal(swarm.view.nodes.get("n1")?.spec.Availability, "active");
    assert.equal(swarm.get("Node", "n1")?.spec?.unschedulable, undefined);
  });

  it("synchronizes a node's labels and availability in both directions", async () => {
    await using swarm = await KubeSwarm.start();
    const labels = { ...swarm.get("Node", "n1")?.metadata.labels, disk: "ssd" };
    swarm.apply("Node", "n1", { spec: { unschedulable: true } }, { labels });
    await swarm.run(300);
    assert.deepEqual(swarm.view.nodes.get("n1")?.spec, {
      Labels: { disk: "ssd" },
      Role: "worker",
      Availability: "pause",
    });
    swarm.setNode("n1", { Availability: "active", Labels: {} });
    await swarm.run(300);
    const node = swarm.get("Node", "n1");
    assert.deepEqual(
      [node?.spec?.unschedulable, node?.metadata.labels?.["disk"]],
      [undefined, undefined],
    );
  });
});

describe("objects that depend on nodes and ports", () => {
  it("updates an Ingress's addresses when a node joins, and removes its route when it is deleted", async () => {
    await using swarm = await KubeSwarm.start();
    const defaultBackend = { service: { name: "web", port: { number: 80 } } };
    swarm.apply("Ingress", "web", { spec: { defaultBackend } });
    await swarm.run(200);
    swarm.addNode("n3");
    swarm.setMemberStatus("n3", "alive", { address: "10.0.0.3:8301" });
    await swarm.run(500);
    assert.deepEqual(swarm.get("Ingress", "web")?.status?.loadBalancer?.ingress, [
      { ip: "10.0.0.1" },
      { ip: "10.0.0.3" },
    ]);
    assert.equal(swarm.view.routes.size, 1);
    swarm.delete("Ingress", "web");
    await swarm.run(200);
    assert.equal(swarm.view.routes.size, 0);
  });

  it("warns a load balancer and omits a node's address while the node cannot open its port", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.addNode("n3");
    swarm.setMemberStatus("n3", "alive", { address: "10.0.0.3:8301" });
    swarm.apply("Service", "dns", { spec: { type: "LoadBalancer", ports: [{ port: 53 }] } });
    await swarm.run(500);
    const report = async (closed: Record<string, string>) => {
      const poll = swarm.ports.changes({ nodeId: "n3", seen: "", busy: [], closed, waitMs: 0 });
      await Promise.all([poll, swarm.run(200)]);
      return swarm.get("Service", "dns")?.status?.loadBalancer?.ingress?.map(({ ip }) => ip);
    };
    assert.deepEqual(await report({ "53/tcp": "address in use" }), ["10.0.0.1"]);
    assert.match(swarm.list("Event")[0]?.message ?? "", /53\/tcp is closed on .*: address in use/);
    assert.deepEqual(await report({}), ["10.0.0.1", "10.0.0.3"]);
  });

  it("counts a node for a DaemonSet without tasks once the node has the selected label", async () => {
    await using swarm = await KubeSwarm.start();
    // The template is too large to run, so no task is created that would also queue the set.
    const containers = [{ name: "main", image: "agent:1", args: ["x".repeat(300_000)] }];
    const template = buildTemplate("agent:1", { nodeSelector: { disk: "ssd" }, containers });
    swarm.apply("DaemonSet", "agent", buildWorkload("agent:1", { template }));
    await swarm.run(200);
    swarm.setNode("n1", { Labels: { disk: "ssd" } });
    await swarm.run(200);
    assert.equal(swarm.view.tasks.size, 0);
    assert.equal(swarm.get("DaemonSet", "agent")?.status?.desiredNumberScheduled, 1);
  });
});

describe("a foreground deletion", () => {
  it("deletes all dependents, but waits only while one has blockOwnerDeletion", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Secret", "owner", {}, { uid: "owner" });
    const applyDependent = (name: string, fields: object): void => {
      const owner = { apiVersion: "v1", kind: "Secret", name: "owner", uid: "owner", ...fields };
      swarm.apply("Secret", name, {}, { ownerReferences: [owner], finalizers: ["a/hold"] });
    };
    applyDependent("blocking", { blockOwnerDeletion: true });
    applyDependent("plain", {});
    swarm.delete("Secret", "owner", ["foregroundDeletion"]);
    await swarm.run(500);
    assert.deepEqual(swarm.names("Secret"), ["blocking", "owner", "plain"]);
    applyDependent("blocking", { blockOwnerDeletion: false });
    await swarm.run(500);
    assert.deepEqual(swarm.names("Secret"), ["blocking", "plain"]);
    assert(swarm.list("Secret").every(({ metadata }) => metadata.deletionTimestamp));
  });
});
