import { getResourceInfo, type Kind, KUBERNETES_VERSION } from "../../model/kubernetes/index.ts";
import {
  ACCESS_REVIEW_API_VERSION,
  ACCESS_REVIEW_KIND,
  ACCESS_REVIEW_RESOURCE_NAME,
} from "./access-review.ts";
import { METRICS_API_VERSION, METRICS_RESOURCES } from "./metrics.ts";
import {
  API_VERSIONS,
  getApiPath,
  SERVED_RESOURCES,
  type ServedResource,
  type Subresource,
  splitApiVersion,
} from "./resources.ts";

const SHORT_NAMES: Partial<Record<Kind, string>> = {
  ConfigMap: "cm",
  CronJob: "cj",
  DaemonSet: "ds",
  Deployment: "deploy",
  Endpoints: "ep",
  Event: "ev",
  HorizontalPodAutoscaler: "hpa",
  Ingress: "ing",
  LimitRange: "limits",
  Namespace: "ns",
  NetworkPolicy: "netpol",
  Node: "no",
  PersistentVolume: "pv",
  PersistentVolumeClaim: "pvc",
  Pod: "po",
  PodDisruptionBudget: "pdb",
  PriorityClass: "pc",
  ReplicaSet: "rs",
  ReplicationController: "rc",
  ResourceQuota: "quota",
  Service: "svc",
  ServiceAccount: "sa",
  StatefulSet: "sts",
  StorageClass: "sc",
};
/** The kinds that `kubectl get all` lists. */
const CATEGORY_ALL: readonly Kind[] = [
  "CronJob",
  "DaemonSet",
  "Deployment",
  "HorizontalPodAutoscaler",
  "Job",
  "Pod",
  "ReplicaSet",
  "ReplicationController",
  "Service",
  "StatefulSet",
];
const VERBS = ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"];
const EDIT_VERBS = ["get", "patch", "update"];
const SUBRESOURCES: Readonly<Record<Subresource, object>> = {
  status: { verbs: EDIT_VERBS },
  scale: { verbs: EDIT_VERBS, group: "autoscaling", version: "v1", kind: "Scale" },
  eviction: { verbs: ["create"], group: "policy", version: "v1", kind: "Eviction" },
  log: { verbs: ["get"] },
  exec: { verbs: ["create", "get"], kind: "PodExecOptions" },
  attach: { verbs: ["create", "get"], kind: "PodAttachOptions" },
  portforward: { verbs: ["create", "get"], kind: "PodPortForwardOptions" },
};

const DOCUMENTS: ReadonlyMap<string, object | string> = buildDocuments();

/** Returns the response for a discovery, version or health path. */
export function findDiscoveryDocument(path: string): object | string | undefined {
  return DOCUMENTS.get(path);
}

function buildDocuments(): Map<string, object | string> {
  const apiVersions = [...API_VERSIONS, ACCESS_REVIEW_API_VERSION, METRICS_API_VERSION];
  const names = new Set(apiVersions.map((apiVersion) => splitApiVersion(apiVersion).group));
  const groups = [...names].filter(Boolean).map((name) => describeGroup(name, apiVersions));
  const [major, minor] = KUBERNETES_VERSION.slice(1).split(".");
  return new Map<string, object | string>([
    ["/version", { major, minor, gitVersion: KUBERNETES_VERSION }],
    ["/api", { kind: "APIVersions", versions: ["v1"], serverAddressByClientCIDRs: [] }],
    ["/apis", { kind: "APIGroupList", apiVersion: "v1", groups }],
    ...groups.map(
      (group) => [`/apis/${group.name}`, { kind: "APIGroup", apiVersion: "v1", ...group }] as const,
    ),
    ...apiVersions.map(
      (apiVersion) => [getApiPath(apiVersion), listResources(apiVersion)] as const,
    ),
  ]);
}

function describeGroup(
  name: string,
  apiVersions: readonly string[],
): { name: string; versions: readonly object[]; preferredVersion: object | undefined } {
  const versions = apiVersions
    .filter((apiVersion) => splitApiVersion(apiVersion).group === name)
    .map((groupVersion) => ({ groupVersion, version: splitApiVersion(groupVersion).version }));
  return { name, versions, preferredVersion: versions[0] };
}

function listResources(groupVersion: string): object {
  const review = {
    name: ACCESS_REVIEW_RESOURCE_NAME,
    singularName: ACCESS_REVIEW_KIND.toLowerCase(),
    namespaced: false,
    kind: ACCESS_REVIEW_KIND,
    verbs: ["create"],
  };
  const served = SERVED_RESOURCES.filter(({ view }) => view.apiVersion === groupVersion);
  const computed = new Map<string, readonly object[]>([
    [ACCESS_REVIEW_API_VERSION, [review]],
    [METRICS_API_VERSION, METRICS_RESOURCES],
  ]);
  const resources = computed.get(groupVersion) ?? served.flatMap(describeResource);
  return { kind: "APIResourceList", apiVersion: "v1", groupVersion, resources };
}

function describeResource({ kind, subresources }: ServedResource): readonly object[] {
  const { plural, namespaced } = getResourceInfo(kind);
  const shortName = SHORT_NAMES[kind];
  const main = {
    name: plural,
    singularName: kind.toLowerCase(),
    namespaced,
    kind,
    verbs: VERBS.filter((verb) => kind !== "Namespace" || verb !== "deletecollection"),
    ...(shortName !== undefined && { shortNames: [shortName] }),
    ...(CATEGORY_ALL.includes(kind) && { categories: ["all"] }),
  };
  const children = subresources.map((name) => ({
    name: `${plural}/${name}`,
    singularName: "",
    namespaced,
    kind,
    ...SUBRESOURCES[name],
  }));
  return [main, ...children];
}
