import { oneOf, stringSchema } from "../lib/util/schema.ts";
import { defineMethod, returns } from "./method.ts";
import { KUBELET_READ, LEADER_QUERY } from "./method-classes.ts";

/** The Pod object of a task. */
export interface NodePod {
  readonly taskId: string;
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

export type KubeletDecision = "allowed" | "forbidden" | "unauthenticated";

/** The subresource of a Node to which a path of its kubelet port belongs. */
export type KubeletSubresource = "metrics" | "stats" | "proxy";

export interface KubeletEndpoint {
  readonly address: string;
  readonly port: number;
  /** A short-lived bearer token that is valid only on this port. */
  readonly ticket: string;
}

/** The RPC methods behind a node's kubelet port. */
export const KUBELET_METHODS = {
  /** Reports whether the Kubernetes API is turned on. The index is 1 until then. */
  "Kubelet.Enabled": defineMethod(KUBELET_READ, {}, returns<boolean>()),
  /** Lists the pods of a node's tasks. */
  "Kubelet.Pods": defineMethod(
    KUBELET_READ,
    { nodeId: stringSchema },
    returns<readonly NodePod[]>(),
  ),
  /** Decides whether the bearer token of a request to a node's kubelet port may read there. */
  "Kubelet.Authorize": defineMethod(
    LEADER_QUERY,
    { nodeId: stringSchema, bearer: stringSchema, subresource: oneOf("metrics", "stats", "proxy") },
    returns<KubeletDecision>(),
  ),
  /** Returns the kubelet port of a node, or `undefined` if the node has none. */
  "Kubelet.Locate": defineMethod(
    LEADER_QUERY,
    { name: stringSchema },
    returns<KubeletEndpoint | undefined>(),
  ),
} as const;
