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
import type { AclQueryResult, AclReplication, TokenGrants } from "./acl-calls.ts";
import { aclTableSchema, aclWriteSchema } from "./acl-schemas.ts";
import type {
  CatalogNode,
  Check,
  CheckedInstance,
  ServiceInstance,
  ServiceWithNode,
} from "./catalog.ts";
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
  leaderRead,
  localMethod,
  type Method,
  type MethodHandlerRole,
  read,
  readOptionsSchema,
  returns,
  write,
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
import type { RemovedCatalogIds } from "./removals.ts";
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
import type { TaskLogChunk } from "./workload/logs.ts";
import type { MissingCapabilities, NodeRow, ServiceRow, TaskRow } from "./workload/rows.ts";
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
  // The receiver validates the task state.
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
export const METHODS = {
  "KV.Apply": write({ write: kvWriteSchema }, returns<boolean>()),
  "KV.Get": read({ key: byteString }, returns<KvEntry | undefined>()),
  "KV.List": read({ prefix: byteString, range: keyRange }, returns<readonly KvEntry[]>()),
  /** An empty `separator` returns full key names. */
  "KV.Keys": read(
    { prefix: byteString, separator: byteString, range: keyRange },
    returns<readonly ByteString[]>(),
  ),

  "Session.Create": write({ session: sessionRequestSchema }, returns<string>()),
  "Session.Destroy": write({ id: text }, returns<void>()),
  /** Resets the session's TTL. Returns `undefined` if the session does not exist. */
  "Session.Renew": write({ id: text }, returns<Session | undefined>()),
  "Session.Get": read({ id: text }, returns<Session | undefined>()),
  "Session.List": read({}, returns<readonly Session[]>()),
  "Session.Node": read({ node: text }, returns<readonly Session[]>()),

  "Txn.Apply": write({ ops: list(txnOpSchema) }, returns<TxnResponse>()),
  "Txn.Read": read({ ops: list(txnOpSchema) }, returns<TxnResponse>()),

  /**
   * The node's own agent sets `heeds` (removal cutoffs) so that it does not recreate removed
   * entries, and the response lists those entries. Other callers get an empty response.
   */
  "Catalog.Register": write(
    {
      registration: registrationSchema,
      heeds: optional(removalCutoffsSchema),
      sentAt: optional(finite),
    },
    returns<RemovedCatalogIds | undefined>(),
  ),
  /**
   * Removes the service or check if `serviceId` or `checkId` is set, and otherwise the node and
   * everything on it. `byOwner` means that the node's own agent has already dropped the entry. A
   * removal by any other caller is permanent: the agent restores the entry only if it is registered
   * there again.
   */
  "Catalog.Deregister": write(
    { node: text, serviceId: text, checkId: text, byOwner: optional(flag) },
    returns<void>(),
  ),
  "Catalog.Datacenters": localMethod({}, returns<readonly string[]>(), { looks: true }),
  "Catalog.Nodes": read({ nodeMeta: pairs, near: text }, returns<readonly CatalogNode[]>()),
  /** Maps each service name to the union of its instances' tags. */
  "Catalog.Services": read(
    { nodeMeta: pairs },
    returns<Readonly<Record<string, readonly string[]>>>(),
  ),
  "Catalog.ServiceNodes": read(serviceQueryFields, returns<readonly ServiceWithNode[]>()),
  /** `node` is a node name or ID. */
  "Catalog.NodeServices": read(
    { node: text },
    returns<
      { readonly node: CatalogNode; readonly services: readonly ServiceInstance[] } | undefined
    >(),
  ),
  "Health.Node": read({ node: text }, returns<readonly Check[]>()),
  "Health.Checks": read(
    { service: text, nodeMeta: pairs, near: text },
    returns<readonly Check[]>(),
  ),
  /** `state` is the value from the URL path; `any` matches all states. */
  "Health.State": read({ state: text, nodeMeta: pairs, near: text }, returns<readonly Check[]>()),
  "Health.ServiceNodes": read(serviceQueryFields, returns<readonly CheckedInstance[]>()),
  /**
   * Lists the instances of all services with their checks. Specific to Kvorum; see `InstanceQuery`.
   */
  "Health.Instances": read(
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

  "Internal.Nodes": read({}, returns<readonly CatalogNodeDetails[]>()),
  "Internal.Node": read({ node: text }, returns<CatalogNodeDetails | undefined>()),
  /** Lists all instances, ordered by service name. */
  "Internal.Services": read({}, returns<readonly CheckedInstance[]>()),

  /**
   * The leader queues the update and writes it later in a batch, dropping updates for unknown
   * nodes.
   */
  "Coordinate.Update": write({ update: coordinateSchema }, returns<void>()),
  "Coordinate.ListNodes": read({}, returns<readonly NodeCoordinate[]>()),
  "Coordinate.Node": read({ node: text }, returns<readonly NodeCoordinate[]>()),
  /** Returns the coordinates from the receiving server's view of the WAN pool. */
  "Coordinate.Datacenters": localMethod({}, returns<readonly DatacenterCoordinates[]>(), {
    looks: true,
  }),

  /** Broadcasts a user event in the target datacenter's LAN pool. */
  "Event.Fire": localMethod(
    { name: text, payload: bytes, options: writeOptionsSchema },
    returns<void>(),
    { looks: false },
  ),
  /**
   * Runs a keyring operation on every member of the WAN pool and of all LAN pools or, with
   * `localOnly`, only the local LAN pool. Failures are reported in each pool's response. `key` is
   * empty for `list`.
   */
  "Operator.Keyring": localMethod(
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
  "Query.Create": write({ query: queryInputSchema }, returns<string>()),
  "Query.Update": write({ query: queryInputSchema }, returns<void>()),
  "Query.Delete": write({ id: text }, returns<void>()),
  /** Rejects with `not-found` if the query does not exist. */
  "Query.Get": read({ id: text }, returns<PreparedQuery>()),
  "Query.List": read({}, returns<readonly PreparedQuery[]>()),
  /**
   * Resolves a query by ID or name. `connect` selects Connect-capable instances regardless of the
   * query's setting. `explain` indicates that the query definition will be returned to the client.
   * Rejects with `not-found` if there is no such query.
   */
  "Query.Resolve": read(
    { idOrName: text, connect: flag, explain: optional(flag) },
    returns<ResolvedPreparedQuery>(),
  ),
  /**
   * Finds the instances for a query from another datacenter, whose template is already rendered.
   */
  "Query.Instances": read({ query: querySchema, connect: flag }, returns<PreparedQueryResult>()),
  /**
   * Executes a query locally and fails over to other datacenters if there are no instances. A
   * `limit` of 0 means no limit. Performs only reads. Rejects with `not-found` if there is no such
   * query.
   */
  "Query.Execute": localMethod(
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

  "Acl.Read": read(
    { table: aclTableSchema, by: oneOf("all", "id", "name", "policy", "role", "method"), of: text },
    returns<AclQueryResult>(),
  ),
  /** Returns the caller's token. */
  "Acl.Self": read({}, returns<AclQueryResult>()),
  /** Returns the written row. */
  "Acl.Write": write({ input: aclWriteSchema }, returns<AclQueryResult>()),
  /** Deletes a row by ID. Succeeds even if the row does not exist. */
  "Acl.Delete": write({ table: aclTableSchema, id: text }, returns<void>()),
  /** Returns the status of ACL replication from the primary datacenter. */
  "Acl.Replication": write({}, returns<AclReplication>()),
  /** Creates the initial management token. Succeeds only once. */
  "Acl.Bootstrap": write({}, returns<AclQueryResult>()),
  /** Issues a new token to a caller that an auth method has authenticated. */
  "Acl.Introduce": write(
    { node: text, bearerToken: text },
    returns<{ readonly secretId: string }>(),
  ),
  "Acl.Login": write(
    { authMethod: text, bearerToken: text, meta: pairs },
    returns<AclQueryResult>(),
  ),
  /** Deletes the caller's token, if it was created by a login or issued to a joining node. */
  "Acl.Logout": write({}, returns<void>()),
  /**
   * Returns the permissions of the caller's token in the given datacenter. Rejects with
   * `permission-denied` if the token does not exist.
   */
  "Acl.Resolve": read({ datacenter: text }, returns<TokenGrants>()),

  /**
   * Handles a cluster-level Docker Engine API request. Request errors are returned in the response.
   */
  "Swarm.Request": write({ request: engineRequest }, returns<EngineResponse>()),
  /**
   * Reports the status of a node and its tasks. `known` is false if the node is not, or is no
   * longer, part of this cluster.
   */
  "Swarm.Report": write({ report: nodeReport }, returns<{ readonly known: boolean }>()),
  /**
   * Admits a node that presents a join token secret. Rejects with `permission-denied` if the secret
   * is invalid.
   */
  "Swarm.Admit": write({ admission }, returns<NodeAdmissionResult>()),
  /**
   * Returns an identifier of the join token for the node's role, without revealing the token. When
   * it changes, the node must renew its ACL token.
   */
  "Swarm.JoinVersion": read({ nodeId: text }, returns<string>()),
  /** Returns the CA certificates that agents trust, with the signing CA first. */
  "Swarm.Authorities": read({}, returns<readonly string[]>()),
  /** Whether the cluster is restricted. Servers that predate this reject with `not-found`. */
  "Swarm.Restricted": read({}, returns<boolean>()),
  /**
   * Issues a new ACL token for a node's agent. The caller's token remains valid until it is revoked
   * with `Acl.Logout`.
   */
  "Swarm.RenewToken": write({ nodeId: text }, returns<NodeAccess>()),
  /**
   * Sends task logs to a reader's session, and blocks while the reader is slow. `isWanted` is false
   * once the reader has gone.
   */
  "Swarm.TellLogs": write(
    { nodeId: text, session: text, pieces: list(logChunk) },
    returns<{ readonly isWanted: boolean }>(),
  ),
  /**
   * Returns the logs that nodes have sent to a session, waiting up to `waitMs` for some. `begin`
   * creates the session.
   */
  "Swarm.TakeLogs": write(
    { session: text, begin: flag, waitMs: finite },
    returns<readonly TaskLogChunk[]>(),
  ),
  /**
   * Returns the locations of service tasks once they differ from the version in `seen` (empty for
   * none), or after `waitMs`. `busy` lists draining tasks that still have open connections from
   * this node. `closed` maps published ports, such as `8080/tcp`, to the reason why they are not
   * open on this node. `partial` accepts only the changed tasks instead of entire services.
   */
  "Swarm.Traffic": write(
    {
      nodeId: text,
      seen: text,
      busy: list(text),
      closed: optional(pairs),
      partial: optional(flag),
      nodesDigest: optional(text),
      waitMs: finite,
    },
    returns<TrafficChanges>(),
  ),
  /**
   * Drains all traffic from a task on this node. Returns false if some node may still send traffic
   * to it after `waitMs`.
   */
  "Swarm.Retire": write({ nodeId: text, taskId: text, waitMs: finite }, returns<boolean>()),
  /**
   * Returns the tasks assigned to a node. `changesOnly` means that the node already has the
   * assignments as of `minIndex`. `held` requests a delta and lists the secrets, configs and
   * networks that the node already has.
   */
  "Swarm.Assignments": read(
    { nodeId: text, changesOnly: optional(flag), held: optional(list(text)) },
    returns<Assignments>(),
  ),
  /** Returns the networks of a node's tasks, with all endpoints that are reachable on them. */
  "Swarm.Networks": read({ nodeId: text }, returns<NodeNetworks>()),
  /**
   * Allocates an address on a network for a standalone container. `address` optionally requests a
   * specific one. Rejects with `bad-request` and the reason on failure.
   */
  "Swarm.Attach": write(
    { nodeId: text, networkId: text, address: text },
    returns<{ readonly address: string }>(),
  ),
  /** Sets the names under which an attached container can be discovered. */
  "Swarm.NameAttached": write(
    { nodeId: text, networkId: text, address: text, names: list(text) },
    returns<void>(),
  ),
  /** Releases the address of an attached container. */
  "Swarm.Detach": write({ nodeId: text, networkId: text, address: text }, returns<void>()),
  "Swarm.Services": read({ indexOnly: optional(flag) }, returns<readonly ServiceRow[]>()),
  "Swarm.Tasks": read({ indexOnly: optional(flag) }, returns<readonly TaskRow[]>()),
  "Swarm.Nodes": read({ indexOnly: optional(flag) }, returns<readonly NodeRow[]>()),

  /**
   * Returns the `ip:port` of the leader's RPC listener, or an empty string if no leader is known.
   */
  "Status.Leader": localMethod({ datacenter: text }, returns<string>(), { looks: true }),
  "Status.Peers": localMethod({ datacenter: text }, returns<readonly string[]>(), { looks: true }),
  /**
   * Returns the server's identity and status. Called by autopilot, and before a server is added to
   * a cluster.
   */
  "Status.Server": localMethod({}, returns<ServerStats>(), {
    looks: true,
    timeoutMs: STATUS_TIMEOUT_MS,
  }),
  /**
   * Asks a server with an empty log to commit, for a limited time, to bootstrapping a cluster with
   * exactly these servers. Returns the reason if it declines, or an empty string if it accepts.
   */
  "Status.Pledge": localMethod({ founder: text, servers: list(text) }, returns<string>(), {
    looks: false,
    timeoutMs: STATUS_TIMEOUT_MS,
  }),

  /**
   * Reads this server's journal; see `JournalRequest`. If there are no new events, blocks until the
   * next one or until `waitMs` has passed.
   */
  "Journal.Read": localMethod(
    {
      journal: text,
      after: count,
      limit: count,
      kinds: list(oneOf<JournalPayload["kind"]>(...JOURNAL_EVENT_KINDS)),
      key: optional(byteString),
      values: flag,
      waitMs: finite,
      options: writeOptionsSchema,
    },
    returns<JournalPage>(),
    { looks: true },
  ),

  /** Queries each server for its Raft progress. */
  "Operator.RaftServers": localMethod(
    { options: writeOptionsSchema },
    returns<readonly RaftServerState[]>(),
    { looks: true },
  ),
  /**
   * Traces the next log entry through replication. Returns `undefined` if nothing is written within
   * `waitMs`.
   */
  "Operator.RaftTrace": localMethod(
    { waitMs: finite, options: writeOptionsSchema },
    returns<EntryTrace | undefined>(),
    { looks: true },
  ),
  "Operator.RaftConfiguration": leaderRead(returns<RaftConfigurationInfo>()),
  /**
   * Removes a server by `address` if it is set, and otherwise by `id`. `byAddress` selects the mode
   * when both are empty. Rejects with `unknown-server` if there is no match.
   */
  "Operator.RaftRemovePeer": write(
    { id: text, address: text, byAddress: optional(flag) },
    returns<void>(),
  ),
  /**
   * Fetches the identity of the server at `address` and adds it. It becomes a voter once it has
   * caught up and is stable.
   */
  "Operator.RaftAddPeer": write({ address: text }, returns<{ readonly id: string }>()),
  /** If `id` is empty, transfers leadership to the most up-to-date server. */
  "Operator.RaftTransferLeader": write({ id: text }, returns<void>()),
  "Operator.AutopilotGetConfig": leaderRead(returns<AutopilotConfig>()),
  /** Writes unconditionally if `cas` is `undefined`. Returns false if the index does not match. */
  "Operator.AutopilotSetConfig": write(
    { config: autopilotInputSchema, cas: optional(count) },
    returns<boolean>(),
  ),
  "Operator.AutopilotHealth": leaderRead(returns<OperatorHealth>()),
} as const;

type Table = typeof METHODS;
type Methods = {
  readonly [M in keyof Table]: Table[M] extends Method<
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
export type MethodsBy<By extends MethodHandlerRole> = {
  [M in MethodName]: Methods[M]["by"] extends By ? M : never;
}[MethodName];
