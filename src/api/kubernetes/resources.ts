import {
  type BuiltInKind,
  type CustomResourceDefinition,
  type DefinitionNames,
  type DefinitionVersion,
  getApiVersion,
  getDefinedKind,
  KIND_NAMES,
  type Kind,
} from "../../model/kubernetes/index.ts";
import {
  getCustomType,
  getSchemaForKind,
  type StructType,
} from "../../model/kubernetes/schema/index.ts";
import { EMPTY_DEFINITIONS } from "./custom/empty-kinds.ts";
import { EVENT_VIEW } from "./event-view.ts";
import type { PodStreamName } from "./interfaces.ts";
import { AUTOSCALER_V1_VIEW, createPassThroughView, type ResourceView } from "./views.ts";

/** A kind in one API version. */
export interface ServedResource {
  readonly kind: Kind;
  readonly view: ResourceView;
  /** The version and schema of the objects that `view` converts from and to. */
  readonly stored: { readonly apiVersion: string; readonly type: StructType };
  readonly subresources: readonly Subresource[];
  readonly isReadOnly?: boolean;
  /** Only a custom resource has these fields. */
  readonly custom?: CustomVersion;
  readonly scaleView?: ResourceView;
}

/** The part of a definition that describes one served version. */
export interface CustomVersion {
  readonly definition: CustomResourceDefinition;
  readonly names: DefinitionNames;
  readonly version: DefinitionVersion;
}

export type Subresource = "status" | "scale" | "eviction" | "token" | "finalize" | PodStreamName;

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

export const SERVED_RESOURCES: readonly ServedResource[] = [
  ...KIND_NAMES.map(describeBuiltInKind),
  { ...describeBuiltInKind("HorizontalPodAutoscaler"), view: AUTOSCALER_V1_VIEW, subresources: [] },
  { ...describeBuiltInKind("Event"), view: EVENT_VIEW },
  ...EMPTY_DEFINITIONS.flatMap(describeEmptyKind),
];

/** The API group versions of all stored resources. Each group's preferred version comes first. */
export const API_VERSIONS: readonly string[] = [
  ...new Set(SERVED_RESOURCES.map(({ view }) => view.apiVersion)),
];

/** Returns the URL path of a group version, such as `/api/v1` or `/apis/apps/v1`. */
export function getApiPath(apiVersion: string): string {
  return `/${apiVersion === "v1" ? "api" : "apis"}/${apiVersion}`;
}

function describeBuiltInKind(kind: BuiltInKind): ServedResource {
  const view = createPassThroughView(getApiVersion(kind), kind);
  return { kind, view, stored: view, subresources: listSubresources(kind) };
}

function describeEmptyKind(definition: CustomResourceDefinition): readonly ServedResource[] {
  const { group, names, versions } = definition.spec;
  return versions.map((version) => {
    const view: ResourceView = {
      apiVersion: `${group}/${version.name}`,
      kind: names.kind,
      type: getCustomType(version),
      present: (stored) => stored,
      store: (shown) => shown,
    };
    const kind = getDefinedKind(definition);
    const custom = { definition, names, version };
    return { kind, view, stored: view, subresources: [], isReadOnly: true, custom };
  });
}

function listSubresources(kind: BuiltInKind): readonly Subresource[] {
  const hasStatus = getSchemaForKind(getApiVersion(kind), kind).fields.has("status");
  return [
    ...(hasStatus ? (["status"] as const) : []),
    ...(SCALABLE_KINDS.includes(kind) ? (["scale"] as const) : []),
    ...(kind === "Namespace" ? (["finalize"] as const) : []),
    ...(kind === "ServiceAccount" ? (["token"] as const) : []),
    ...(kind === "Pod" ? (["eviction", ...POD_STREAM_SUBRESOURCES] as const) : []),
  ];
}
