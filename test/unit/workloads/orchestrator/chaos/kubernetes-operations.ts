import type { BuiltInKind } from "../../../../../src/model/kubernetes/index.ts";
import type { KubeSwarm } from "../kubernetes/support.ts";

export interface Random {
  int(below: number): number;
}

export const NAMESPACES = ["default", "team"];
const NAMES = ["a", "b"];
const NODES = ["n1", "n2", "n3"];
const WORKLOADS = ["Deployment", "StatefulSet", "DaemonSet", "ReplicationController"] as const;
const DELETABLE: readonly BuiltInKind[] = [
  ...WORKLOADS,
  "ConfigMap",
  "ControllerRevision",
  "CronJob",
  "EndpointSlice",
  "Endpoints",
  "Event",
  "Ingress",
  "Job",
  "Node",
  "PersistentVolumeClaim",
  "Pod",
  "PodDisruptionBudget",
  "ReplicaSet",
  "Secret",
  "Service",
  "ServiceAccount",
  "StorageClass",
];
const PROPAGATIONS = [[], ["orphan"], ["foregroundDeletion"]];

/** Returns the operations of a scenario by name. Each acts in the swarm's current namespace. */
export function listOperations(swarm: KubeSwarm, random: Random): Record<string, () => void> {
  const pick = <T>(values: readonly T[]): T => values[random.int(values.length)] as T;
  const maybe = <T>(value: T): T | undefined => pick([value, undefined]);
  const pickExisting = <K extends BuiltInKind>(kind: K) => {
    const objects = swarm
      .list(kind)
      .filter(({ metadata }) => (metadata.namespace ?? swarm.namespace) === swarm.namespace);
    return objects.length === 0 ? undefined : pick(objects);
  };
  const buildPod = (image: string, spec: object = {}) => ({
    containers: [{ name: "main", image, ports: [{ name: "http", containerPort: 8080 }] }],
    ...spec,
  });
  const buildJob = () => ({
    template: { spec: buildPod(pick(["job:1", "job:fails"]), { restartPolicy: "Never" }) },
    completions: 1 + random.int(2),
    backoffLimit: 1,
  });
  const storage = { resources: { requests: { storage: "1Gi" } } };
  const pickLabels = () => pick([{ app: pick(NAMES) }, { tier: "web" }, { app: "a", tier: "web" }]);
  const create = (kind: BuiltInKind, name: string, fields: object, metadata: object = {}): void => {
    if (swarm.get(kind, name) === undefined) swarm.apply(kind, name, fields, metadata);
  };
  const applyWorkload = (kind: (typeof WORKLOADS)[number], spec: object = {}): void => {
    const app = pick(NAMES);
    const labels = { app, kind };
    const template = {
      metadata: { labels: { ...labels, ...maybe({ tier: "web" }) } },
      spec: buildPod(pick(["web:1", "web:2"]), random.int(4) ? {} : { nodeSelector: { ssd: "1" } }),
    };
    const selector = kind === "ReplicationController" ? labels : { matchLabels: labels };
    const replicas = kind === "DaemonSet" ? {} : { replicas: random.int(4) };
    swarm.apply(kind, app, { spec: { selector, template, ...replicas, ...spec } });
  };
  const deleteOne = (kind: BuiltInKind): void => {
    const object = pickExisting(kind);
    if (object === undefined) return;
    const own = object.metadata.finalizers?.filter((name) => name.includes("/")) ?? [];
    const finalizers = [...own, ...pick(PROPAGATIONS)];
    swarm.delete(kind, object.metadata.name, finalizers.length > 0 ? finalizers : undefined);
  };
  return {
    deployment: () =>
      applyWorkload("Deployment", { revisionHistoryLimit: 1, minReadySeconds: random.int(2) }),
    statefulSet: () =>
      applyWorkload("StatefulSet", {
        podManagementPolicy: "Parallel",
        volumeClaimTemplates: [{ metadata: { name: "data" }, spec: storage }],
        persistentVolumeClaimRetentionPolicy: {
          whenDeleted: pick(["Retain", "Delete"]),
          whenScaled: pick(["Retain", "Delete"]),
        },
      }),
    otherWorkload: () => applyWorkload(pick(["DaemonSet", "ReplicationController"])),
    job: () =>
      create("Job", pick(NAMES), {
        spec: { ...buildJob(), ...maybe({ ttlSecondsAfterFinished: 1 }) },
      }),
    cronJob: () =>
      swarm.apply("CronJob", pick(NAMES), {
        spec: { schedule: "* * * * *", jobTemplate: { spec: buildJob() } },
      }),
    pod: () => {
      const volumes = [{ name: "data", persistentVolumeClaim: { claimName: pick(NAMES) } }];
      const spec = buildPod("web:1", maybe({ volumes }));
      create("Pod", `solo-${pick(NAMES)}`, { spec }, { labels: pickLabels() });
    },
    podLabels: () => {
      const { name, labels } = pickExisting("Pod")?.metadata ?? {};
      if (name) swarm.apply("Pod", name, {}, { labels: { ...labels, tier: pick(["web", "db"]) } });
    },
    service: () =>
      swarm.apply("Service", pick(NAMES), {
        spec: {
          type: pick(["ClusterIP", "LoadBalancer"]),
          selector: pickLabels(),
          ports: [{ port: pick([80, 81]), targetPort: pick([80, "http"]) }],
        },
      }),
    ingress: () => {
      const defaultBackend = { service: { name: pick(NAMES), port: { number: 80 } } };
      swarm.apply("Ingress", pick(NAMES), { spec: { defaultBackend } });
    },
    budget: () => {
      const operator = pick(["In", "NotIn"]);
      const selector = pick([
        {},
        { matchLabels: pickLabels() },
        { matchExpressions: [{ key: "app", operator, values: ["a", "c"] }] },
      ]);
      const limit = pick([{ minAvailable: 1 }, { maxUnavailable: "50%" }]);
      swarm.apply("PodDisruptionBudget", pick(NAMES), { spec: { selector, ...limit } });
    },
    data: () =>
      swarm.apply(pick(["ConfigMap", "Secret"]), pick(NAMES), {
        data: { key: pick(["YQ==", "Yg=="]) },
      }),
    claim: () =>
      create("PersistentVolumeClaim", pick(NAMES), {
        spec: { ...storage, storageClassName: pick(["local", "slow", "static"]) },
      }),
    storage: () => {
      if (random.int(2)) create("StorageClass", "slow", { provisioner: "kvorum.io/local" });
      else
        create("PersistentVolume", pick(NAMES), {
          spec: {
            storageClassName: "static",
            capacity: { storage: "1Gi" },
            hostPath: { path: "/data" },
          },
        });
    },
    deleteWorkload: () => deleteOne(pick([...WORKLOADS, "Deployment", "ReplicaSet", "Pod"])),
    deleteAny: () => deleteOne(pick(DELETABLE.filter((kind) => swarm.list(kind).length > 0))),
    deleteNamespace: () => {
      if (random.int(3) === 0 && swarm.get("Namespace", "team")) swarm.delete("Namespace", "team");
    },
    nodeSpec: () =>
      swarm.setNode(pick(NODES), {
        Labels: maybe({ ssd: "1" }) ?? {},
        Availability: pick(["active", "active", "pause", "drain"] as const),
      }),
    nodeObject: () => {
      const { name, labels } = pickExisting("Node")?.metadata ?? {};
      if (name) swarm.apply("Node", name, {}, { labels: { ...labels, ssd: pick(["0", "1"]) } });
    },
    nodeStatus: () => {
      const node = swarm.nodes.get("n3");
      if (node === undefined) return;
      node.connected = !node.connected;
      swarm.setMemberStatus("n3", node.connected ? "alive" : "failed", {
        address: "10.0.0.3:8301",
      });
    },
  };
}
