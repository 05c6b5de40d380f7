import {
  type AnyKubeObject,
  type Kind,
  type PersistentVolume,
  SERVICE_NAME_LABEL,
  type WebhookConfigurationKind,
} from "../../../model/kubernetes/index.ts";
import {
  getRouteLabels,
  type RouteRow,
  type ServiceRow,
  type TaskRow,
  toRouteSpec,
} from "../../../model/workload/index.ts";
import { isTaskTerminal } from "../plan/index.ts";
import { findController } from "./objects.ts";
import type { OwnedTable } from "./owned-rows.ts";
import { toProtocol } from "./translate/container.ts";

/** The key of an index, whose members are the IDs of objects of kind `K`. */
export type IndexKey<K extends Kind> = string & { readonly memberKind?: K };

/** The kinds that controllers can list by namespace. */
export type ListedKind =
  | SelectedKind
  | "ClusterRole"
  | "CustomResourceDefinition"
  | WebhookConfigurationKind
  | "IngressClass"
  | "LimitRange"
  | "ResourceQuota"
  | "Service"
  | "StorageClass"
  | "ValidatingAdmissionPolicy"
  | "ValidatingAdmissionPolicyBinding";
/** The kinds that controllers can select by label. Except for pods, only orphans are indexed. */
export type SelectedKind = "ControllerRevision" | "Pod" | "ReplicaSet";

/** Builds index keys. Each key is also a topic, which fires when a member changes or leaves. */
export const INDEXES = {
  kind: <K extends ListedKind>(kind: K, namespace: string): IndexKey<K> =>
    `kind:${kind}/${namespace}`,
  label: <K extends SelectedKind>(
    kind: K,
    namespace: string,
    [key, value]: readonly [string, string],
  ): IndexKey<K> => `label:${kind}/${namespace}/${key}=${value}`,
  dependents: <K extends Kind>(kind: K, namespace: string, ownerUid: string): IndexKey<K> =>
    `dependents:${kind}/${namespace}/${ownerUid}`,
  /** The dependents of any kind, in any namespace. */
  allDependents: (ownerUid: string): string => `owned-by:${ownerUid}`,
  /** The dependents for which a foreground deletion of the owner waits. */
  blockingDependents: (ownerUid: string): string => `blocking:${ownerUid}`,
  podsByClaim: (namespace: string, claimName: string): IndexKey<"Pod"> =>
    `claim-users:${namespace}/${claimName}`,
  volumesByClaim: (claimUid: string): IndexKey<"PersistentVolume"> => `bound:${claimUid}`,
  /** Volumes whose `claimRef` has a claim's name, but no UID yet. */
  reservedVolumes: (namespace: string, claimName: string): IndexKey<"PersistentVolume"> =>
    `reserved:${namespace}/${claimName}`,
  unboundVolumes: (className: string): IndexKey<"PersistentVolume"> => `unbound:${className}`,
  slices: (namespace: string, serviceName: string): IndexKey<"EndpointSlice"> =>
    `slices:${namespace}/${serviceName}`,
  loadBalancersByPort: (protocol: string, port: number): IndexKey<"Service"> =>
    `load-balancers:${protocol}/${port}`,
};

/** Builds the keys of the indexes whose members are rows of the workload model. */
export const ROW_INDEXES = {
  owned: (table: OwnedTable, ownerId: string): string => `owned:${table}/${ownerId}`,
  servicesByPort: (protocol: string, port: number): string => `published:${protocol}/${port}`,
  routes: (scheme: "http" | "https"): string => `routes:${scheme}`,
  /** A namespace's tasks that may have containers, and its services, which can start more. */
  running: (namespace: string): string => `running:${namespace}`,
};

/** Builds the other topics. An object's ID is the topic of that object. */
export const TOPICS = {
  /** Fires when `topic` does, except for changes to only the status of an object. */
  spec: (topic: string): string => `spec:${topic}`,
  contents: (kind: Kind, namespace: string): string => `contents:${kind}/${namespace}`,
  task: (id: string): string => `task:${id}`,
  service: (id: string): string => `service:${id}`,
  tasksOfService: (id: string): string => `tasks:${id}`,
  /** A node's name, status or description, but not its spec. */
  node: (id: string): string => `node:${id}`,
  /** The set of nodes, or the state or availability of any node. */
  nodeStates: "node-states",
  /** The cluster's CA, or the settings of its Kubernetes API. */
  cluster: "cluster-settings",
  nodeLabels: "node-labels",
  loadBalancerStatus: "load-balancer-status",
  /** The set of tenants that hold a route host, or a name below it if it is a wildcard. */
  host: (host: string): string => `host:${host}`,
  /** The routes that have the rule with this key. */
  rule: (key: string): string => `rule:${key}`,
  /** Why a host has no fresh certificate from ACME. */
  acmeProblem: (host: string): string => `acme-problem:${host}`,
  /** The definition of a custom kind, by the group and the kind that clients use. */
  definition: (group: string, kind: string): string => `definition:${kind}.${group}`,
  /** Whether routes use the HTTP port, and whether they use the HTTPS port. */
  ingressProxy: "ingress-proxy",
  /** The nodes on which a service holds a port of the ingress proxy. */
  ingressPorts: "ingress-ports",
};

/** Returns the keys of the indexes that contain an object. They never depend on its status. */
export function listIndexKeys(object: AnyKubeObject): readonly string[] {
  const { namespace = "", ownerReferences = [] } = object.metadata;
  const owners = ownerReferences.flatMap(({ uid, blockOwnerDeletion }) => [
    INDEXES.dependents(object.kind, namespace, uid),
    INDEXES.allDependents(uid),
    ...(blockOwnerDeletion === true ? [INDEXES.blockingDependents(uid)] : []),
  ]);
  return [...owners, ...listKindSpecificKeys(object, namespace)];
}

function listKindSpecificKeys(object: AnyKubeObject, namespace: string): readonly string[] {
  const listSelectorKeys = (kind: SelectedKind): readonly string[] => [
    INDEXES.kind(kind, namespace),
    ...Object.entries(object.metadata.labels ?? {}).map((label) =>
      INDEXES.label(kind, namespace, label),
    ),
  ];
  switch (object.kind) {
    case "Pod": {
      const claims = (object.spec.volumes ?? []).flatMap(({ persistentVolumeClaim: claim }) =>
        claim === undefined ? [] : INDEXES.podsByClaim(namespace, claim.claimName),
      );
      return [...listSelectorKeys("Pod"), ...claims];
    }
    case "ControllerRevision":
    case "ReplicaSet":
      return findController(object) === undefined ? listSelectorKeys(object.kind) : [];
    case "PersistentVolume":
      return [getVolumeKey(object)];
    case "Service": {
      const ports = object.spec.type === "LoadBalancer" ? (object.spec.ports ?? []) : [];
      return [
        INDEXES.kind("Service", namespace),
        ...ports.map(({ protocol, port }) =>
          INDEXES.loadBalancersByPort(toProtocol(protocol), port),
        ),
      ];
    }
    case "ClusterRole":
    case "CustomResourceDefinition":
    case "IngressClass":
    case "MutatingWebhookConfiguration":
    case "ValidatingAdmissionPolicy":
    case "ValidatingAdmissionPolicyBinding":
    case "ValidatingWebhookConfiguration":
    case "LimitRange":
    case "ResourceQuota":
    case "StorageClass":
      return [INDEXES.kind(object.kind, namespace)];
    case "EndpointSlice":
      return [INDEXES.slices(namespace, object.metadata.labels?.[SERVICE_NAME_LABEL] ?? "")];
    default:
      return [];
  }
}

function getVolumeKey({ spec: { claimRef, storageClassName = "" } }: PersistentVolume): string {
  if (claimRef === undefined) return INDEXES.unboundVolumes(storageClassName);
  return claimRef.uid === undefined
    ? INDEXES.reservedVolumes(claimRef.namespace ?? "", claimRef.name ?? "")
    : INDEXES.volumesByClaim(claimRef.uid);
}

export function listServiceKeys(service: ServiceRow | undefined): readonly string[] {
  const ports = (service?.endpoint.ports ?? []).map(({ Protocol = "tcp", PublishedPort = 0 }) =>
    ROW_INDEXES.servicesByPort(Protocol, PublishedPort),
  );
  const namespace = service?.spec.TaskTemplate.Namespace;
  return namespace === undefined ? ports : [...ports, ROW_INDEXES.running(namespace)];
}

export function listTaskKeys(task: TaskRow | undefined): readonly string[] {
  if (task?.spec.Namespace === undefined || task.nodeId === "" || isTaskTerminal(task)) return [];
  return [ROW_INDEXES.running(task.spec.Namespace)];
}

/** Returns the keys of the proxy's ports that a route, or the route label of a service, needs. */
export function listRouteKeys(row: RouteRow | ServiceRow | undefined): readonly string[] {
  const { spec } = row ?? {};
  const route = spec && "Mode" in spec ? toRouteSpec(spec.Name, getRouteLabels(spec)) : spec;
  if (route === undefined) return [];
  const hasTls = route.Tls?.length || route.Rules.some(({ Options }) => Options?.RedirectToHttps);
  return [ROW_INDEXES.routes("http"), ...(hasTls ? [ROW_INDEXES.routes("https")] : [])];
}
