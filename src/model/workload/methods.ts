import {
  booleanSchema,
  bytesSchema,
  dictionary,
  finiteNumberSchema,
  list,
  oneOf,
  optional,
  record,
  type Schema,
  stringSchema,
  unknownSchema,
  validateListedFields,
} from "../../lib/util/schema.ts";
import { KUBELET_METHODS } from "../kubelet-methods.ts";
import { defineMethod, type MethodFlow, returns, writeOptionsSchema } from "../method.ts";
import {
  CONTROL,
  LEADER_QUERY,
  LOCAL_READ,
  NODE_CALL,
  RELAY,
  REPORT,
  SWARM_LIST,
  SWARM_READ,
} from "../method-classes.ts";
import type { GossipKeys } from "../operator.ts";
import { BODY_PAGES, NAMESPACE_PAGES } from "../page-formats.ts";
import { RESOURCE_METHODS } from "../resource-methods.ts";
import { trafficSignalsSchema } from "../signal-schemas.ts";
import { USAGE_METHODS } from "../usage/methods.ts";
import type { NamespaceContents } from "./apply.ts";
import type {
  EngineRequest,
  EngineResponse,
  NodeAclCredentials,
  NodeAdmissionRequest,
  NodeAdmissionResult,
  NodeAssignments,
  NodeNetworks,
  NodeReport,
  NodeReportResult,
} from "./calls.ts";
import { CONTROL_METHODS } from "./control-methods.ts";
import { DELIVERY_METHODS } from "./deliveries.ts";
import type { TaskLogChunk } from "./logs.ts";
import type { PolicyUpdate } from "./network/network-policy.ts";
import type { RoutingTableUpdate } from "./network/traffic.ts";
import { QUERY_METHODS } from "./queries.ts";
import type { MissingCapabilities, NetworkRow, NodeRow, ServiceRow, TaskRow } from "./rows.ts";
import { volumeInventorySchema } from "./schemas/objects.ts";
import type { StaleNodesResponse } from "./stale-nodes.ts";
import { STREAM_METHODS } from "./streams.ts";
import { TRANSFER_METHODS } from "./volume-transfers.ts";

const engineRequest = record<EngineRequest>({
  method: stringSchema,
  path: stringSchema,
  query: stringSchema,
  version: stringSchema,
  body: unknownSchema,
  node: stringSchema,
  registryAuth: stringSchema,
  acceptsBytes: optional(booleanSchema),
});
const missingCapabilities = dictionary(
  validateListedFields({ reason: stringSchema, except: optional(list(stringSchema)) }),
) as Schema<MissingCapabilities>;
const nodeReport = record<NodeReport>({
  nodeId: stringSchema,
  description: optional(
    validateListedFields({
      Hostname: stringSchema,
      DiskPressure: optional(stringSchema),
      MissingCapabilities: optional(missingCapabilities),
    }),
  ),
  tunnelKey: optional(stringSchema),
  issuer: optional(stringSchema),
  leaving: optional(booleanSchema),
  stopping: optional(booleanSchema),
  images: optional(list(stringSchema)),
  unhealthyTask: optional(stringSchema),
  removedVolumes: optional(list(stringSchema)),
  fullVolumes: optional(list(stringSchema)),
  removalFailures: optional(
    record({ count: finiteNumberSchema, name: stringSchema, text: stringSchema }),
  ),
  inventory: optional(volumeInventorySchema),
  volumeRequest: optional(
    record({
      action: oneOf("create", "use"),
      taskId: stringSchema,
      localName: stringSchema,
      imagePath: optional(stringSchema),
    }),
  ),
  volumeData: optional(
    record({ volumeId: stringSchema, acceptedId: stringSchema, dataId: stringSchema }),
  ),
  volumeDirectory: optional(record({ volumeId: stringSchema, directoryId: stringSchema })),
  volumeSizes: optional(list(record({ localName: stringSchema, bytes: finiteNumberSchema }))),
  // The schema accepts any string as the task state, because the handler validates it.
  statuses: list(
    record({
      taskId: stringSchema,
      status: validateListedFields({ state: stringSchema as Schema<never> }),
    }),
  ),
});
const admission = record<NodeAdmissionRequest>({
  secret: stringSchema,
  agentName: stringSchema,
  agentId: stringSchema,
  address: stringSchema,
  managerAddress: stringSchema,
  availability: oneOf("active", "pause", "drain"),
});
const logChunk = record<TaskLogChunk>({
  taskId: stringSchema,
  lines: list(
    record({
      stream: oneOf("stdout", "stderr"),
      at: finiteNumberSchema,
      text: bytesSchema,
      isPartial: optional(booleanSchema),
    }),
  ),
  isLast: booleanSchema,
  fault: stringSchema,
});

const ENGINE_LIST_PATH = /^\/(configs|networks|nodes|secrets|services|swarm\/rebalance|tasks)$/;

function getEngineRequestFlow({ request }: { readonly request: EngineRequest }): MethodFlow {
  return request.method === "GET" && ENGINE_LIST_PATH.test(request.path) ? "computed" : "exempt";
}

/** The rows of `RPC_METHODS` that serve only workloads. */
export const WORKLOAD_METHODS = {
  ...RESOURCE_METHODS,
  ...KUBELET_METHODS,
  ...STREAM_METHODS,
  ...TRANSFER_METHODS,
  ...DELIVERY_METHODS,
  ...USAGE_METHODS,
  ...CONTROL_METHODS,
  ...QUERY_METHODS,
  /** Succeeds if the caller may read the whole backup repository, which the agent then opens. */
  "Backup.Authorize": defineMethod(LEADER_QUERY, {}, returns<void>()),
  "Network.List": defineMethod(
    { ...SWARM_LIST, readFloor: "networks" },
    {},
    returns<readonly Omit<NetworkRow, "containers">[]>(),
  ),
  "Workload.List": defineMethod(
    { ...SWARM_LIST, readFloor: "namespaces", pages: NAMESPACE_PAGES },
    { namespace: stringSchema },
    returns<NamespaceContents>(),
  ),

  /**
   * Handles a cluster-level read of the Docker Engine API, which an agent passes on. If the API
   * request fails, the error is returned in the response.
   */
  "Swarm.Request": defineMethod(
    {
      ...CONTROL,
      hasReceipt: false,
      isDrained: false,
      flow: getEngineRequestFlow,
      pages: BODY_PAGES,
    },
    { request: engineRequest },
    returns<EngineResponse>(),
  ),
  /**
   * Reports the status of a node and its tasks. `known` is false if the node is not, or is no
   * longer, part of this cluster.
   */
  "Swarm.Report": defineMethod(NODE_CALL, { report: nodeReport }, returns<NodeReportResult>()),
  /**
   * Admits a node that presents a join token secret. Rejects with code `permission-denied` if the
   * secret is invalid.
   */
  "Swarm.Admit": defineMethod(
    { ...NODE_CALL, activation: "node" },
    { admission },
    returns<NodeAdmissionResult>(),
  ),
  /**
   * Returns the version of the join token for the node's role. The node must renew its ACL token
   * when this version changes.
   */
  "Swarm.JoinVersion": defineMethod(SWARM_READ, { nodeId: stringSchema }, returns<string>()),
  /**
   * Returns the gossip keys to a node that has missed their rotation. A manager refuses unless it
   * gossips with a majority of the voters, because it may have missed the rotation too.
   */
  "Swarm.GossipKeys": defineMethod(
    { ...LOCAL_READ, catchUp: "always" },
    { nodeId: stringSchema, options: writeOptionsSchema },
    returns<GossipKeys>(),
  ),
  /** Returns the CA certificates that agents trust, with the signing CA first. */
  "Swarm.Authorities": defineMethod(SWARM_READ, {}, returns<readonly string[]>()),
  /** Returns whether the cluster uses the orchestrator, so that agents must register as nodes. */
  "Swarm.Active": defineMethod(SWARM_READ, {}, returns<boolean>()),
  /** Returns whether cluster administration is restricted. */
  "Swarm.Restricted": defineMethod(SWARM_READ, {}, returns<boolean>()),
  /**
   * Issues a new ACL token for a node's agent. The caller's token remains valid until it is revoked
   * with `Acl.Logout`.
   */
  "Swarm.RenewToken": defineMethod(REPORT, { nodeId: stringSchema }, returns<NodeAclCredentials>()),
  /**
   * Sends task logs to a log streaming session. The call blocks when necessary to apply
   * backpressure. `isWanted` is false once the client has disconnected.
   */
  "Swarm.TellLogs": defineMethod(
    RELAY,
    { nodeId: stringSchema, session: stringSchema, pieces: list(logChunk) },
    returns<{ readonly isWanted: boolean }>(),
  ),
  /**
   * Returns the task logs that nodes have sent to a log streaming session. If there are no logs
   * yet, waits up to `waitMs`. The caller sets `begin` to create the session.
   */
  "Swarm.TakeLogs": defineMethod(
    RELAY,
    { session: stringSchema, begin: booleanSchema, waitMs: finiteNumberSchema },
    returns<readonly TaskLogChunk[]>(),
  ),
  /**
   * Long-polls for routing table updates. Returns when the table's version differs from `seen`
   * (empty on the first call), or after `waitMs`. `busy` lists the draining tasks to which this
   * node still has open connections. `closed` lists the published ports, such as `8080/tcp`, that
   * are not open on this node, each with a reason. The response may contain only the changed
   * tasks of a service.
   */
  "Swarm.Traffic": defineMethod(
    RELAY,
    {
      nodeId: stringSchema,
      seen: stringSchema,
      busy: list(stringSchema),
      closed: optional(dictionary(stringSchema)),
      signals: optional(trafficSignalsSchema),
      nodesDigest: optional(stringSchema),
      waitMs: finiteNumberSchema,
    },
    returns<RoutingTableUpdate>(),
  ),
  /** Long-polls for changes to the network policies and to the pods that they can select. */
  "Swarm.Policies": defineMethod(
    NODE_CALL,
    {
      nodeId: stringSchema,
      since: stringSchema,
      waitMs: finiteNumberSchema,
      isolated: optional(list(stringSchema)),
    },
    returns<PolicyUpdate>(),
  ),
  /** Lists the nodes whose routes or policies may still name a task that is gone. */
  "Swarm.StaleNodes": defineMethod(
    NODE_CALL,
    { nodeId: stringSchema, awaited: list(stringSchema) },
    returns<StaleNodesResponse>(),
  ),
  /**
   * Drains all traffic from a task on this node. Returns false if some node may still send traffic
   * to it after `waitMs`.
   */
  "Swarm.Retire": defineMethod(
    RELAY,
    { nodeId: stringSchema, taskId: stringSchema, waitMs: finiteNumberSchema },
    returns<boolean>(),
  ),
  /**
   * Returns the tasks assigned to a node. A node that already has the assignments as of `minIndex`
   * sets `changesOnly`. To request a delta, the node also lists the IDs of its cached secrets,
   * configs and networks in `held`.
   */
  "Swarm.Assignments": defineMethod(
    SWARM_READ,
    {
      nodeId: stringSchema,
      changesOnly: optional(booleanSchema),
      held: optional(list(stringSchema)),
    },
    returns<NodeAssignments>(),
  ),
  /** Returns the networks of a node's tasks, with all endpoints that are reachable on them. */
  "Swarm.Networks": defineMethod(SWARM_READ, { nodeId: stringSchema }, returns<NodeNetworks>()),
  /**
   * Allocates an address on a network for a standalone container. `address` optionally requests a
   * specific one. Rejects with code `bad-request` and the reason on failure.
   */
  "Swarm.Attach": defineMethod(
    NODE_CALL,
    {
      nodeId: stringSchema,
      networkId: stringSchema,
      address: stringSchema,
      /** Requests an address for the node itself, even on a network that is not attachable. */
      isNode: optional(booleanSchema),
    },
    returns<{ readonly address: string }>(),
  ),
  /** Sets the names under which an attached container can be discovered. */
  "Swarm.NameAttached": defineMethod(
    NODE_CALL,
    {
      nodeId: stringSchema,
      networkId: stringSchema,
      address: stringSchema,
      names: list(stringSchema),
    },
    returns<void>(),
  ),
  /** Releases the address of an attached container. */
  "Swarm.Detach": defineMethod(
    NODE_CALL,
    { nodeId: stringSchema, networkId: stringSchema, address: stringSchema },
    returns<void>(),
  ),
  "Swarm.Services": defineMethod(
    SWARM_LIST,
    { indexOnly: optional(booleanSchema) },
    returns<readonly ServiceRow[]>(),
  ),
  "Swarm.Tasks": defineMethod(
    SWARM_LIST,
    { indexOnly: optional(booleanSchema) },
    returns<readonly TaskRow[]>(),
  ),
  "Swarm.Nodes": defineMethod(
    SWARM_LIST,
    { indexOnly: optional(booleanSchema) },
    returns<readonly NodeRow[]>(),
  ),
} as const;

export type WorkloadMethodName = keyof typeof WORKLOAD_METHODS;
