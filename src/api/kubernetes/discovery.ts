import type { Context } from "koa";
import type { TreeView } from "../../lib/util/collections/cow-tree.ts";
import type { ResourceRow } from "../../model/index.ts";
import {
  getResourceInfo,
  type Kind,
  KUBERNETES_VERSION,
  splitApiVersion,
} from "../../model/kubernetes/index.ts";
import { toArrayOrEmpty, toObjectOrEmpty } from "../../model/kubernetes/schema/index.ts";
import { REVIEW_RESOURCES } from "./access-review.ts";
import { findAggregatedDocument } from "./aggregated-discovery.ts";
import { type CustomResource, listCustomResources } from "./custom/resources.ts";
import { METRICS_API_VERSION, METRICS_RESOURCES } from "./metrics.ts";
import {
  API_VERSIONS,
  getApiPath,
  SERVED_RESOURCES,
  type ServedResource,
  type Subresource,
} from "./resources.ts";

const SHORT_NAMES: Partial<Record<Kind, string>> = {
  ConfigMap: "cm",
  CronJob: "cj",
  CustomResourceDefinition: "crd crds",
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
  token: { verbs: ["create"], group: "authentication.k8s.io", version: "v1", kind: "TokenRequest" },
  finalize: { verbs: ["update"] },
  log: { verbs: ["get"] },
  exec: { verbs: ["create", "get"], kind: "PodExecOptions" },
  attach: { verbs: ["create", "get"], kind: "PodAttachOptions" },
  portforward: { verbs: ["create", "get"], kind: "PodPortForwardOptions" },
};

const DISCOVERY_PATH = /^\/(?:api|apis(?:\/[^/]+){0,2})$/;
const DOCUMENTS: ReadonlyMap<string, object | string> = buildDocuments();

/** Returns the response for a discovery, version or health path. */
export function findDiscoveryDocument(
  http: Context,
  rows: TreeView<ResourceRow>,
): object | string | undefined {
  const path = http.path.replace(/\/$/, "");
  if (!DISCOVERY_PATH.test(path)) return DOCUMENTS.get(path);
  const documents = new Map([...DOCUMENTS, ...buildCustomDocuments(listCustomResources(rows))]);
  return findAggregatedDocument(http, path, documents) ?? documents.get(path);
}

/** Builds the documents of the groups that definitions add, and the list of all groups. */
function buildCustomDocuments(resources: readonly CustomResource[]): Map<string, object> {
  const lists = new Map<string, object[]>();
  for (const resource of resources) {
    const { apiVersion } = resource.view;
    lists.set(apiVersion, [...(lists.get(apiVersion) ?? []), ...describeResource(resource)]);
  }
  const apiVersions = [...lists.keys()].sort(compareApiVersions);
  const names = new Set(apiVersions.map((apiVersion) => splitApiVersion(apiVersion).group));
  const groups = [...names].map((name) => describeGroup(name, apiVersions));
  const builtIn = toObjectOrEmpty(DOCUMENTS.get("/apis"));
  const documents = new Map<string, object>();
  documents.set("/apis", { ...builtIn, groups: [...toArrayOrEmpty(builtIn["groups"]), ...groups] });
  for (const group of groups)
    documents.set(`/apis/${group.name}`, { kind: "APIGroup", apiVersion: "v1", ...group });
  for (const [groupVersion, list] of lists) {
    const header = { kind: "APIResourceList", apiVersion: "v1", groupVersion };
    documents.set(getApiPath(groupVersion), { ...header, resources: list });
  }
  return documents;
}

/**
 * Orders by group, and then by preference: stable versions come before beta and alpha versions,
 * and higher numbers before lower ones. Names of any other form come last.
 */
function compareApiVersions(a: string, b: string): number {
  const toSortKey = (apiVersion: string): string => {
    const { group, version } = splitApiVersion(apiVersion);
    const [, major, stage, minor] = /^v(\d{1,6})(?:(alpha|beta)(\d{1,6}))?$/.exec(version) ?? [];
    if (major === undefined) return `${group} 3${version}`;
    const rank = [undefined, "beta", "alpha"].indexOf(stage);
    return `${group} ${rank}${9_999_999 - Number(major)}${9_999_999 - Number(minor ?? 0)}`;
  };
  return toSortKey(a) < toSortKey(b) ? -1 : 1;
}

function buildDocuments(): Map<string, object | string> {
  const apiVersions = [...API_VERSIONS, ...REVIEW_RESOURCES.keys(), METRICS_API_VERSION];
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
  const served = SERVED_RESOURCES.filter(({ view }) => view.apiVersion === groupVersion);
  const computed = new Map<string, readonly object[]>([
    ...REVIEW_RESOURCES,
    [METRICS_API_VERSION, METRICS_RESOURCES],
  ]);
  const resources = computed.get(groupVersion) ?? served.flatMap(describeResource);
  return { kind: "APIResourceList", apiVersion: "v1", groupVersion, resources };
}

function describeResource(resource: ServedResource): readonly object[] {
  const { kind, view, subresources, custom, isReadOnly } = resource;
  const { plural, namespaced } = getResourceInfo(kind);
  const shortName = SHORT_NAMES[kind];
  const main = {
    name: plural,
    singularName: custom?.names.singular ?? kind.toLowerCase(),
    namespaced,
    kind: view.kind,
    shortNames: custom?.names.shortNames,
    categories: custom?.names.categories,
    verbs: VERBS.filter((verb) => kind !== "Namespace" || verb !== "deletecollection"),
    ...(isReadOnly && { verbs: ["get", "list", "watch"] }),
    ...(shortName !== undefined && { shortNames: shortName.split(" ") }),
    ...(CATEGORY_ALL.includes(kind) && { categories: ["all"] }),
  };
  const children = subresources.map((name) => ({
    name: `${plural}/${name}`,
    singularName: "",
    namespaced,
    kind: view.kind,
    ...SUBRESOURCES[name],
  }));
  return [main, ...children];
}
