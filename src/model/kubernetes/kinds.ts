import type { HorizontalPodAutoscaler } from "./autoscaling.ts";
import type {
  ConfigMap,
  Event,
  Lease,
  LimitRange,
  Namespace,
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  ResourceQuota,
  Secret,
  ServiceAccount,
  StorageClass,
} from "./cluster.ts";
import type { KubeObject } from "./meta.ts";
import type { NetworkPolicy } from "./network-policy.ts";
import type { EndpointSlice, Endpoints, Ingress, IngressClass, Service } from "./networking.ts";
import type { Pod } from "./pod.ts";
import type {
  ControllerRevision,
  CronJob,
  DaemonSet,
  Deployment,
  Job,
  PodDisruptionBudget,
  ReplicaSet,
  ReplicationController,
  StatefulSet,
} from "./workloads.ts";

/**
 * The Kubernetes release whose API Kvorum serves. The suffix starts with `+`, because Helm charts
 * would treat a `-` suffix as a prerelease.
 */
export const KUBERNETES_VERSION = "v1.34.0+kvorum";

/** Identifies a resource in URLs and in RBAC rules. */
export interface ResourceInfo {
  /** Empty for the core group. */
  readonly group: string;
  readonly plural: string;
  readonly namespaced: boolean;
}

export interface KindInfo extends ResourceInfo {
  /** The version in which objects are stored. */
  readonly version: string;
}

function namespaced(group: string, plural: string, version = "v1"): KindInfo {
  return { group, version, plural, namespaced: true };
}

function clusterScoped(group: string, plural: string): KindInfo {
  return { group, version: "v1", plural, namespaced: false };
}

const ADMISSION_GROUP = "admissionregistration.k8s.io";

/** The built-in kinds. Their names are unique across groups. */
export const RESOURCE_KINDS = {
  ConfigMap: namespaced("", "configmaps"),
  Endpoints: namespaced("", "endpoints"),
  Event: namespaced("", "events"),
  LimitRange: namespaced("", "limitranges"),
  Namespace: clusterScoped("", "namespaces"),
  Node: clusterScoped("", "nodes"),
  PersistentVolume: clusterScoped("", "persistentvolumes"),
  PersistentVolumeClaim: namespaced("", "persistentvolumeclaims"),
  Pod: namespaced("", "pods"),
  PodTemplate: namespaced("", "podtemplates"),
  ReplicationController: namespaced("", "replicationcontrollers"),
  ResourceQuota: namespaced("", "resourcequotas"),
  Secret: namespaced("", "secrets"),
  Service: namespaced("", "services"),
  ServiceAccount: namespaced("", "serviceaccounts"),
  MutatingWebhookConfiguration: clusterScoped(ADMISSION_GROUP, "mutatingwebhookconfigurations"),
  ValidatingAdmissionPolicy: clusterScoped(ADMISSION_GROUP, "validatingadmissionpolicies"),
  ValidatingAdmissionPolicyBinding: clusterScoped(
    ADMISSION_GROUP,
    "validatingadmissionpolicybindings",
  ),
  ValidatingWebhookConfiguration: clusterScoped(ADMISSION_GROUP, "validatingwebhookconfigurations"),
  CustomResourceDefinition: clusterScoped("apiextensions.k8s.io", "customresourcedefinitions"),
  ControllerRevision: namespaced("apps", "controllerrevisions"),
  DaemonSet: namespaced("apps", "daemonsets"),
  Deployment: namespaced("apps", "deployments"),
  ReplicaSet: namespaced("apps", "replicasets"),
  StatefulSet: namespaced("apps", "statefulsets"),
  HorizontalPodAutoscaler: namespaced("autoscaling", "horizontalpodautoscalers", "v2"),
  CronJob: namespaced("batch", "cronjobs"),
  Job: namespaced("batch", "jobs"),
  Lease: namespaced("coordination.k8s.io", "leases"),
  EndpointSlice: namespaced("discovery.k8s.io", "endpointslices"),
  Ingress: namespaced("networking.k8s.io", "ingresses"),
  IngressClass: clusterScoped("networking.k8s.io", "ingressclasses"),
  NetworkPolicy: namespaced("networking.k8s.io", "networkpolicies"),
  RuntimeClass: clusterScoped("node.k8s.io", "runtimeclasses"),
  PodDisruptionBudget: namespaced("policy", "poddisruptionbudgets"),
  ClusterRole: clusterScoped("rbac.authorization.k8s.io", "clusterroles"),
  ClusterRoleBinding: clusterScoped("rbac.authorization.k8s.io", "clusterrolebindings"),
  Role: namespaced("rbac.authorization.k8s.io", "roles"),
  RoleBinding: namespaced("rbac.authorization.k8s.io", "rolebindings"),
  PriorityClass: clusterScoped("scheduling.k8s.io", "priorityclasses"),
  CSIDriver: clusterScoped("storage.k8s.io", "csidrivers"),
  CSINode: clusterScoped("storage.k8s.io", "csinodes"),
  CSIStorageCapacity: namespaced("storage.k8s.io", "csistoragecapacities"),
  StorageClass: clusterScoped("storage.k8s.io", "storageclasses"),
} as const;

export type BuiltInKind = keyof typeof RESOURCE_KINDS;
export const KIND_NAMES = Object.keys(RESOURCE_KINDS) as readonly BuiltInKind[];

/**
 * The `kind` under which a custom resource is stored: `PLURAL.GROUP`, followed by `:cluster` if it
 * is cluster-scoped. It cannot collide with a kind of another group, so code that tests for
 * `Service` never sees a custom `Service`. The API shows clients the kind that they defined.
 */
export type CustomKind = `${string}.${string}`;
export type Kind = BuiltInKind | CustomKind;

const CLUSTER_SUFFIX = ":cluster";
const CUSTOM_KIND = /^[a-z0-9-]{1,63}\.[a-z0-9.-]{1,253}(?::cluster)?$/;

type TypedObject =
  | ConfigMap
  | ControllerRevision
  | CronJob
  | DaemonSet
  | Deployment
  | EndpointSlice
  | Endpoints
  | Event
  | HorizontalPodAutoscaler
  | Ingress
  | IngressClass
  | Job
  | Lease
  | LimitRange
  | Namespace
  | NetworkPolicy
  | Node
  | PersistentVolume
  | PersistentVolumeClaim
  | Pod
  | PodDisruptionBudget
  | ReplicaSet
  | ReplicationController
  | ResourceQuota
  | Secret
  | Service
  | ServiceAccount
  | StatefulSet
  | StorageClass;

/**
 * The TypeScript type for objects of kind `K`. Kinds that no controller reads are typed as a
 * generic `KubeObject`.
 */
export type KubeObjectOfKind<K extends Kind> = K extends TypedObject["kind"]
  ? Extract<TypedObject, { readonly kind: K }>
  : KubeObject<K>;

/** An object of any kind, as a union that `kind` discriminates. */
export type AnyKubeObject = KubeObjectOfKind<Kind>;

/** Reports whether a name is that of a built-in kind. */
export function isResourceKind(name: string): name is BuiltInKind {
  return Object.hasOwn(RESOURCE_KINDS, name);
}

export function isCustomKind(name: string): name is CustomKind {
  return CUSTOM_KIND.test(name);
}

/** Returns the group, plural and scope of a built-in or custom kind. */
export function getResourceInfo(kind: Kind): ResourceInfo {
  if (isResourceKind(kind)) return RESOURCE_KINDS[kind];
  const namespaced = !kind.endsWith(CLUSTER_SUFFIX);
  const name = namespaced ? kind : kind.slice(0, -CLUSTER_SUFFIX.length);
  const dot = name.indexOf(".");
  return { group: name.slice(dot + 1), plural: name.slice(0, dot), namespaced };
}

export function toCustomKind({ group, plural, namespaced }: ResourceInfo): CustomKind {
  return `${plural}.${group}${namespaced ? "" : CLUSTER_SUFFIX}`;
}

/** Returns the `apiVersion` of a kind's stored objects, such as `v1` or `apps/v1`. */
export function getApiVersion(kind: BuiltInKind): string {
  const { group, version } = RESOURCE_KINDS[kind];
  return group === "" ? version : `${group}/${version}`;
}

/**
 * Marks a workload whose creator may not register its preferred name in the catalog. The server
 * sets it, when the workload is created.
 */
export const NAME_SUFFIX_ANNOTATION = "kvorum.io/name-suffix";

/**
 * Returns the preferred name for the service that runs a workload: `NAME` in the default namespace,
 * and `NAME-NAMESPACE` elsewhere.
 */
export function getWorkloadServiceName(namespace: string, name: string): string {
  return name.replaceAll(".", "-") + (namespace === "default" ? "" : `-${namespace}`);
}
