import type { ByteString } from "../lib/util/byte-string.ts";
import {
  booleanSchema,
  byteStringSchema,
  bytesSchema,
  dictionary,
  finiteNumberSchema,
  list,
  nonNegativeIntSchema,
  oneOf,
  optional,
  record,
  type Schema,
  stringSchema,
  unknownSchema,
  validateListedFields,
} from "../lib/util/schema.ts";
import type {
  AclQueryResult,
  AclReplicationStatus,
  ResolvedTokenPermissions,
} from "./acl-calls.ts";
import { aclTableSchema, aclWriteSchema } from "./acl-schemas.ts";
import type {
  CatalogNode,
  CatalogUsage,
  Check,
  InstanceWithChecks,
  ServiceInstance,
  ServiceWithNode,
} from "./catalog.ts";
import type { ConfigEntryInput, ConfigEntryRow } from "./config-entries.ts";
import type { DatacenterCoordinates, NodeCoordinate } from "./coordinate.ts";
import type {
  CatalogNodeDetails,
  InstancePage,
  PreparedQueryResult,
  QueryExecution,
  QuerySource,
  ResolvedPreparedQuery,
  ServiceInstanceSortKey,
} from "./discovery.ts";
import type { KeyringPoolResponse } from "./gossip.ts";
import { JOURNAL_EVENT_KINDS, type JournalPage, type JournalPayload } from "./journal.ts";
import { KUBELET_METHODS } from "./kubelet-methods.ts";
import type { KeyRange, KvEntry } from "./kv.ts";
import {
  declareResponseType,
  defineIdempotentWriteMethod,
  defineLeaderQueryMethod,
  defineLeaderReadMethod,
  defineLocalMethod,
  defineReadMethod,
  defineWriteMethod,
  type MethodHandlerRole,
  type RpcMethodDefinition,
  readOptionsSchema,
  writeOptionsSchema,
} from "./method.ts";
import { NOTIFICATION_METHODS } from "./notifications.ts";
import type {
  AutopilotConfig,
  EntryTrace,
  OperatorHealth,
  PreparedQuery,
  RaftConfigurationInfo,
  RaftServerState,
  ServerStats,
} from "./operator.ts";
import type { ClusterOverview, ClusterProblem } from "./overview.ts";
import type { RemovedCatalogIds } from "./removals.ts";
import { RESOURCE_METHODS } from "./resource-methods.ts";
import {
  autopilotInputSchema,
  coordinateSchema,
  deregistrationCutoffsSchema,
  kvWriteSchema,
  queryInputSchema,
  querySchema,
  registrationSchema,
  sessionRequestSchema,
  txnOpSchema,
} from "./schemas.ts";
import type { Session } from "./session.ts";
import type { TxnResponse } from "./txn.ts";
import { USAGE_METHODS } from "./usage/methods.ts";
import type { NamespaceContents } from "./workload/apply.ts";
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
} from "./workload/calls.ts";
import { CONTROL_METHODS } from "./workload/control-methods.ts";
import { DELIVERY_METHODS } from "./workload/deliveries.ts";
import type { TaskLogChunk } from "./workload/logs.ts";
import type { PolicyUpdate } from "./workload/network/network-policy.ts";
import type { RoutingTableUpdate } from "./workload/network/traffic.ts";
import { QUERY_METHODS } from "./workload/queries.ts";
import type {
  MissingCapabilities,
  NetworkRow,
  NodeRow,
  ServiceRow,
  TaskRow,
} from "./workload/rows.ts";
import { volumeInventorySchema } from "./workload/schemas/objects.ts";
import type { StaleNodesResponse } from "./workload/stale-nodes.ts";
import { STREAM_METHODS } from "./workload/streams.ts";
import { TRANSFER_METHODS } from "./workload/volume-transfers.ts";

/** A server that does not report its status within this time is considered unhealthy. */
const STATUS_TIMEOUT_MS = 1_500;

const pairs = dictionary(stringSchema);
const keyRange = optional(
  record<KeyRange>({ after: byteStringSchema, limit: nonNegativeIntSchema }),
);
const serviceQueryFields = {
  service: stringSchema,
  connect: booleanSchema,
  tags: list(stringSchema),
  nodeMeta: pairs,
  near: stringSchema,
};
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
  removedVolumes: optional(list(stringSchema)),
  inventory: optional(volumeInventorySchema),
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

/**
 * All RPC methods that a server handles, for its own HTTP API and for other agents. Each entry
 * defines the request, the response, the handling server and the timeout. Types, request validation
 * and leader forwarding are derived from this table.
 */
export const RPC_METHODS = {
  ...RESOURCE_METHODS,
  ...KUBELET_METHODS,
  ...STREAM_METHODS,
  ...TRANSFER_METHODS,
  ...DELIVERY_METHODS,
  ...USAGE_METHODS,
  "KV.Apply": defineWriteMethod({ write: kvWriteSchema }, declareResponseType<boolean>()),
  "KV.Get": defineReadMethod({ key: byteStringSchema }, declareResponseType<KvEntry | undefined>()),
  "KV.List": defineReadMethod(
    { prefix: byteStringSchema, range: keyRange },
    declareResponseType<readonly KvEntry[]>(),
  ),
  /** An empty `separator` returns full key names. */
  "KV.Keys": defineReadMethod(
    { prefix: byteStringSchema, separator: byteStringSchema, range: keyRange },
    declareResponseType<readonly ByteString[]>(),
  ),

  "Session.Create": defineWriteMethod(
    { session: sessionRequestSchema },
    declareResponseType<string>(),
  ),
  "Session.Destroy": defineWriteMethod({ id: stringSchema }, declareResponseType<void>()),
  /** Resets the session's TTL. Returns `undefined` if the session does not exist. */
  "Session.Renew": defineIdempotentWriteMethod(
    { id: stringSchema },
    declareResponseType<Session | undefined>(),
  ),
  "Session.Get": defineReadMethod({ id: stringSchema }, declareResponseType<Session | undefined>()),
  "Session.List": defineReadMethod({}, declareResponseType<readonly Session[]>()),
  "Session.Node": defineReadMethod(
    { node: stringSchema },
    declareResponseType<readonly Session[]>(),
  ),

  "Txn.Apply": defineWriteMethod({ ops: list(txnOpSchema) }, declareResponseType<TxnResponse>()),
  "Txn.Read": defineReadMethod({ ops: list(txnOpSchema) }, declareResponseType<TxnResponse>()),

  /**
   * Registers a node, service or checks. During anti-entropy, the agent sets `heeds` to a cutoff
   * time for each entry. The server skips any entry that was deregistered after its cutoff time,
   * and returns the IDs of the skipped entries. If `heeds` is absent, the response is empty.
   */
  "Catalog.Register": defineWriteMethod(
    {
      registration: registrationSchema,
      heeds: optional(deregistrationCutoffsSchema),
      sentAt: optional(finiteNumberSchema),
    },
    declareResponseType<RemovedCatalogIds | undefined>(),
  ),
  /**
   * Deregisters a service or check if `serviceId` or `checkId` is set. Otherwise deregisters the
   * node with all of its services and checks. The node's agent sets `byOwner` when it has already
   * removed the entry locally. Without `byOwner`, the removal is permanent: anti-entropy does not
   * restore the entry unless a client registers it with the agent again.
   */
  "Catalog.Deregister": defineWriteMethod(
    {
      node: stringSchema,
      serviceId: stringSchema,
      checkId: stringSchema,
      byOwner: optional(booleanSchema),
    },
    declareResponseType<void>(),
  ),
  "Catalog.Datacenters": defineLocalMethod({}, declareResponseType<readonly string[]>(), {
    isReadOnly: true,
  }),
  "Catalog.Nodes": defineReadMethod(
    { nodeMeta: pairs, near: stringSchema },
    declareResponseType<readonly CatalogNode[]>(),
  ),
  /** Maps each service name to the union of its instances' tags. */
  "Catalog.Services": defineReadMethod(
    { nodeMeta: pairs },
    declareResponseType<Readonly<Record<string, readonly string[]>>>(),
  ),
  "Catalog.ServiceNodes": defineReadMethod(
    serviceQueryFields,
    declareResponseType<readonly ServiceWithNode[]>(),
  ),
  /** `node` is a node name or ID. */
  "Catalog.NodeServices": defineReadMethod(
    { node: stringSchema },
    declareResponseType<
      { readonly node: CatalogNode; readonly services: readonly ServiceInstance[] } | undefined
    >(),
  ),
  "Health.Node": defineReadMethod({ node: stringSchema }, declareResponseType<readonly Check[]>()),
  "Health.Checks": defineReadMethod(
    { service: stringSchema, nodeMeta: pairs, near: stringSchema },
    declareResponseType<readonly Check[]>(),
  ),
  /** `state` is the value from the URL path; `any` matches all states. */
  "Health.State": defineReadMethod(
    { state: stringSchema, nodeMeta: pairs, near: stringSchema },
    declareResponseType<readonly Check[]>(),
  ),
  "Health.ServiceNodes": defineReadMethod(
    serviceQueryFields,
    declareResponseType<readonly InstanceWithChecks[]>(),
  ),
  /**
   * Lists the instances of all services with their checks. Specific to Kvorum; see `InstanceQuery`.
   */
  "Health.Instances": defineReadMethod(
    {
      tags: list(stringSchema),
      nodeMeta: pairs,
      onlyPassing: booleanSchema,
      order: oneOf<ServiceInstanceSortKey>("service", "node", "status"),
      descending: booleanSchema,
      limit: nonNegativeIntSchema,
      after: stringSchema,
    },
    declareResponseType<InstancePage>(),
  ),

  "Internal.Nodes": defineReadMethod({}, declareResponseType<readonly CatalogNodeDetails[]>()),
  "Internal.Node": defineReadMethod(
    { node: stringSchema },
    declareResponseType<CatalogNodeDetails | undefined>(),
  ),
  /** Lists all instances, ordered by service name. */
  "Internal.Services": defineReadMethod({}, declareResponseType<readonly InstanceWithChecks[]>()),
  "Operator.Usage": defineReadMethod({}, declareResponseType<CatalogUsage>()),

  /**
   * The leader queues the update and writes it later in a batch, dropping updates for unknown
   * nodes.
   */
  "Coordinate.Update": defineWriteMethod({ update: coordinateSchema }, declareResponseType<void>()),
  "Coordinate.ListNodes": defineReadMethod({}, declareResponseType<readonly NodeCoordinate[]>()),
  "Coordinate.Node": defineReadMethod(
    { node: stringSchema },
    declareResponseType<readonly NodeCoordinate[]>(),
  ),
  /**
   * Returns the coordinates of the servers in the WAN pool, as known to the server that receives
   * the request.
   */
  "Coordinate.Datacenters": defineLocalMethod(
    {},
    declareResponseType<readonly DatacenterCoordinates[]>(),
    {
      isReadOnly: true,
    },
  ),

  /** Broadcasts a user event in the target datacenter's LAN pool. */
  "Event.Fire": defineLocalMethod(
    { name: stringSchema, payload: bytesSchema, options: writeOptionsSchema },
    declareResponseType<void>(),
    { isReadOnly: false },
  ),
  /**
   * Runs a keyring operation on every member of the WAN pool and of all LAN pools. If `localOnly`
   * is set, the operation runs only in the local LAN pool. Failures are reported in each pool's
   * response. `key` is empty for the `list` operation.
   */
  "Operator.Keyring": defineLocalMethod(
    {
      operation: oneOf("list", "install", "use", "remove"),
      key: bytesSchema,
      relayFactor: nonNegativeIntSchema,
      localOnly: booleanSchema,
      options: writeOptionsSchema,
    },
    declareResponseType<readonly KeyringPoolResponse[]>(),
    { isReadOnly: false },
  ),

  /** Returns the ID of the new query. */
  "Query.Create": defineWriteMethod({ query: queryInputSchema }, declareResponseType<string>()),
  "Query.Update": defineWriteMethod({ query: queryInputSchema }, declareResponseType<void>()),
  "Query.Delete": defineWriteMethod({ id: stringSchema }, declareResponseType<void>()),
  /** Rejects with code `not-found` if the query does not exist. */
  "Query.Get": defineReadMethod({ id: stringSchema }, declareResponseType<PreparedQuery>()),
  "Query.List": defineReadMethod({}, declareResponseType<readonly PreparedQuery[]>()),
  /**
   * Resolves a prepared query by ID or name. If `connect` is set, Connect-capable instances are
   * selected even if the query does not request them. The caller sets `explain` if it will return
   * the query definition to the client. Rejects with code `not-found` if the query does not exist.
   */
  "Query.Resolve": defineReadMethod(
    { idOrName: stringSchema, connect: booleanSchema, explain: optional(booleanSchema) },
    declareResponseType<ResolvedPreparedQuery>(),
  ),
  /**
   * Finds the instances that match a prepared query sent by another datacenter. The sender has
   * already rendered the query's template.
   */
  "Query.Instances": defineReadMethod(
    { query: querySchema, connect: booleanSchema },
    declareResponseType<PreparedQueryResult>(),
  ),
  /**
   * Executes a query locally and fails over to other datacenters if there are no instances. A
   * `limit` of 0 means no limit. Performs only reads. Rejects with code `not-found` if there is no
   * such query.
   */
  "Query.Execute": defineLocalMethod(
    {
      idOrName: stringSchema,
      connect: booleanSchema,
      limit: nonNegativeIntSchema,
      source: record<QuerySource>({
        near: stringSchema,
        ip: stringSchema,
        agent: stringSchema,
        datacenter: stringSchema,
      }),
      options: readOptionsSchema,
    },
    declareResponseType<QueryExecution>(),
    { isReadOnly: true },
  ),

  /** Returns the entry with this name, or all entries of the kind if `name` is absent. */
  "ConfigEntry.Read": defineReadMethod(
    { kind: stringSchema, name: optional(stringSchema) },
    declareResponseType<readonly ConfigEntryRow[]>(),
  ),
  /** Writes unconditionally if `cas` is `undefined`. Returns false if the index does not match. */
  "ConfigEntry.Apply": defineWriteMethod(
    {
      entry: record<ConfigEntryInput>({
        kind: stringSchema,
        name: stringSchema,
        fields: stringSchema,
      }),
      cas: optional(nonNegativeIntSchema),
    },
    declareResponseType<boolean>(),
  ),
  /** Returns false if `cas` is set and does not match the entry's index. */
  "ConfigEntry.Delete": defineWriteMethod(
    { kind: stringSchema, name: stringSchema, cas: optional(nonNegativeIntSchema) },
    declareResponseType<boolean>(),
  ),

  "Acl.Read": defineReadMethod(
    {
      table: aclTableSchema,
      by: oneOf("all", "id", "name", "policy", "role", "method"),
      of: stringSchema,
    },
    declareResponseType<AclQueryResult>(),
  ),
  /** Returns the caller's token. */
  "Acl.Self": defineReadMethod({}, declareResponseType<AclQueryResult>()),
  /** Returns the written row. */
  "Acl.Write": defineWriteMethod({ input: aclWriteSchema }, declareResponseType<AclQueryResult>()),
  /** Deletes a row by ID. Succeeds even if the row does not exist. */
  "Acl.Delete": defineWriteMethod(
    { table: aclTableSchema, id: stringSchema },
    declareResponseType<void>(),
  ),
  /** Returns the status of ACL replication from the primary datacenter. */
  "Acl.Replication": defineWriteMethod({}, declareResponseType<AclReplicationStatus>()),
  /** Creates the initial management token. Succeeds only once. */
  "Acl.Bootstrap": defineWriteMethod(
    { secretId: optional(stringSchema) },
    declareResponseType<AclQueryResult>(),
  ),
  /** Issues a new token to a caller that an auth method has authenticated. */
  "Acl.Introduce": defineWriteMethod(
    { node: stringSchema, bearerToken: stringSchema },
    declareResponseType<{ readonly secretId: string }>(),
  ),
  "Acl.Login": defineWriteMethod(
    { authMethod: stringSchema, bearerToken: stringSchema, meta: pairs },
    declareResponseType<AclQueryResult>(),
  ),
  /** Deletes the caller's token, if it was created by a login or issued to a joining node. */
  "Acl.Logout": defineWriteMethod({}, declareResponseType<void>()),
  /**
   * Returns the permissions of the caller's token in the given datacenter. Rejects with code
   * `permission-denied` if the token does not exist.
   */
  "Acl.Resolve": defineReadMethod(
    { datacenter: stringSchema },
    declareResponseType<ResolvedTokenPermissions>(),
  ),

  ...CONTROL_METHODS,
  ...QUERY_METHODS,
  ...NOTIFICATION_METHODS,
  /** Succeeds if the caller may read the whole backup repository, which the agent then opens. */
  "Backup.Authorize": defineLeaderQueryMethod({}, declareResponseType<void>()),
  /** Older servers reject this method with `not-found`. */
  "Network.List": defineReadMethod(
    {},
    declareResponseType<readonly Omit<NetworkRow, "containers">[]>(),
  ),
  "Workload.List": defineReadMethod(
    { namespace: stringSchema },
    declareResponseType<NamespaceContents>(),
  ),

  /**
   * Handles a cluster-level Docker Engine API request. Agents use this method to pass on the reads
   * of Docker clients, and in place of a typed method that the agent or the server is too old to
   * support. If the API request fails, the error is returned in the response.
   */
  "Swarm.Request": defineWriteMethod(
    { request: engineRequest },
    declareResponseType<EngineResponse>(),
  ),
  /**
   * Reports the status of a node and its tasks. `known` is false if the node is not, or is no
   * longer, part of this cluster.
   */
  "Swarm.Report": defineWriteMethod(
    { report: nodeReport },
    declareResponseType<NodeReportResult>(),
  ),
  /**
   * Admits a node that presents a join token secret. Rejects with code `permission-denied` if the
   * secret is invalid.
   */
  "Swarm.Admit": defineWriteMethod({ admission }, declareResponseType<NodeAdmissionResult>()),
  /**
   * Returns the version of the join token for the node's role. The node must renew its ACL token
   * when this version changes.
   */
  "Swarm.JoinVersion": defineReadMethod({ nodeId: stringSchema }, declareResponseType<string>()),
  /** Returns the CA certificates that agents trust, with the signing CA first. */
  "Swarm.Authorities": defineReadMethod({}, declareResponseType<readonly string[]>()),
  /**
   * Returns whether the cluster uses the orchestrator, so that agents must register as nodes. Older
   * servers reject this method with `not-found`.
   */
  "Swarm.Active": defineReadMethod({}, declareResponseType<boolean>()),
  /**
   * Returns whether cluster administration is restricted. Older servers reject this method with
   * `not-found`.
   */
  "Swarm.Restricted": defineReadMethod({}, declareResponseType<boolean>()),
  /**
   * Issues a new ACL token for a node's agent. The caller's token remains valid until it is revoked
   * with `Acl.Logout`.
   */
  "Swarm.RenewToken": defineWriteMethod(
    { nodeId: stringSchema },
    declareResponseType<NodeAclCredentials>(),
  ),
  /**
   * Sends task logs to a log streaming session. The call blocks when necessary to apply
   * backpressure. `isWanted` is false once the client has disconnected.
   */
  "Swarm.TellLogs": defineWriteMethod(
    { nodeId: stringSchema, session: stringSchema, pieces: list(logChunk) },
    declareResponseType<{ readonly isWanted: boolean }>(),
  ),
  /**
   * Returns the task logs that nodes have sent to a log streaming session. If there are no logs
   * yet, waits up to `waitMs`. The caller sets `begin` to create the session.
   */
  "Swarm.TakeLogs": defineWriteMethod(
    { session: stringSchema, begin: booleanSchema, waitMs: finiteNumberSchema },
    declareResponseType<readonly TaskLogChunk[]>(),
  ),
  /**
   * Long-polls for routing table updates. Returns when the table's version differs from `seen`
   * (empty on the first call), or after `waitMs`. \n`busy` lists the draining tasks to which this
   * node still has open connections. `closed` lists the published ports, such as `8080/tcp`, that
   * are not open on this node, each with a reason. If `partial` is set, the response may contain
   * only the changed tasks of a service.
   */
  "Swarm.Traffic": defineWriteMethod(
    {
      nodeId: stringSchema,
      seen: stringSchema,
      busy: list(stringSchema),
      closed: optional(pairs),
      refusingUpstreams: optional(list(stringSchema)),
      partial: optional(booleanSchema),
      extended: optional(booleanSchema),
      routeOptions: optional(booleanSchema),
      nodesDigest: optional(stringSchema),
      waitMs: finiteNumberSchema,
    },
    declareResponseType<RoutingTableUpdate>(),
  ),
  /** Long-polls for changes to the network policies and to the pods that they can select. */
  "Swarm.Policies": defineWriteMethod(
    {
      nodeId: stringSchema,
      since: stringSchema,
      waitMs: finiteNumberSchema,
      isolated: optional(list(stringSchema)),
    },
    declareResponseType<PolicyUpdate>(),
  ),
  /** Lists the nodes whose routes or policies may still name a task that is gone. */
  "Swarm.StaleNodes": defineWriteMethod(
    { nodeId: stringSchema, awaited: list(stringSchema) },
    declareResponseType<StaleNodesResponse>(),
  ),
  /**
   * Drains all traffic from a task on this node. Returns false if some node may still send traffic
   * to it after `waitMs`.
   */
  "Swarm.Retire": defineWriteMethod(
    { nodeId: stringSchema, taskId: stringSchema, waitMs: finiteNumberSchema },
    declareResponseType<boolean>(),
  ),
  /**
   * Returns the tasks assigned to a node. A node that already has the assignments as of `minIndex`
   * sets `changesOnly`. To request a delta, the node also lists the IDs of its cached secrets,
   * configs and networks in `held`.
   */
  "Swarm.Assignments": defineReadMethod(
    {
      nodeId: stringSchema,
      changesOnly: optional(booleanSchema),
      held: optional(list(stringSchema)),
    },
    declareResponseType<NodeAssignments>(),
  ),
  /** Returns the networks of a node's tasks, with all endpoints that are reachable on them. */
  "Swarm.Networks": defineReadMethod({ nodeId: stringSchema }, declareResponseType<NodeNetworks>()),
  /**
   * Allocates an address on a network for a standalone container. `address` optionally requests a
   * specific one. Rejects with code `bad-request` and the reason on failure.
   */
  "Swarm.Attach": defineWriteMethod(
    {
      nodeId: stringSchema,
      networkId: stringSchema,
      address: stringSchema,
      isNode: optional(booleanSchema),
    },
    declareResponseType<{ readonly address: string }>(),
  ),
  /** Sets the names under which an attached container can be discovered. */
  "Swarm.NameAttached": defineWriteMethod(
    {
      nodeId: stringSchema,
      networkId: stringSchema,
      address: stringSchema,
      names: list(stringSchema),
    },
    declareResponseType<void>(),
  ),
  /** Releases the address of an attached container. */
  "Swarm.Detach": defineWriteMethod(
    { nodeId: stringSchema, networkId: stringSchema, address: stringSchema },
    declareResponseType<void>(),
  ),
  "Swarm.Services": defineReadMethod(
    { indexOnly: optional(booleanSchema) },
    declareResponseType<readonly ServiceRow[]>(),
  ),
  "Swarm.Tasks": defineReadMethod(
    { indexOnly: optional(booleanSchema) },
    declareResponseType<readonly TaskRow[]>(),
  ),
  "Swarm.Nodes": defineReadMethod(
    { indexOnly: optional(booleanSchema) },
    declareResponseType<readonly NodeRow[]>(),
  ),

  /**
   * Returns the `ip:port` of the leader's RPC listener, or an empty string if no leader is known.
   */
  "Status.Leader": defineLocalMethod({ datacenter: stringSchema }, declareResponseType<string>(), {
    isReadOnly: true,
  }),
  /**
   * Returns the log version that all servers support. Older servers reject with code `not-found`.
   */
  "Status.LogVersion": defineWriteMethod({}, declareResponseType<number>()),
  "Status.Peers": defineLocalMethod(
    { datacenter: stringSchema },
    declareResponseType<readonly string[]>(),
    {
      isReadOnly: true,
    },
  ),
  /**
   * Returns the server's identity and status. Called by autopilot, and before a server is added to
   * a cluster.
   */
  "Status.Server": defineLocalMethod({}, declareResponseType<ServerStats>(), {
    isReadOnly: true,
    timeoutMs: STATUS_TIMEOUT_MS,
  }),
  /**
   * Asks a server with an empty log to promise that, for a limited time, it will bootstrap only
   * with the specified `servers`. Returns an empty string if the server accepts, or the reason if
   * it declines.
   */
  "Status.Pledge": defineLocalMethod(
    { founder: stringSchema, servers: list(stringSchema) },
    declareResponseType<string>(),
    {
      isReadOnly: false,
      timeoutMs: STATUS_TIMEOUT_MS,
    },
  ),

  /**
   * Reads this server's journal; see `JournalRequest`. If there are no new events, blocks until the
   * next one or until `waitMs` has passed.
   */
  "Journal.Read": defineLocalMethod(
    {
      journal: stringSchema,
      after: nonNegativeIntSchema,
      limit: nonNegativeIntSchema,
      kinds: list(oneOf<JournalPayload["kind"]>(...JOURNAL_EVENT_KINDS)),
      key: optional(byteStringSchema),
      values: booleanSchema,
      service: optional(stringSchema),
      workloads: optional(booleanSchema),
      waitMs: finiteNumberSchema,
      options: writeOptionsSchema,
    },
    declareResponseType<JournalPage>(),
    { isReadOnly: true },
  ),

  /**
   * Summarizes the cluster's health from this server's state. If `workloads` is true, the summary
   * includes the orchestrator's objects. If `service` is set, only that service's problems are
   * returned.
   */
  "Internal.Overview": defineLocalMethod(
    {
      service: stringSchema,
      workloads: booleanSchema,
      conditions: optional(booleanSchema),
      options: writeOptionsSchema,
    },
    declareResponseType<ClusterOverview>(),
    { isReadOnly: true },
  ),
  /** Lists closed ports and failing backups, which only the leader knows of. */
  "Internal.LeaderProblems": defineLocalMethod(
    { options: writeOptionsSchema },
    declareResponseType<readonly ClusterProblem[]>(),
    { isReadOnly: true },
  ),

  /** Queries each server for its Raft progress. */
  "Operator.RaftServers": defineLocalMethod(
    { options: writeOptionsSchema },
    declareResponseType<readonly RaftServerState[]>(),
    { isReadOnly: true },
  ),
  /**
   * Traces the next log entry through replication. Returns `undefined` if nothing is written within
   * `waitMs`.
   */
  "Operator.RaftTrace": defineLocalMethod(
    { waitMs: finiteNumberSchema, options: writeOptionsSchema },
    declareResponseType<EntryTrace | undefined>(),
    { isReadOnly: true },
  ),
  "Operator.RaftConfiguration": defineLeaderReadMethod(
    declareResponseType<RaftConfigurationInfo>(),
  ),
  /**
   * Removes a server from the Raft configuration. The server is looked up by `address` if
   * `byAddress` is true, and by `id` otherwise. `byAddress` defaults to true if `address` is not
   * empty. Rejects with code `unknown-server` if no server matches.
   */
  "Operator.RaftRemovePeer": defineWriteMethod(
    { id: stringSchema, address: stringSchema, byAddress: optional(booleanSchema) },
    declareResponseType<void>(),
  ),
  /**
   * Fetches the identity of the server at `address` and adds it. It becomes a voter once it has
   * caught up and is stable.
   */
  "Operator.RaftAddPeer": defineWriteMethod(
    { address: stringSchema },
    declareResponseType<{ readonly id: string }>(),
  ),
  /** If `id` is empty, transfers leadership to the most up-to-date server. */
  "Operator.RaftTransferLeader": defineWriteMethod(
    { id: stringSchema },
    declareResponseType<void>(),
  ),
  "Operator.AutopilotGetConfig": defineLeaderReadMethod(declareResponseType<AutopilotConfig>()),
  /** Writes unconditionally if `cas` is `undefined`. Returns false if the index does not match. */
  "Operator.AutopilotSetConfig": defineWriteMethod(
    { config: autopilotInputSchema, cas: optional(nonNegativeIntSchema) },
    declareResponseType<boolean>(),
  ),
  "Operator.AutopilotHealth": defineLeaderReadMethod(declareResponseType<OperatorHealth>()),
} as const;

type Table = typeof RPC_METHODS;
type Methods = {
  readonly [M in keyof Table]: Table[M] extends RpcMethodDefinition<
    infer Request,
    infer Response,
    MethodHandlerRole
  >
    ? { readonly request: Request; readonly response: Response; readonly by: Table[M]["by"] }
    : never;
};
export type MethodName = keyof Methods;
export type MethodRequest<M extends MethodName> = Methods[M]["request"];
export type MethodResponse<M extends MethodName> = Methods[M]["response"];
/** The names of the methods that have the given handler role. */
export type MethodsByHandlerRole<By extends MethodHandlerRole> = {
  [M in MethodName]: Methods[M]["by"] extends By ? M : never;
}[MethodName];
