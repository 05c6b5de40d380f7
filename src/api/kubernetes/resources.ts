import {
  type BuiltInKind,
  getApiVersion,
  KIND_NAMES,
  type Kind,
} from "../../model/kubernetes/index.ts";
import { getSchemaForKind } from "../../model/kubernetes/schema/index.ts";
import { EMPTY_RESOURCES } from "./custom/empty-kinds.ts";
import { EVENT_VIEW } from "./event-view.ts";
import type { PodStreamName, ServedResource, Subresource } from "./interfaces.ts";
import { AUTOSCALER_V1_VIEW, createPassThroughView } from "./views.ts";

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
  ...EMPTY_RESOURCES,
];

/** Returns the URL path of a group version, such as `/api/v1` or `/apis/apps/v1`. */
export function getApiPath(apiVersion: string): string {
  return `/${apiVersion === "v1" ? "api" : "apis"}/${apiVersion}`;
}

function describeBuiltInKind(kind: BuiltInKind): ServedResource {
  const view = createPassThroughView(getApiVersion(kind), kind);
  return { kind, view, stored: view, subresources: listSubresources(kind) };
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
