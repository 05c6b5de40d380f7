import {
  type EngineRequest,
  forEachControlMethod,
  type MethodName,
  type MethodRequest,
  REMOTE_EXEC_EVENT,
  USER_EVENT_PREFIX,
} from "../../../model/index.ts";

/**
 * The authorization rule that a server applies when a worker calls an RPC method. ACLs also apply.
 */
export type PeerRule =
  /** Any worker may call the method, because applications on every node use it. */
  | { readonly kind: "open" }
  /**
   * In a restricted swarm, the call is allowed only if the default ACL policy is deny, which
   * ensures that the request's token is checked.
   */
  | { readonly kind: "admin" }
  /** A restricted swarm always rejects the call, because the method checks no token. */
  | { readonly kind: "managers" }
  /** The request must refer to the calling worker's own agent ID. */
  | { readonly kind: "agent"; readonly agentId: string }
  /** The request must refer to the calling worker's own node, or to a task on that node. */
  | {
      readonly kind: "node";
      readonly nodeId: string;
      readonly taskId?: string;
      readonly allowsUnknown: boolean;
    };

const open = (): PeerRule => ({ kind: "open" });
export const adminPeerRule = (): PeerRule => ({ kind: "admin" });
const adminForWorkloads = (request: { readonly workloads?: boolean | undefined }): PeerRule =>
  request.workloads === true ? adminPeerRule() : open();
const managers = (): PeerRule => ({ kind: "managers" });
const ownNode = ({ nodeId }: { readonly nodeId: string }): PeerRule => ({
  kind: "node",
  nodeId,
  allowsUnknown: false,
});
/**
 * Like `ownNode`, but also allows an unknown node ID. Methods with this rule return an empty result
 * for an unknown node, which is how a node learns that it was removed.
 */
const ownOrUnknownNode = ({ nodeId }: { readonly nodeId: string }): PeerRule => ({
  kind: "node",
  nodeId,
  allowsUnknown: true,
});

/** The rule for every method. A method without an entry does not compile. */
export const PEER_RULES: { readonly [M in MethodName]: (request: MethodRequest<M>) => PeerRule } = {
  "KV.Apply": open,
  "KV.Get": open,
  "KV.List": open,
  "KV.Keys": open,
  "Session.Create": open,
  "Session.Destroy": open,
  "Session.Renew": open,
  "Session.Get": open,
  "Session.List": open,
  "Session.Node": open,
  "Txn.Apply": open,
  "Txn.Read": open,
  "Catalog.Register": open,
  "Catalog.Deregister": open,
  "Catalog.Datacenters": open,
  "Catalog.Nodes": open,
  "Catalog.Services": open,
  "Catalog.ServiceNodes": open,
  "Catalog.NodeServices": open,
  "Health.Node": open,
  "Health.Checks": open,
  "Health.State": open,
  "Health.ServiceNodes": open,
  "Health.Instances": open,
  "Internal.Nodes": open,
  "Internal.Node": open,
  "Internal.Services": open,
  "Operator.Usage": open,
  "Coordinate.Update": open,
  "Coordinate.ListNodes": open,
  "Coordinate.Node": open,
  "Coordinate.Datacenters": open,
  "Query.Create": open,
  "Query.Update": open,
  "Query.Delete": open,
  "Query.Get": open,
  "Query.List": open,
  "Query.Resolve": open,
  "Query.Instances": open,
  "Query.Execute": open,
  "ConfigEntry.Read": open,
  "ConfigEntry.Apply": open,
  "ConfigEntry.Delete": open,
  "Journal.Read": adminForWorkloads,
  "Internal.Overview": adminForWorkloads,
  "Event.Fire": ({ name }) =>
    name.startsWith(USER_EVENT_PREFIX) && name !== USER_EVENT_PREFIX + REMOTE_EXEC_EVENT
      ? open()
      : adminPeerRule(),

  "Acl.Self": open,
  "Acl.Resolve": open,
  "Acl.Replication": open,
  "Acl.Login": open,
  "Acl.Logout": open,
  "Acl.Read": adminPeerRule,
  "Acl.Write": adminPeerRule,
  "Acl.Delete": adminPeerRule,
  "Acl.Bootstrap": managers,
  "Acl.Introduce": managers,

  "Swarm.Authorities": open,
  "Swarm.Restricted": open,
  "Swarm.Request": ({ request }) => (readsNetworks(request) ? open() : adminPeerRule()),
  ...forEachControlMethod(() => adminPeerRule),
  "Workload.List": adminPeerRule,
  "Swarm.Services": adminPeerRule,
  "Swarm.Tasks": adminPeerRule,
  "Swarm.Nodes": adminPeerRule,
  "Swarm.TakeLogs": adminPeerRule,
  // A worker may request admission only for itself. Requests with a join token must come from a
  // manager's join listener.
  "Swarm.Admit": ({ admission: { secret, managerAddress, agentId } }) =>
    secret === "" && managerAddress === "" ? { kind: "agent", agentId } : managers(),
  "Swarm.Report": ({ report }) => ownOrUnknownNode(report),
  "Swarm.Assignments": ownOrUnknownNode,
  "Swarm.JoinVersion": ownOrUnknownNode,
  "Swarm.Networks": ownNode,
  "Swarm.RenewToken": ownNode,
  "Swarm.TellLogs": ownNode,
  "Swarm.Traffic": ownNode,
  "Swarm.Attach": ownNode,
  "Swarm.NameAttached": ownNode,
  "Swarm.Detach": ownNode,
  "Swarm.Retire": ({ nodeId, taskId }) => ({ kind: "node", nodeId, taskId, allowsUnknown: false }),

  "Stream.Open": adminPeerRule,
  "Stream.Accept": ownNode,
  // These calls need no peer rule, because they are authorized by the key that identifies the
  // caller's end of the stream.
  "Stream.Send": open,
  "Stream.Receive": open,
  "Stream.KeepAlive": open,
  "Stream.Close": open,

  "Usage.Report": ({ agentId }) => ({ kind: "agent", agentId }),
  "Usage.Backfill": ({ agentId }) => ({ kind: "agent", agentId }),
  "Usage.Nodes": open,
  "Usage.NodeHistory": open,
  "Usage.Services": adminPeerRule,
  "Usage.Tasks": adminPeerRule,
  "Usage.ServiceHistory": adminPeerRule,

  "Kubernetes.Enable": adminPeerRule,
  "Kubernetes.Allowed": adminPeerRule,
  "Kubernetes.List": adminPeerRule,
  "Kubernetes.Changes": adminPeerRule,
  "Kubernetes.Write": adminPeerRule,
  "Kubernetes.Delete": adminPeerRule,

  "Status.Leader": open,
  "Status.LogVersion": open,
  "Status.Peers": open,
  "Status.Server": open,
  "Status.Pledge": managers,

  "Operator.RaftServers": open,
  "Operator.RaftConfiguration": open,
  "Operator.AutopilotGetConfig": open,
  "Operator.AutopilotHealth": open,
  "Operator.RaftTrace": adminPeerRule,
  "Operator.Keyring": adminPeerRule,
  "Operator.RaftRemovePeer": adminPeerRule,
  "Operator.RaftAddPeer": adminPeerRule,
  "Operator.RaftTransferLeader": adminPeerRule,
  "Operator.AutopilotSetConfig": adminPeerRule,
};

/**
 * Reports whether the request reads swarm networks, which a worker's Engine API does to list them
 * and to attach containers.
 */
function readsNetworks({ method, path }: EngineRequest): boolean {
  return method === "GET" && /^\/networks(\/[^/]+)?$/.test(path);
}
