import type { ByteString } from "../lib/util/byte-string.ts";
import {
  byteString,
  bytes,
  count,
  dictionary,
  finite,
  flag,
  list,
  oneOf,
  optional,
  plain,
  record,
  type Schema,
  text,
  withFields,
} from "../lib/util/schema.ts";
import type { AclQueryResult, AclReplicationStatus, TokenGrants } from "./acl-calls.ts";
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
  InstanceOrder,
  InstancePage,
  PreparedQueryResult,
  QueryExecution,
  QuerySource,
  ResolvedPreparedQuery,
} from "./discovery.ts";
import type { KeyringPoolResponse } from "./gossip.ts";
import { JOURNAL_EVENT_KINDS, type JournalPage, type JournalPayload } from "./journal.ts";
import type { KeyRange, KvEntry } from "./kv.ts";
import {
  defineLeaderReadMethod,
  defineLocalMethod,
  defineReadMethod,
  defineWriteMethod,
  type MethodHandlerRole,
  type RpcMethodDefinition,
  readOptionsSchema,
  returns,
  writeOptionsSchema,
} from "./method.ts";
import type {
  AutopilotConfig,
  EntryTrace,
  OperatorHealth,
  PreparedQuery,
  RaftConfigurationInfo,
  RaftServerState,
  ServerStats,
} from "./operator.ts";
import type { Overview } from "./overview.ts";
import type { RemovedCatalogIds } from "./removals.ts";
import { RESOURCE_METHODS } from "./resource-methods.ts";
import {
  autopilotInputSchema,
  coordinateSchema,
  kvWriteSchema,
  queryInputSchema,
  querySchema,
  registrationSchema,
  removalCutoffsSchema,
  sessionRequestSchema,
  txnOpSchema,
} from "./schemas.ts";
import type { Session } from "./session.ts";
import type { TxnResponse } from "./txn.ts";
import { USAGE_METHODS } from "./usage/methods.ts";
import type { NamespaceContents } from "./workload/apply.ts";
import type {
  Assignments,
  EngineRequest,
  EngineResponse,
  NodeAccess,
  NodeAdmissionRequest,
  NodeAdmissionResult,
  NodeNetworks,
  NodeReport,
} from "./workload/calls.ts";
import { CONTROL_METHODS } from "./workload/control-methods.ts";
import type { TaskLogChunk } from "./workload/logs.ts";
import type { MissingCapabilities, NodeRow, ServiceRow, TaskRow } from "./workload/rows.ts";
import { STREAM_METHODS } from "./workload/streams.ts";
import type { TrafficChanges } from "./workload/traffic.ts";

/** A server that does not report its status within this time is considered unhealthy. */
const STATUS_TIMEOUT_MS = 1_500;

const pairs = dictionary(text);
const keyRange = optional(record<KeyRange>({ after: byteString, limit: count }));
const serviceQueryFields = {
  service: text,
  connect: flag,
  tags: list(text),
  nodeMeta: pairs,
  near: text,
};
const engineRequest = record<EngineRequest>({
  method: text,
  path: text,
  query: text,
  version: text,
  body: plain,
  node: text,
  registryAuth: text,
  acceptsBytes: optional(flag),
});
const missingCapabilities = dictionary(
  withFields({ reason: text, except: optional(list(text)) }),
) as Schema<MissingCapabilities>;
const nodeReport = record<NodeReport>({
  nodeId: text,
  description: optional(
    withFields({ Hostname: text, MissingCapabilities: optional(missingCapabilities) }),
  ),
  tunnelKey: optional(text),
  issuer: optional(text),
  leaving: optional(flag),
  stopping: optional(flag),
  removedVolumes: optional(list(text)),
  // The schema accepts any string as the task state, because the handler validates it.
  statuses: list(record({ taskId: text, status: withFields({ state: text as Schema<never> }) })),
});
const admission = record<NodeAdmissionRequest>({
  secret: text,
  agentName: text,
  agentId: text,
  address: text,
  managerAddress: text,
  availability: oneOf("active", "pause", "drain"),
});
const logChunk = record<TaskLogChunk>({
  taskId: text,
  lines: list(record({ stream: oneOf("stdout", "stderr"), at: finite, text: bytes })),
  isLast: flag,
  fault: text,
});

/**
 * All RPC methods that a server handles, for its own HTTP API and for other agents. Each entry
 * defines the request, the response, the handling server and the timeout. Types, request validation
 * and leader forwarding are derived from this table.
 */
export const RPC_METHODS = {
  ...RESOURCE_METHODS,
  ...STREAM_METHODS,
  ...USAGE_METHODS,
  "KV.Apply": defineWriteMethod({ write: kvWriteSchema }, returns<boolean>()),
  "KV.Get": defineReadMethod({ key: byteString }, returns<KvEntry | undefined>()),
  "KV.List": defineReadMethod(
    { prefix: byteString, range: keyRange },
    returns<readonly KvEntry[]>(),
  ),
  /** An empty `separator` returns full key names. */
  "KV.Keys": defineReadMethod(
    { prefix: byteString, separator: byteString, range: keyRange },
    returns<readonly ByteString[]>(),
  ),

  "Session.Create": defineWriteMethod({ session: sessionRequestSchema }, returns<string>()),
  "Session.Destroy": defineWriteMethod({ id: text }, returns<void>()),
  /** Resets the session's TTL. Returns `undefined` if the session does not exist. */
  "Session.Renew": defineWriteMethod({ id: text }, returns<Session | undefined>()),
  "Session.Get": defineReadMethod({ id: text }, returns<Session | undefined>()),
  "Session.List": defineReadMethod({}, returns<readonly Session[]>()),
  "Session.Node": defineReadMethod({ node: text }, returns<readonly Session[]>()),

  "Txn.Apply": defineWriteMethod({ ops: list(txnOpSchema) }, returns<TxnResponse>()),
  "Txn.Read": defineReadMethod({ ops: list(txnOpSchema) }, returns<TxnResponse>()),

  /**
   * Registers a node, service or checks. During anti-entropy, the `heeds` field carries a cutoff
   * time for each entry. The server skips entries that were deregistered after their cutoff, and
   * returns their IDs. If `heeds` is absent, the response is empty.
   */
  "Catalog.Register": defineWriteMethod(
    {
      registration: registrationSchema,
      heeds: optional(removalCutoffsSchema),
      sentAt: optional(finite),
    },
    returns<RemovedCatalogIds | undefined>(),
  ),
  /**
   * Deregisters a service or check if `serviceId` or `checkId` is set. Otherwise deregisters the
   * node with all of its services and checks. The node's agent sets `byOwner` when it has already
   * removed the entry locally. Without `byOwner`, the removal is permanent: anti-entropy does not
   * restore the entry unless a client registers it with the agent again.
   */
  "Catalog.Deregister": defineWriteMethod(
    { node: text, serviceId: text, checkId: text, byOwner: optional(flag) },
    returns<void>(),
  ),
  "Catalog.Datacenters": defineLocalMethod({}, returns<readonly string[]>(), { looks: true }),
  "Catalog.Nodes": defineReadMethod(
    { nodeMeta: pairs, near: text },
    returns<readonly CatalogNode[]>(),
  ),
  /** Maps each service name to the union of its instances' tags. */
  "Catalog.Services": defineReadMethod(
    { nodeMeta: pairs },
    returns<Readonly<Record<string, readonly string[]>>>(),
  ),
  "Catalog.ServiceNodes": defineReadMethod(
    serviceQueryFields,
    returns<readonly ServiceWithNode[]>(),
  ),
  /** `node` is a node name or ID. */
  "Catalog.NodeServices": defineReadMethod(
    { node: text },
    returns<
      { readonly node: CatalogNode; readonly services: readonly ServiceInstance[] } | undefined
    >(),
  ),
  "Health.Node": defineReadMethod({ node: text }, returns<readonly Check[]>()),
  "Health.Checks": defineReadMethod(
    { service: text, nodeMeta: pairs, near: text },
    returns<readonly Check[]>(),
  ),
  /** `state` is the value from the URL path; `any` matches all states. */
  "Health.State": defineReadMethod(
    { state: text, nodeMeta: pairs, near: text },
    returns<readonly Check[]>(),
  ),
  "Health.ServiceNodes": defineReadMethod(
    serviceQueryFields,
    returns<readonly InstanceWithChecks[]>(),
  ),
  /**
   * Lists the instances of all services with their checks. Specific to Kvorum; see `InstanceQuery`.
   */
  "Health.Instances": defineReadMethod(
    {
      tags: list(text),
      nodeMeta: pairs,
      onlyPassing: flag,
      order: oneOf<InstanceOrder>("service", "node", "status"),
      descending: flag,
      limit: count,
      after: text,
    },
    returns<InstancePage>(),
  ),

  "Internal.Nodes": defineReadMethod({}, returns<readonly CatalogNodeDetails[]>()),
  "Internal.Node": defineReadMethod({ node: text }, returns<CatalogNodeDetails | undefined>()),
  /** Lists all instances, ordered by service name. */
  "Internal.Services": defineReadMethod({}, returns<readonly InstanceWithChecks[]>()),
  "Operator.Usage": defineReadMethod({}, returns<CatalogUsage>()),

  /**
   * The leader queues the update and writes it later in a batch, dropping updates for unknown
   * nodes.
   */
  "Coordinate.Update": defineWriteMethod({ update: coordinateSchema }, returns<void>()),
  "Coordinate.ListNodes": defineReadMethod({}, returns<readonly NodeCoordinate[]>()),
  "Coordinate.Node": defineReadMethod({ node: text }, returns<readonly NodeCoordinate[]>()),
  /**
   * Returns the coordinates of the servers in the WAN pool, as known to the server that receives
   * the request.
   */
  "Coordinate.Datacenters": defineLocalMethod({}, returns<readonly DatacenterCoordinates[]>(), {
    looks: true,
  }),

  /** Broadcasts a user event in the target datacenter's LAN pool. */
  "Event.Fire": defineLocalMethod(
    { name: text, payload: bytes, options: writeOptionsSchema },
    returns<void>(),
    { looks: false },
  ),
  /**
   * Runs a keyring operation on every member of the WAN pool and of all LAN pools. If `localOnly`
   * is set, the operation runs only in the local LAN pool. Failures are reported in each pool's
   * response. `key` is empty for the `list` operation.
   */
  "Operator.Keyring": defineLocalMethod(
    {
      operation: oneOf("list", "install", "use", "remove"),
      key: bytes,
      relayFactor: count,
      localOnly: flag,
      options: writeOptionsSchema,
    },
    returns<readonly KeyringPoolResponse[]>(),
    { looks: false },
  ),

  /** Returns the ID of the new query. */
  "Query.Create": defineWriteMethod({ query: queryInputSchema }, returns<string>()),
  "Query.Update": defineWriteMethod({ query: queryInputSchema }, returns<void>()),
  "Query.Delete": defineWriteMethod({ id: text }, returns<void>()),
  /** Rejects with `not-found` if the query does not exist. */
  "Query.Get": defineReadMethod({ id: text }, returns<PreparedQuery>()),
  "Query.List": defineReadMethod({}, returns<readonly PreparedQuery[]>()),
  /**
   * Resolves a prepared query by ID or name. If `connect` is set, Connect-capable instances are
   * selected even if the query does not request them. The caller sets `explain` if it will return
   * the query definition to the client. Rejects with `not-found` if the query does not exist.
   */
  "Query.Resolve": defineReadMethod(
    { idOrName: text, connect: flag, explain: optional(flag) },
    returns<ResolvedPreparedQuery>(),
  ),
  /**
   * Finds the instances that match a prepared query sent by another datacenter. The sender has
   * already rendered the query's template.
   */
  "Query.Instances": defineReadMethod(
    { query: querySchema, connect: flag },
    returns<PreparedQueryResult>(),
  ),
  /**
   * Executes a query locally and fails over to other datacenters if there are no instances. A
   * `limit` of 0 means no limit. Performs only reads. Rejects with `not-found` if there is no such
   * query.
   */
  "Query.Execute": defineLocalMethod(
    {
      idOrName: text,
      connect: flag,
      limit: count,
      source: record<QuerySource>({ near: text, ip: text, agent: text, datacenter: text }),
      options: readOptionsSchema,
    },
    returns<QueryExecution>(),
    { looks: true },
  ),

  /** Returns the entry with this name, or all entries of the kind if `name` is absent. */
  "ConfigEntry.Read": defineReadMethod(
    { kind: text, name: optional(text) },
    returns<readonly ConfigEntryRow[]>(),
  ),
  /** Writes unconditionally if `cas` is `undefined`. Returns false if the index does not match. */
  "ConfigEntry.Apply": defineWriteMethod(
    {
      entry: record<ConfigEntryInput>({ kind: text, name: text, fields: text }),
      cas: optional(count),
    },
    returns<boolean>(),
  ),
  /** Returns false if `cas` is set and does not match the entry's index. */
  "ConfigEntry.Delete": defineWriteMethod(
    { kind: text, name: text, cas: optional(count) },
    returns<boolean>(),
  ),

  "Acl.Read": defineReadMethod(
    { table: aclTableSchema, by: oneOf("all", "id", "name", "policy", "role", "method"), of: text },
    returns<AclQueryResult>(),
  ),
  /** Returns the caller's token. */
  "Acl.Self": defineReadMethod({}, returns<AclQueryResult>()),
  /** Returns the written row. */
  "Acl.Write": defineWriteMethod({ input: aclWriteSchema }, returns<AclQueryResult>()),
  /** Deletes a row by ID. Succeeds even if the row does not exist. */
  "Acl.Delete": defineWriteMethod({ table: aclTableSchema, id: text }, returns<void>()),
  /** Returns the status of ACL replication from the primary datacenter. */
  "Acl.Replication": defineWriteMethod({}, returns<AclReplicationStatus>()),
  /** Creates the initial management token. Succeeds only once. */
  "Acl.Bootstrap": defineWriteMethod({ secretId: optional(text) }, returns<AclQueryResult>()),
  /** Issues a new token to a caller that an auth method has authenticated. */
  "Acl.Introduce": defineWriteMethod(
    { node: text, bearerToken: text },
    returns<{ readonly secretId: string }>(),
  ),
  "Acl.Login": defineWriteMethod(
    { authMethod: text, bearerToken: text, meta: pairs },
    returns<AclQueryResult>(),
  ),
  /** Deletes the caller's token, if it was created by a login or issued to a joining node. */
  "Acl.Logout": defineWriteMethod({}, returns<void>()),
  /**
   * Returns the permissions of the caller's token in the given datacenter. Rejects with
   * `permission-denied` if the token does not exist.
   */
  "Acl.Resolve": defineReadMethod({ datacenter: text }, returns<TokenGrants>()),

  ...CONTROL_METHODS,
  "Workload.List": defineReadMethod({ namespace: text }, returns<NamespaceContents>()),

  /**
   * Handles a cluster-level Docker Engine API request. Agents use this method for reads, and for
   * writes when the agent or the server is too old to support `CONTROL_METHODS`. If the API request
   * fails, the error is returned in the response.
   */
  "Swarm.Request": defineWriteMethod({ request: engineRequest }, returns<EngineResponse>()),
  /**
   * Reports the status of a node and its tasks. `known` is false if the node is not, or is no
   * longer, part of this cluster.
   */
  "Swarm.Report": defineWriteMethod({ report: nodeReport }, returns<{ readonly known: boolean }>()),
  /**
   * Admits a node that presents a join token secret. Rejects with `permission-denied` if the secret
   * is invalid.
   */
  "Swarm.Admit": defineWriteMethod({ admission }, returns<NodeAdmissionResult>()),
  /**
   * Returns the version of the join token for the node's role. The node must renew its ACL token
   * when this version changes.
   */
  "Swarm.JoinVersion": defineReadMethod({ nodeId: text }, returns<string>()),
  /** Returns the CA certificates that agents trust, with the signing CA first. */
  "Swarm.Authorities": defineReadMethod({}, returns<readonly string[]>()),
  /**
   * Returns whether cluster administration is restricted. Older servers reject this method with
   * `not-found`.
   */
  "Swarm.Restricted": defineReadMethod({}, returns<boolean>()),
  /**
   * Issues a new ACL token for a node's agent. The caller's token remains valid until it is revoked
   * with `Acl.Logout`.
   */
  "Swarm.RenewToken": defineWriteMethod({ nodeId: text }, returns<NodeAccess>()),
  /**
   * Sends task logs to a log streaming session. The call blocks when necessary to apply
   * backpressure. `isWanted` is false once the client has disconnected.
   */
  "Swarm.TellLogs": defineWriteMethod(
    { nodeId: text, session: text, pieces: list(logChunk) },
    returns<{ readonly isWanted: boolean }>(),
  ),
  /**
   * Returns the logs that nodes have sent to a session. If there are no logs yet, waits up to
   * `waitMs`. The caller sets `begin` to create the session.
   */
  "Swarm.TakeLogs": defineWriteMethod(
    { session: text, begin: flag, waitMs: finite },
    returns<readonly TaskLogChunk[]>(),
  ),
  /**
   * Long-polls for task locations. Returns when the locations differ from the version in `seen`
   * (empty on the first call), or after `waitMs`.
   *
   * `busy` lists draining tasks that still have open connections from this node. `closed` maps each
   * published port that is not open on this node, such as `8080/tcp`, to the reason. If `partial`
   * is set, the response may contain only the changed tasks of a service.
   */
  "Swarm.Traffic": defineWriteMethod(
    {
      nodeId: text,
      seen: text,
      busy: list(text),
      closed: optional(pairs),
      partial: optional(flag),
      extended: optional(flag),
      nodesDigest: optional(text),
      waitMs: finite,
    },
    returns<TrafficChanges>(),
  ),
  /**
   * Drains all traffic from a task on this node. Returns false if some node may still send traffic
   * to it after `waitMs`.
   */
  "Swarm.Retire": defineWriteMethod(
    { nodeId: text, taskId: text, waitMs: finite },
    returns<boolean>(),
  ),
  /**
   * Returns the tasks assigned to a node. The node sets `changesOnly` if it already has the
   * assignments as of `minIndex`. To request a delta, the node sets `held` to the IDs of the
   * secrets, configs and networks that it has.
   */
  "Swarm.Assignments": defineReadMethod(
    { nodeId: text, changesOnly: optional(flag), held: optional(list(text)) },
    returns<Assignments>(),
  ),
  /** Returns the networks of a node's tasks, with all endpoints that are reachable on them. */
  "Swarm.Networks": defineReadMethod({ nodeId: text }, returns<NodeNetworks>()),
  /**
   * Allocates an address on a network for a standalone container. `address` optionally requests a
   * specific one. Rejects with `bad-request` and the reason on failure.
   */
  "Swarm.Attach": defineWriteMethod(
    { nodeId: text, networkId: text, address: text, isNode: optional(flag) },
    returns<{ readonly address: string }>(),
  ),
  /** Sets the names under which an attached container can be discovered. */
  "Swarm.NameAttached": defineWriteMethod(
    { nodeId: text, networkId: text, address: text, names: list(text) },
    returns<void>(),
  ),
  /** Releases the address of an attached container. */
  "Swarm.Detach": defineWriteMethod(
    { nodeId: text, networkId: text, address: text },
    returns<void>(),
  ),
  "Swarm.Services": defineReadMethod(
    { indexOnly: optional(flag) },
    returns<readonly ServiceRow[]>(),
  ),
  "Swarm.Tasks": defineReadMethod({ indexOnly: optional(flag) }, returns<readonly TaskRow[]>()),
  "Swarm.Nodes": defineReadMethod({ indexOnly: optional(flag) }, returns<readonly NodeRow[]>()),

  /**
   * Returns the `ip:port` of the leader's RPC listener, or an empty string if no leader is known.
   */
  "Status.Leader": defineLocalMethod({ datacenter: text }, returns<string>(), { looks: true }),
  /** Returns the log version that all servers support. Older servers reject with `not-found`. */
  "Status.LogVersion": defineWriteMethod({}, returns<number>()),
  "Status.Peers": defineLocalMethod({ datacenter: text }, returns<readonly string[]>(), {
    looks: true,
  }),
  /**
   * Returns the server's identity and status. Called by autopilot, and before a server is added to
   * a cluster.
   */
  "Status.Server": defineLocalMethod({}, returns<ServerStats>(), {
    looks: true,
    timeoutMs: STATUS_TIMEOUT_MS,
  }),
  /**
   * Asks a server with an empty log to promise that, for a limited time, it will bootstrap only
   * with the specified `servers`. Returns an empty string if the server accepts, or the reason if
   * it declines.
   */
  "Status.Pledge": defineLocalMethod({ founder: text, servers: list(text) }, returns<string>(), {
    looks: false,
    timeoutMs: STATUS_TIMEOUT_MS,
  }),

  /**
   * Reads this server's journal; see `JournalRequest`. If there are no new events, blocks until the
   * next one or until `waitMs` has passed.
   */
  "Journal.Read": defineLocalMethod(
    {
      journal: text,
      after: count,
      limit: count,
      kinds: list(oneOf<JournalPayload["kind"]>(...JOURNAL_EVENT_KINDS)),
      key: optional(byteString),
      values: flag,
      service: optional(text),
      workloads: optional(flag),
      waitMs: finite,
      options: writeOptionsSchema,
    },
    returns<JournalPage>(),
    { looks: true },
  ),

  /**
   * Summarizes the cluster's health from this server's state. If `workloads` is true, the summary
   * includes the orchestrator's objects. If `service` is set, only that service's problems are
   * returned.
   */
  "Internal.Overview": defineLocalMethod(
    { service: text, workloads: flag, options: writeOptionsSchema },
    returns<Overview>(),
    { looks: true },
  ),

  /** Queries each server for its Raft progress. */
  "Operator.RaftServers": defineLocalMethod(
    { options: writeOptionsSchema },
    returns<readonly RaftServerState[]>(),
    { looks: true },
  ),
  /**
   * Traces the next log entry through replication. Returns `undefined` if nothing is written within
   * `waitMs`.
   */
  "Operator.RaftTrace": defineLocalMethod(
    { waitMs: finite, options: writeOptionsSchema },
    returns<EntryTrace | undefined>(),
    { looks: true },
  ),
  "Operator.RaftConfiguration": defineLeaderReadMethod(returns<RaftConfigurationInfo>()),
  /**
   * Removes the server with the specified `address`, or with the specified `id` if `address` is
   * empty. If both are empty, `byAddress` selects lookup by address. Rejects with `unknown-server`
   * if no server matches.
   */
  "Operator.RaftRemovePeer": defineWriteMethod(
    { id: text, address: text, byAddress: optional(flag) },
    returns<void>(),
  ),
  /**
   * Fetches the identity of the server at `address` and adds it. It becomes a voter once it has
   * caught up and is stable.
   */
  "Operator.RaftAddPeer": defineWriteMethod({ address: text }, returns<{ readonly id: string }>()),
  /** If `id` is empty, transfers leadership to the most up-to-date server. */
  "Operator.RaftTransferLeader": defineWriteMethod({ id: text }, returns<void>()),
  "Operator.AutopilotGetConfig": defineLeaderReadMethod(returns<AutopilotConfig>()),
  /** Writes unconditionally if `cas` is `undefined`. Returns false if the index does not match. */
  "Operator.AutopilotSetConfig": defineWriteMethod(
    { config: autopilotInputSchema, cas: optional(count) },
    returns<boolean>(),
  ),
  "Operator.AutopilotHealth": defineLeaderReadMethod(returns<OperatorHealth>()),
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
