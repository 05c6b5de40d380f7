import { createHmac } from "node:crypto";
import { isSameSecret } from "../../../lib/platform/index.ts";
import { getOwnEntry } from "../../../lib/util/objects.ts";
import {
  ANONYMOUS_SECRET,
  getResource,
  type KubeletDecision,
  type KubeletEndpoint,
  type MethodRequest,
  type NodePod,
} from "../../../model/index.ts";
import { TASK_ID_ANNOTATION } from "../../../model/kubernetes/index.ts";
import { getInstanceName, getNodeLabels } from "../../../model/workload/index.ts";
import type { ServerContext } from "../../context.ts";
import type { IndexedResult, StateStore, WatchSet } from "../../state/index.ts";

/** Long enough for the API server to connect to a node, and for that node to ask the leader. */
const TICKET_LIFETIME_MS = 60_000;
const TICKET = /^kubelet\.(\d+)\./;

export function readKubernetesEnabled(state: StateStore, watch?: WatchSet): IndexedResult<boolean> {
  const value = state.workloads.cluster(watch).value?.kubernetes !== undefined;
  return { index: value ? 2 : 1, value };
}

export function readNodePods(state: StateStore, nodeId: string): IndexedResult<readonly NodePod[]> {
  const value = state.workloads
    .view()
    .tasksOfNode(nodeId)
    .flatMap((task) => {
      const namespace = task.spec.Namespace ?? "";
      const name = getInstanceName(task) ?? "";
      const pod = getResource(state.resources.rows, "Pod", namespace, name)?.object;
      if (pod === undefined) return [];
      const isOfTask = getOwnEntry(pod.metadata.annotations, TASK_ID_ANNOTATION) === task.id;
      return isOfTask ? { taskId: task.id, namespace, name, uid: pod.metadata.uid } : [];
    });
  return { index: Math.max(1, state.lastIndex), value };
}

/**
 * Finds a node's kubelet port for the API server's proxy. The proxy sends a ticket in place of its
 * caller's token, because it cannot verify the port's self-signed certificate.
 */
export function locateKubelet(
  { state, platform }: ServerContext,
  { name }: MethodRequest<"Kubelet.Locate">,
): KubeletEndpoint | undefined {
  const secret = state.workloads.cluster().value?.kubernetes?.token;
  const object = getResource(state.resources.rows, "Node", "", name)?.object;
  // The address comes from the node's row, because API clients can edit the status of the object.
  const node = state.workloads.view().nodes.get(object?.status?.nodeInfo?.["machineID"] ?? "");
  const port = node?.description?.KubeletPort;
  if (secret === undefined || node === undefined || port === undefined) return undefined;
  const ticket = signTicket(secret, node.id, platform.clock.wall() + TICKET_LIFETIME_MS);
  return { address: node.status.address, port, ticket };
}

export async function authorizeKubeletRequest(
  { state, platform, access }: ServerContext,
  { nodeId, bearer, subresource }: MethodRequest<"Kubelet.Authorize">,
): Promise<KubeletDecision> {
  const secret = state.workloads.cluster().value?.kubernetes?.token;
  if (secret === undefined || bearer === "" || bearer === ANONYMOUS_SECRET)
    return "unauthenticated";
  const expiresAt = Number(TICKET.exec(bearer)?.[1]);
  if (
    expiresAt > platform.clock.wall() &&
    isSameSecret(bearer, signTicket(secret, nodeId, expiresAt))
  )
    return "allowed";
  const authority = await access.loadKubernetes();
  const caller = authority.authenticate(bearer);
  if (caller === undefined) return "unauthenticated";
  const node = state.workloads.view().nodes.get(nodeId);
  const name = (node && getNodeLabels(node)["kubernetes.io/hostname"]) ?? "";
  const request = { verb: "get", group: "", resource: "nodes", namespace: "", name };
  const { isAllowed } = authority.authorize(caller, { ...request, subresource });
  return isAllowed ? "allowed" : "forbidden";
}

function signTicket(secret: string, nodeId: string, expiresAt: number): string {
  const text = `kubelet.${Math.floor(expiresAt)}.${nodeId}`;
  return `${text}.${createHmac("sha256", secret).update(text).digest("base64url")}`;
}
