import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { deleteObject } from "../../../../../src/workloads/orchestrator/kubernetes/registry/index.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

const CLAIM = "PersistentVolumeClaim";
const VOLUME = "PersistentVolume";
const STORAGE = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };

/** Returns the IDs of the volume rows whose data is not being removed. */
const listData = (swarm: KubeSwarm) =>
  [...swarm.view.volumes.entries()].flatMap(([id, row]) => (row.removing ? [] : id));
const findData = (swarm: KubeSwarm, claim: string) =>
  swarm.view.idOf("volumes", `default/${claim}`);
const getVolumeName = (swarm: KubeSwarm, claim: string) => swarm.get(CLAIM, claim)?.spec.volumeName;
const listWarnings = (swarm: KubeSwarm) =>
  swarm.list("Event").flatMap(({ type, reason }) => (type === "Warning" ? [reason] : []));

function applySet(swarm: KubeSwarm, replicas: number, policy: object = {}): void {
  const spec = {
    replicas,
    podManagementPolicy: "Parallel",
    volumeClaimTemplates: [{ metadata: { name: "data" }, spec: STORAGE }],
    persistentVolumeClaimRetentionPolicy: policy,
  };
  swarm.apply("StatefulSet", "db", buildWorkload("db:1", spec));
}

function applyPod(swarm: KubeSwarm, name: string, claimName: string): void {
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName } }];
  swarm.apply("Pod", name, { spec: buildTemplate("db:1", { volumes }).spec });
}

function editVolume(swarm: KubeSwarm, name: string, fields: object): void {
  swarm.apply(VOLUME, name, { spec: { ...swarm.get(VOLUME, name)?.spec, ...fields } });
}

/** Deletes the StatefulSet through the API's own code, before any controller can run. */
function deleteSet(swarm: KubeSwarm, propagationPolicy: "Background" | "Foreground") {
  return deleteObject(
    swarm.context,
    {
      target: { kind: "StatefulSet", namespace: "default", name: "db" },
      deletion: { propagationPolicy },
      evict: false,
      dryRun: false,
    },
    { isOperator: true },
  );
}

describe("the claims of a StatefulSet [slow]", () => {
  for (const [first, last, propagation, remaining] of [
    ["Delete", "Retain", "Background", 2],
    ["Delete", "Retain", "Foreground", 2],
    ["Retain", "Delete", "Background", 0],
  ] as const)
    it(`follow a change from ${first} to ${last} just before a ${propagation} deletion`, async () => {
      await using swarm = await KubeSwarm.start();
      applySet(swarm, 2, { whenDeleted: first });
      await swarm.run(800);
      assert.deepEqual(listWarnings(swarm), []);
      applySet(swarm, 2, { whenDeleted: last });
      await deleteSet(swarm, propagation);
      await swarm.run(800);
      assert.deepEqual(swarm.names("StatefulSet"), []);
      assert.equal(swarm.names(CLAIM).length, remaining);
      assert.equal(listData(swarm).length, remaining);
    });

  it("are deleted by whenScaled only if a scale-down removes their pod", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply(CLAIM, "data-db-20251224", { spec: STORAGE });
    applySet(swarm, 3);
    await swarm.run(800);
    applySet(swarm, 2);
    await swarm.run(500);
    applySet(swarm, 1, { whenScaled: "Delete" });
    await swarm.run(800);
    assert.deepEqual(swarm.names(CLAIM), ["data-db-0", "data-db-2", "data-db-20251224"]);
    assert.equal(listData(swarm).length, 3);
  });

  it("survive a scale-down that is undone before the pod has stopped", async () => {
    await using swarm = await KubeSwarm.start();
    applySet(swarm, 1, { whenScaled: "Delete" });
    await swarm.run(800);
    const data = listData(swarm);
    for (const node of swarm.nodes.values()) node.connected = false;
    applySet(swarm, 0, { whenScaled: "Delete" });
    await swarm.run(200);
    assert.equal(swarm.get(CLAIM, "data-db-0")?.metadata.ownerReferences?.[0]?.kind, "Pod");
    applySet(swarm, 1, { whenScaled: "Delete" });
    for (const node of swarm.nodes.values()) node.connected = true;
    await swarm.run(800);
    assert.deepEqual(listData(swarm), data);
    assert.equal(swarm.get("Pod", "db-0")?.status?.phase, "Running");
  });

  it("can be replaced after their node was removed", async () => {
    await using swarm = await KubeSwarm.start();
    applySet(swarm, 1);
    await swarm.run(800);
    const node = swarm.get("Pod", "db-0")?.spec.nodeName ?? "";
    swarm.nodes.delete(node);
    swarm.write([{ table: "nodes", seen: undefined, delete: node }]);
    await swarm.run(500);
    assert.equal(swarm.get("Pod", "db-0")?.status?.phase, "Pending");
    assert.equal(swarm.view.tasks.size, 1);
    swarm.delete(CLAIM, "data-db-0");
    await swarm.run(800);
    assert.equal(swarm.get("Pod", "db-0")?.status?.phase, "Running");
  });
});

describe("binding a claim", () => {
  const applyVolume = (swarm: KubeSwarm, name: string, spec: object, metadata: object = {}) => {
    const base = { capacity: { storage: "1Gi" }, accessModes: ["ReadWriteOnce"] };
    const source = { storageClassName: "manual", hostPath: { path: `/${name}` } };
    swarm.apply(VOLUME, name, { spec: { ...base, ...source, ...spec } }, metadata);
  };
  const applyClaim = (swarm: KubeSwarm, name: string, spec: object = {}) =>
    swarm.apply(CLAIM, name, { spec: { ...STORAGE, storageClassName: "manual", ...spec } });

  it("chooses a reserved volume, or else the smallest with its modes and labels", async () => {
    await using swarm = await KubeSwarm.start();
    applyVolume(swarm, "a-large", { capacity: { storage: "100Gi" } });
    applyVolume(swarm, "b-small", { capacity: { storage: "2Gi" } });
    applyVolume(swarm, "c-tiny", { capacity: { storage: "1Mi" } });
    applyVolume(swarm, "d-gold", { capacity: { storage: "3Gi" } }, { labels: { tier: "gold" } });
    applyVolume(swarm, "e-mine", { claimRef: { namespace: "default", name: "reserved" } });
    applyClaim(swarm, "gold", { selector: { matchLabels: { tier: "gold" } } });
    applyClaim(swarm, "many", { accessModes: ["ReadWriteMany"] });
    applyClaim(swarm, "plain");
    applyClaim(swarm, "reserved");
    await swarm.run(300);
    assert.deepEqual(
      swarm.list(CLAIM).map(({ spec }) => spec.volumeName),
      ["d-gold", undefined, "b-small", "e-mine"],
    );
  });

  it("mounts a hostPath volume as a bind, whose files the engine does not delete", async () => {
    await using swarm = await KubeSwarm.start();
    applyVolume(swarm, "a", { persistentVolumeReclaimPolicy: "Delete" });
    applyClaim(swarm, "one");
    applyPod(swarm, "first", "one");
    await swarm.run(600);
    const mounts = [...swarm.view.volumes.entries()].map(([, { spec }]) => spec.Driver?.Options);
    assert.deepEqual(mounts, [{ type: "none", o: "bind", device: "/a" }]);
  });

  it("lets pods on several nodes share an NFS volume", async () => {
    await using swarm = await KubeSwarm.start();
    const nfs = { server: "files.test", path: "/srv", readOnly: true };
    applyVolume(swarm, "a", { hostPath: undefined, nfs, mountOptions: ["nfsvers=3", "nolock"] });
    applyClaim(swarm, "one");
    applyPod(swarm, "first", "one");
    applyPod(swarm, "second", "one");
    await swarm.run(600);
    const tasks = [...swarm.view.tasks.entries()].map(([, task]) => task);
    assert.deepEqual(tasks.map(({ nodeId }) => nodeId).sort(), ["n1", "n2"]);
    const options = { type: "nfs", device: ":/srv", o: "addr=files.test,nfsvers=3,nolock,ro" };
    for (const { volumes } of tasks) assert.deepEqual(volumes?.[0]?.options, options);
  });

  it("gives a ReadWriteOncePod claim to one pod at a time", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply(CLAIM, "one", { spec: { ...STORAGE, accessModes: ["ReadWriteOncePod"] } });
    applyPod(swarm, "first", "one");
    applyPod(swarm, "second", "one");
    const listRunning = () => swarm.list("Pod").filter(({ status }) => status?.phase === "Running");
    await swarm.run(600);
    assert.equal(listRunning().length, 1);
    swarm.delete("Pod", listRunning()[0]?.metadata.name ?? "");
    await swarm.run(600, () => assert(listRunning().length <= 1));
    assert.deepEqual([swarm.names("Pod").length, listRunning().length], [1, 1]);
  });

  it("holds back pods until a node matches the volume's affinity", async () => {
    await using swarm = await KubeSwarm.start();
    const matchExpressions = [{ key: "disk", operator: "Exists" }];
    applyVolume(swarm, "a", {
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    });
    applyClaim(swarm, "one");
    applyPod(swarm, "db", "one");
    await swarm.run(400);
    assert.deepEqual(listWarnings(swarm), ["FailedBinding"]);
    swarm.setNode("n2", { Labels: { disk: "ssd" } });
    await swarm.run(400);
    assert.equal(swarm.get("Pod", "db")?.spec.nodeName, "n2");
  });
});

describe("the data of a claim", () => {
  async function startWithClaim() {
    const swarm = await KubeSwarm.start();
    swarm.apply(CLAIM, "one", { spec: STORAGE });
    applyPod(swarm, "db", "one");
    await swarm.run(600);
    return { swarm, data: findData(swarm, "one"), volume: getVolumeName(swarm, "one") ?? "" };
  }

  it("is retained by a policy that was set while the claim was terminating", async () => {
    const { data, volume, ...started } = await startWithClaim();
    await using swarm = started.swarm;
    swarm.delete(CLAIM, "one");
    await swarm.run(200);
    editVolume(swarm, volume, { persistentVolumeReclaimPolicy: "Retain" });
    swarm.delete("Pod", "db");
    await swarm.run(600);
    assert.equal(swarm.get(VOLUME, volume)?.status?.phase, "Released");
    swarm.delete(VOLUME, volume);
    await swarm.run(200);
    assert.deepEqual([swarm.names(VOLUME), listData(swarm)], [[], [data]]);
  });

  it("goes to the claim that binds its retained volume, not to one with the old name", async () => {
    const { data, volume, ...started } = await startWithClaim();
    await using swarm = started.swarm;
    editVolume(swarm, volume, { persistentVolumeReclaimPolicy: "Retain" });
    swarm.delete("Pod", "db");
    swarm.delete(CLAIM, "one");
    await swarm.run(600);
    swarm.apply(CLAIM, "one", { spec: STORAGE });
    await swarm.run(200);
    editVolume(swarm, volume, { claimRef: undefined });
    swarm.apply(CLAIM, "two", {
      spec: { ...STORAGE, storageClassName: "local", volumeName: volume },
    });
    await swarm.run(300);
    assert.equal(findData(swarm, "two"), data);
    assert.equal(listData(swarm).length, 2);
  });

  it("outlives a deleted volume until the claim is deleted too", async () => {
    const { data, volume, ...started } = await startWithClaim();
    await using swarm = started.swarm;
    swarm.delete(VOLUME, volume);
    swarm.delete("Pod", "db");
    await swarm.run(600);
    assert.deepEqual([swarm.names(VOLUME), listData(swarm)], [[volume], [data]]);
    swarm.delete(CLAIM, "one");
    await swarm.run(300);
    assert.deepEqual([swarm.names(VOLUME), listData(swarm)], [[], []]);
  });
});

it("leaves the volumes of an external class to its provisioner", async () => {
  await using swarm = await KubeSwarm.start();
  const provisioner = "cluster.local/files";
  const external = { annotations: { "kvorum.io/external-provisioner": "true" } };
  swarm.apply("StorageClass", "files", { provisioner }, external);
  swarm.apply(CLAIM, "shared", { spec: { ...STORAGE, storageClassName: "files" } });
  await swarm.run(500);
  const { uid, annotations } = swarm.get(CLAIM, "shared")?.metadata ?? {};
  assert.equal(annotations?.["volume.kubernetes.io/storage-provisioner"], provisioner);
  assert.deepEqual(swarm.names(VOLUME), []);
  const spec = {
    storageClassName: "files",
    persistentVolumeReclaimPolicy: "Delete",
    nfs: { server: "192.0.2.1", path: "/shared" },
    claimRef: { namespace: "default", name: "shared", uid },
  };
  const created = { annotations: { "pv.kubernetes.io/provisioned-by": provisioner } };
  swarm.apply(VOLUME, "export", { spec }, created);
  await swarm.run(500);
  assert.equal(getVolumeName(swarm, "shared"), "export");
  swarm.delete(CLAIM, "shared");
  await swarm.run(500);
  assert.equal(swarm.get(VOLUME, "export")?.status?.phase, "Released");
  swarm.delete(VOLUME, "export");
  await swarm.run(500);
  assert.deepEqual([swarm.names(VOLUME), listData(swarm)], [[], []]);
});

it("says that a claim's storage class must be created, and binds the claim then", async () => {
  await using swarm = await KubeSwarm.start();
  swarm.apply(CLAIM, "data", { spec: { ...STORAGE, storageClassName: "local-path" } });
  applyPod(swarm, "db", "data");
  await swarm.run(500);
  assert.match(JSON.stringify(swarm.list("Event")), /Create a StorageClass with that name/);
  swarm.apply("StorageClass", "local-path", { provisioner: "rancher.io/local-path" });
  await swarm.run(800);
  assert.equal(swarm.get("Pod", "db")?.status?.phase, "Running");
});
