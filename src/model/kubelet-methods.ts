import { oneOf, stringSchema } from "../lib/util/schema.ts";
import { declareResponseType, defineLeaderQueryMethod, defineReadMethod } from "./method.ts";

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

/** The RPC methods behind a node's kubelet port. Older servers reject them with `not-found`. */
export const KUBELET_METHODS = {
  /** Reports whether the Kubernetes API is turned on. The index is 1 until then. */
  "Kubelet.Enabled": defineReadMethod({}, declareResponseType<boolean>()),
  /** Lists the pods of a node's tasks. */
  "Kubelet.Pods": defineReadMethod(
    { nodeId: stringSchema },
    declareResponseType<readonly NodePod[]>(),
  ),
  /** Decides whether the bearer token of a request to a node's kubelet port may read there. */
  "Kubelet.Authorize": defineLeaderQueryMethod(
    { nodeId: stringSchema, bearer: stringSchema, subresource: oneOf("metrics", "stats", "proxy") },
    declareResponseType<KubeletDecision>(),
  ),
  /** Returns the kubelet port of a node, or `undefined` if the node has none. */
  "Kubelet.Locate": defineLeaderQueryMethod(
    { name: stringSchema },
    declareResponseType<KubeletEndpoint | undefined>(),
  ),
} as const;
