import { getNestedField, getOwnEntry } from "../../../lib/util/objects.ts";
import {
  type BuiltInKind,
  type CustomResourceDefinition,
  getApiVersion,
  KIND_NAMES,
  type Kind,
} from "../../../model/kubernetes/index.ts";
import {
  getSchemaForKind,
  type UnstructuredObject,
} from "../../../model/kubernetes/schema/index.ts";
import { type CustomResource, describeVersion } from "./custom/resources.ts";
import type { PodStreamName, ServedResource, Subresource } from "./interfaces.ts";
import { AUTOSCALER_V1_VIEW, createPassThroughView, type ResourceView } from "./views.ts";

export const POD_STREAM_SUBRESOURCES: readonly PodStreamName[] = [
  "log",
  "exec",
  "attach",
  "portforward",
];
const SCALABLE_KINDS: readonly Kind[] = [
  "Deployment",
  "ReplicaSet",
  "ReplicationController",
  "StatefulSet",
];

const API_VERSION = "events.k8s.io/v1";
/** Maps the fields of a core event to their names in `events.k8s.io`. */
const NEW_NAMES = {
  involvedObject: "regarding",
  message: "note",
  reportingComponent: "reportingController",
  source: "deprecatedSource",
  count: "deprecatedCount",
  firstTimestamp: "deprecatedFirstTimestamp",
  lastTimestamp: "deprecatedLastTimestamp",
};
const CORE_NAMES = Object.fromEntries(
  Object.entries(NEW_NAMES).map(([core, name]) => [name, core]),
);

/**
 * Kinds of Kubernetes that never have objects here, but that controllers watch. cert-manager's CA
 * injector does not start without APIService, and kube-state-metrics lists the others.
 */
const EMPTY_RESOURCES: readonly CustomResource[] = [
  defineKind("apiregistration.k8s.io", "APIService"),
  defineKind("certificates.k8s.io", "CertificateSigningRequest", ["csr"]),
  defineKind("storage.k8s.io", "VolumeAttachment"),
];

/** Presents a stored core event as `events.k8s.io/v1`. */
const EVENT_VIEW: ResourceView = {
  apiVersion: API_VERSION,
  kind: "Event",
  type: getSchemaForKind(API_VERSION, "Event"),
  present(stored) {
    // This version requires a time in microseconds, which most core events lack.
    const time = stored["firstTimestamp"] ?? getNestedField(stored, "metadata.creationTimestamp");
    const eventTime = String(time).replace("Z", ".000000Z");
    return { eventTime, ...rename(stored, NEW_NAMES), apiVersion: API_VERSION };
  },
  store: (shown) => ({ ...rename(shown, CORE_NAMES), apiVersion: "v1" }),
};

export const SERVED_RESOURCES: readonly ServedResource[] = [
  ...KIND_NAMES.map(describeBuiltInKind),
  { ...describeBuiltInKind("HorizontalPodAutoscaler"), view: AUTOSCALER_V1_VIEW, subresources: [] },
  { ...describeBuiltInKind("Event"), view: EVENT_VIEW },
  ...EMPTY_RESOURCES,
];

/** Returns the URL path of a group version, such as `/api/v1` or `/apis/apps/v1`. */
export function getApiPath(apiVersion: string): string {
  return `/${apiVersion === "v1" ? "api" : "apis"}/${apiVersion}`;
}

function describeBuiltInKind(kind: BuiltInKind): ServedResource {
  const view = createPassThroughView(getApiVersion(kind), kind);
  return { kind, view, stored: view, subresources: listSubresources(kind, view) };
}

function listSubresources(kind: BuiltInKind, { type }: ResourceView): readonly Subresource[] {
  return [
    ...(type.fields.has("status") ? (["status"] as const) : []),
    ...(SCALABLE_KINDS.includes(kind) ? (["scale"] as const) : []),
    ...(kind === "Namespace" ? (["finalize"] as const) : []),
    ...(kind === "ServiceAccount" ? (["token"] as const) : []),
    ...(kind === "Pod" ? (["eviction", ...POD_STREAM_SUBRESOURCES] as const) : []),
  ];
}

function rename(object: UnstructuredObject, names: Record<string, string>): UnstructuredObject {
  return Object.fromEntries(
    Object.entries(object).map(([name, value]) => [getOwnEntry(names, name) ?? name, value]),
  );
}

function defineKind(group: string, kind: string, shortNames?: readonly string[]): CustomResource {
  const singular = kind.toLowerCase();
  const names = { kind, singular, plural: `${singular}s`, ...(shortNames && { shortNames }) };
  const openAPIV3Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  const version = { name: "v1", served: true, storage: true, schema: { openAPIV3Schema } };
  const definition: CustomResourceDefinition = {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${names.plural}.${group}`, uid: "", creationTimestamp: "" },
    spec: { group, names, scope: "Cluster", versions: [version], conversion: { strategy: "None" } },
  };
  return { ...describeVersion({ definition, names, version }), isReadOnly: true };
}
