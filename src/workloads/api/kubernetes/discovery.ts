import type { Context } from "koa";
import type { TreeView } from "../../../lib/util/collections/cow-tree.ts";
import type { ResourceRow } from "../../../model/index.ts";
import {
  getResourceInfo,
  type Kind,
  KUBERNETES_VERSION,
  splitApiVersion,
} from "../../../model/kubernetes/index.ts";
import { REVIEW_RESOURCES } from "./access-review.ts";
import { findAggregatedDocument } from "./aggregated-discovery.ts";
import { listCustomResources } from "./custom/resources.ts";
import type { ServedResource, Subresource } from "./interfaces.ts";
import { METRICS_API_VERSION, METRICS_RESOURCES } from "./metrics.ts";
import { getApiPath, SERVED_RESOURCES } from "./resources.ts";

type VersionEntries = readonly [groupVersion: string, resources: readonly object[]];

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

const DISCOVERY_PATH = /^\/(?:api(?:\/v1)?|apis(?:\/[^/]+){0,2})$/;

/** Returns the response for a discovery or version path. */
export function findDiscoveryDocument(
  http: Context,
  rows: TreeView<ResourceRow>,
): object | undefined {
  const path = http.path.replace(/\/$/, "");
  if (path === "/version") return describeVersion();
  if (!DISCOVERY_PATH.test(path)) return undefined;
  const custom = listCustomResources(rows).toSorted((a, b) =>
    compareApiVersions(a.view.apiVersion, b.view.apiVersion),
  );
  const documents = buildDocuments([
    ...SERVED_RESOURCES.map(describeResource),
    ...REVIEW_RESOURCES,
    [METRICS_API_VERSION, METRICS_RESOURCES],
    ...custom.map(describeResource),
  ]);
  return findAggregatedDocument(http, path, documents) ?? documents.get(path);
}

function describeVersion(): object {
  const [major, minor] = KUBERNETES_VERSION.slice(1).split(".");
  // Generated clients require the fields that describe a Go build.
  const build = { gitCommit: "", gitTreeState: "", buildDate: "", goVersion: "", compiler: "" };
  return { major, minor, gitVersion: KUBERNETES_VERSION, ...build, platform: "" };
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
  return Number(toSortKey(a) > toSortKey(b)) - Number(toSortKey(a) < toSortKey(b));
}

/** Returns the documents by path. The first version of each group is its preferred one. */
function buildDocuments(entries: readonly VersionEntries[]): ReadonlyMap<string, object> {
  const lists = new Map<string, readonly object[]>();
  for (const [version, list] of entries)
    lists.set(version, [...(lists.get(version) ?? []), ...list]);
  const documents = new Map<string, object>();
  const groups = new Map<string, { name: string; versions: object[]; preferredVersion: unknown }>();
  for (const [groupVersion, resources] of lists) {
    const list = { kind: "APIResourceList", apiVersion: "v1", groupVersion, resources };
    documents.set(getApiPath(groupVersion), list);
    const { group: name, version } = splitApiVersion(groupVersion);
    if (name === "") continue;
    const versions = [...(groups.get(name)?.versions ?? []), { groupVersion, version }];
    groups.set(name, { name, versions, preferredVersion: versions[0] });
    documents.set(`/apis/${name}`, { kind: "APIGroup", apiVersion: "v1", ...groups.get(name) });
  }
  return documents
    .set("/api", { kind: "APIVersions", versions: ["v1"], serverAddressByClientCIDRs: [] })
    .set("/apis", { kind: "APIGroupList", apiVersion: "v1", groups: [...groups.values()] });
}

function describeResource(resource: ServedResource): VersionEntries {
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
  return [view.apiVersion, [main, ...children]];
}
