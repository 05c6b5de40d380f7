import {
  buildControlMethodTable,
  type EngineRequest,
  type EngineResponse,
  type WorkloadMethodName,
} from "../../../model/workload/index.ts";
import {
  type AuthorizationContext,
  type MethodAclChecks,
  OPEN,
  operatorRead,
  operatorWrite,
  requirePermission,
} from "../../access/authorization.ts";
import { APPLICATION_ACL_CHECKS } from "./applications.ts";
import { filterObjectSummaries } from "./object-summaries.ts";
import { canRunHostAccessPods, RESOURCE_ACL_CHECKS } from "./resources.ts";
import { filterServiceLocks } from "./service-locks.ts";
import { checkStreamAccess } from "./streams.ts";
import { canDiscoverWorkloads, isDiscoveryRequest } from "./task-socket.ts";
import { USAGE_ACL_CHECKS } from "./usage.ts";
import {
  BACKUP_ACL_CHECKS,
  checkTransferAccess,
  checkTransferCancel,
  checkTransferStart,
  checkWorkloadListAccess,
  filterVolumeList,
} from "./volumes.ts";

const workloadDiscovery = {
  authorize: (requester: AuthorizationContext) =>
    requirePermission(canDiscoverWorkloads(requester)),
};

/** The rows of `METHOD_ACL_CHECKS` that serve only workloads. */
export const WORKLOAD_ACL_CHECKS: { readonly [M in WorkloadMethodName]: MethodAclChecks<M> } = {
  ...RESOURCE_ACL_CHECKS,
  ...USAGE_ACL_CHECKS,
  // The orchestrator performs an additional check: it applies the `host` ACL rule to the objects
  // that it is about to write.
  ...buildControlMethodTable(() => operatorWrite),
  ...BACKUP_ACL_CHECKS,
  "Backup.Begin": { authorize: checkKnownNode },
  "Backup.Renew": { authorize: checkKnownNode },
  "Backup.Finish": { authorize: checkKnownNode },
  "Backup.BeginRecovery": { authorize: checkKnownNode },
  "Backup.FinishRecovery": { authorize: checkKnownNode },
  "Workload.List": operatorRead,
  ...APPLICATION_ACL_CHECKS,
  "Service.Describe": { ...operatorRead, filter: filterServiceLocks },
  "Service.CountReplicas": operatorRead,
  "Workload.Explain": operatorRead,
  "Workload.ExplainPort": operatorRead,
  "Cluster.Inventory": operatorRead,
  "Project.List": operatorRead,
  "Volume.List": { authorize: checkWorkloadListAccess, filter: filterVolumeList },
  "Workload.Summarize": { authorize: checkWorkloadListAccess, filter: filterObjectSummaries },
  "Network.Describe": workloadDiscovery,
  "Network.List": workloadDiscovery,
  "Swarm.Request": {
    authorize: (requester, { request }) =>
      requirePermission(
        isDiscoveryRequest(request)
          ? canDiscoverWorkloads(requester)
          : requester.authorizer.allowsGlobal("operator", isSwarmRead(request) ? "read" : "write"),
      ),
    filter: redactJoinTokens,
  },
  "Swarm.Report": { authorize: (requester, { report }) => checkSwarmNode(requester, report) },
  "Swarm.Admit": OPEN, // authenticated by the join token
  "Swarm.JoinVersion": { authorize: checkSwarmNode },
  "Swarm.GossipKeys": { authorize: checkKnownNode },
  "Swarm.Authorities": OPEN, // the CA certificates are already public through the TLS handshake
  "Swarm.Active": OPEN,
  "Swarm.Restricted": OPEN,
  "Swarm.RenewToken": { authorize: checkTokenRenewal },
  "Swarm.Assignments": { authorize: checkSwarmNode, outlivesToken: true },
  "Swarm.Networks": { authorize: checkSwarmNode },
  "Swarm.Attach": { authorize: checkKnownNode },
  "Swarm.NameAttached": { authorize: checkKnownNode },
  "Swarm.Detach": { authorize: checkKnownNode },
  "Swarm.TellLogs": { authorize: checkKnownNode },
  "Swarm.TakeLogs": { ...operatorRead, waits: true },
  "Stream.Open": { authorize: checkStreamAccess },
  "Stream.Accept": { authorize: checkKnownNode },
  // The stream's secret key authorizes these calls. The relay checks the token that opened it.
  "Stream.Send": OPEN,
  "Stream.Receive": OPEN,
  "Stream.KeepAlive": OPEN,
  "Stream.Close": OPEN,
  "Transfer.Start": { authorize: checkTransferStart },
  "Transfer.Get": { authorize: checkTransferAccess },
  "Transfer.Cancel": { authorize: checkTransferCancel },
  "Transfer.Sync": { authorize: checkKnownNode },
  "Delivery.Request": { authorize: checkKnownNode },
  "Delivery.Authorize": {
    authorize: ({ authorizer }) => requirePermission(canRunHostAccessPods(authorizer)),
  },
  "Delivery.Offer": { authorize: checkKnownNode },
  "Delivery.Keep": { authorize: checkKnownNode },
  "Swarm.Traffic": { authorize: checkKnownNode },
  "Swarm.StaleNodes": { authorize: checkKnownNode },
  "Swarm.Policies": { authorize: checkSwarmNode },
  "Kubelet.Enabled": OPEN,
  "Kubelet.Pods": { authorize: checkKnownNode },
  "Kubelet.Authorize": { authorize: checkKnownNode },
  "Kubelet.Locate": operatorRead,
  "Kubernetes.TaskTokens": { authorize: checkKnownNode },
  "Swarm.Retire": { authorize: checkTaskOwner },
  "Swarm.Services": operatorRead,
  "Swarm.Tasks": operatorRead,
  "Swarm.Nodes": operatorRead,
};

/** Lets an agent renew the token issued to its own node. Other callers need ACL write access. */
function checkTokenRenewal(
  { authorizer, state }: AuthorizationContext,
  { nodeId }: { readonly nodeId: string },
): void {
  const token = state.acl.get("aclTokens", authorizer.accessorId).value;
  requirePermission(token?.swarmNode === nodeId || authorizer.allowsGlobal("acl", "write"));
}

/**
 * Returns true if the request needs only read access. Reading the unlock key requires write access.
 */
function isSwarmRead({ method, path }: EngineRequest): boolean {
  return (method === "GET" || method === "HEAD") && path !== "/swarm/unlockkey";
}

/**
 * Checks that the caller has access to the node that runs the task. The node ID in the request is
 * used only if the task is unknown.
 */
function checkTaskOwner(
  requester: AuthorizationContext,
  { nodeId, taskId }: { readonly nodeId: string; readonly taskId: string },
): void {
  checkKnownNode(requester, {
    nodeId: requester.state.workloads.view().tasks.get(taskId)?.nodeId ?? nodeId,
  });
}

/**
 * Requires write access to the node, or `operator:write` if the node is unknown. This prevents a
 * fake node ID from bypassing authorization in methods that do not verify that the node exists.
 */
function checkKnownNode(
  { authorizer, state }: AuthorizationContext,
  { nodeId }: { readonly nodeId: string },
): void {
  const name = state.workloads.view().nodes.get(nodeId)?.agentName;
  requirePermission(
    name === undefined
      ? authorizer.allowsGlobal("operator", "write")
      : authorizer.allows("node", name, "write"),
  );
}

/**
 * Requires access to the agent's own node. Allows unknown node IDs, so that a removed node can find
 * out that it was removed.
 */
function checkSwarmNode(
  { authorizer, state }: AuthorizationContext,
  { nodeId }: { readonly nodeId: string },
): void {
  const name = state.workloads.view().nodes.get(nodeId)?.agentName;
  if (name !== undefined) requirePermission(authorizer.allows("node", name, "write"));
}

/**
 * Hides join tokens from callers without `operator:write`. The manager token also requires
 * `host:write`, because a manager can run any program on any node.
 */
function redactJoinTokens(
  { authorizer }: AuthorizationContext,
  response: EngineResponse,
): EngineResponse {
  const { body } = response;
  if (typeof body !== "object" || body === null || !("JoinTokens" in body)) return response;
  const isOperator = authorizer.allowsGlobal("operator", "write");
  if (isOperator && authorizer.allowsGlobal("host", "write")) return response;
  const { Worker } = body.JoinTokens as { readonly Worker: string };
  return {
    ...response,
    body: {
      ...body,
      JoinTokens: { Worker: isOperator ? Worker : "<hidden>", Manager: "<hidden>" },
    },
  };
}
