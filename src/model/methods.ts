import type { ByteString } from "../lib/util/byte-string.ts";
import { byteString, bytes, count, dictionary, finite, flag, having, list, oneOf, optional, plain, record, type Shape, text } from "../lib/util/shape.ts";
import type { AclFound, AclReplication, TokenGrants } from "./acl-calls.ts";
import { aclTableShape, aclWriteShape } from "./acl-shapes.ts";
import type { CatalogNode, Check, CheckedInstance, ServiceInstance, ServiceWithNode } from "./catalog.ts";
import type { DatacenterCoordinates, NodeCoordinate } from "./coordinate.ts";
import type { InstanceOrder, InstancePage, NodeWithAll, QueryExecution, QueryFound, QueryResolved, QuerySource } from "./discovery.ts";
import type { KeyringAnswer } from "./gossip.ts";
import { HAPPENINGS, type Happening, type JournalPage } from "./journal.ts";
import type { KeyRange, KvEntry } from "./kv.ts";
import { type AnsweredBy, ask, askLeader, gives, type Method, read, readOptionsShape, write, writeOptionsShape } from "./method.ts";
import type { AutopilotConfig, EntryTrace, OperatorHealth, PreparedQuery, RaftConfigurationInfo, RaftServerState, ServerStats } from "./operator.ts";
import type { Removed } from "./removals.ts";
import type { Session } from "./session.ts";
import {
  autopilotGiven,
  coordinateShape,
  heedsShape,
  kvWriteShape,
  opShape,
  queryGiven,
  queryShape,
  registrationShape,
  sessionRequestShape,
} from "./shapes.ts";
import type { TxnAnswer } from "./txn.ts";
import type { Admission, Admitted, Assignments, EngineRequest, EngineResponse, NodeAccess, NodeNetworks, NodeReport } from "./workload/calls.ts";
import type { LogPiece } from "./workload/logs.ts";
import type { MissingCapabilities, NodeRow, ServiceRow, TaskRow } from "./workload/rows.ts";
import type { TrafficChanges } from "./workload/traffic.ts";

/** A server that does not tell how it is within this counts as unhealthy. */
const STATUS_MS = 1_500;

const pairs = dictionary(text);
const keyRange = optional(record<KeyRange>({ after: byteString, limit: count }));
const ofService = { service: text, connect: flag, tags: list(text), nodeMeta: pairs, near: text };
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
const missingCapabilities = dictionary(having({ reason: text, except: optional(list(text)) })) as Shape<MissingCapabilities>;
const nodeReport = record<NodeReport>({
  nodeId: text,
  description: optional(having({ Hostname: text, MissingCapabilities: optional(missingCapabilities) })),
  tunnelKey: optional(text),
  issuer: optional(text),
  leaving: optional(flag),
  stopping: optional(flag),
  statuses: list(record({ taskId: text, status: having({ state: text as Shape<never> }) })), // who reads it knows the states
});
const admission = record<Admission>({
  secret: text,
  agentName: text,
  agentId: text,
  address: text,
  managerAddress: text,
  availability: oneOf("active", "pause", "drain"),
});
const logPiece = record<LogPiece>({
  taskId: text,
  lines: list(record({ stream: oneOf("stdout", "stderr"), at: finite, text: bytes })),
  isLast: flag,
  fault: text,
});

/**
 * Every call that a server answers, whether it comes from its own HTTP API or from another agent: what is asked, what comes back, who answers, and within which
 * time. Types, the checks of requests between agents and the way to the leader follow from it.
 */
export const METHODS = {
  "KV.Apply": write({ write: kvWriteShape }, gives<boolean>()),
  "KV.Get": read({ key: byteString }, gives<KvEntry | undefined>()),
  "KV.List": read({ prefix: byteString, range: keyRange }, gives<readonly KvEntry[]>()),
  /** `separator` empty: whole keys. */
  "KV.Keys": read({ prefix: byteString, separator: byteString, range: keyRange }, gives<readonly ByteString[]>()),

  "Session.Create": write({ session: sessionRequestShape }, gives<string>()),
  "Session.Destroy": write({ id: text }, gives<void>()),
  /** Puts the end of its TTL off. `undefined`: no such session. */
  "Session.Renew": write({ id: text }, gives<Session | undefined>()),
  "Session.Get": read({ id: text }, gives<Session | undefined>()),
  "Session.List": read({}, gives<readonly Session[]>()),
  "Session.Node": read({ node: text }, gives<readonly Session[]>()),

  "Txn.Apply": write({ ops: list(opShape) }, gives<TxnAnswer>()),
  "Txn.Read": read({ ops: list(opShape) }, gives<TxnAnswer>()),

  /** `heeds`: by the node's own agent, which does not bring back what was removed and hears of it. Others get no answer. */
  "Catalog.Register": write({ registration: registrationShape, heeds: optional(heedsShape), sentAt: optional(finite) }, gives<Removed | undefined>()),
  /**
   * With `serviceId` or `checkId` only that; with neither the node and all on it. `byOwner`: by the node's own agent, which does not have it any
   * more; by others a service or a check is removed for good: the agent cannot bring it back but by a new registration there.
   */
  "Catalog.Deregister": write({ node: text, serviceId: text, checkId: text, byOwner: optional(flag) }, gives<void>()),
  "Catalog.Datacenters": ask({}, gives<readonly string[]>(), { looks: true }),
  "Catalog.Nodes": read({ nodeMeta: pairs, near: text }, gives<readonly CatalogNode[]>()),
  /** Service name → tags, all of them over all instances. */
  "Catalog.Services": read({ nodeMeta: pairs }, gives<Readonly<Record<string, readonly string[]>>>()),
  "Catalog.ServiceNodes": read(ofService, gives<readonly ServiceWithNode[]>()),
  /** By name or by id. */
  "Catalog.NodeServices": read({ node: text }, gives<{ readonly node: CatalogNode; readonly services: readonly ServiceInstance[] } | undefined>()),
  "Health.Node": read({ node: text }, gives<readonly Check[]>()),
  "Health.Checks": read({ service: text, nodeMeta: pairs, near: text }, gives<readonly Check[]>()),
  /** `state` as it stood in the path; `any` for all. */
  "Health.State": read({ state: text, nodeMeta: pairs, near: text }, gives<readonly Check[]>()),
  "Health.ServiceNodes": read(ofService, gives<readonly CheckedInstance[]>()),
  /** Instances of all services with their checks; ours alone. See `InstanceQuery`. */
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
    gives<InstancePage>(),
  ),

  "Internal.Nodes": read({}, gives<readonly NodeWithAll[]>()),
  "Internal.Node": read({ node: text }, gives<NodeWithAll | undefined>()),
  /** By name of service. */
  "Internal.Services": read({}, gives<readonly CheckedInstance[]>()),

  /** Taken by the leader and written some time later, with others; one of a node that nobody knows is dropped then. */
  "Coordinate.Update": write({ update: coordinateShape }, gives<void>()),
  "Coordinate.ListNodes": read({}, gives<readonly NodeCoordinate[]>()),
  "Coordinate.Node": read({ node: text }, gives<readonly NodeCoordinate[]>()),
  /** As the asked server sees them in the WAN pool. */
  "Coordinate.Datacenters": ask({}, gives<readonly DatacenterCoordinates[]>(), { looks: true }),

  /** Sent through the LAN pool of that datacenter, under this name and with these bytes. */
  "Event.Fire": ask({ name: text, payload: bytes, options: writeOptionsShape }, gives<void>(), { looks: false }),
  /**
   * Asks every member of the WAN pool and of the LAN pools of all datacenters; `localOnly`: of this LAN pool alone.
   * What goes wrong in a pool is told in its answer. `key` is empty for `list`.
   */
  "Operator.Keyring": ask(
    { operation: oneOf("list", "install", "use", "remove"), key: bytes, relayFactor: count, localOnly: flag, options: writeOptionsShape },
    gives<readonly KeyringAnswer[]>(),
    { looks: false },
  ),

  /** Gives the id. */
  "Query.Create": write({ query: queryGiven }, gives<string>()),
  "Query.Update": write({ query: queryGiven }, gives<void>()),
  "Query.Delete": write({ id: text }, gives<void>()),
  /** Rejects with `not-found`. */
  "Query.Get": read({ id: text }, gives<PreparedQuery>()),
  "Query.List": read({}, gives<readonly PreparedQuery[]>()),
  /** `connect`: what speaks Connect for the service, whatever the query says. `explain`: the query itself is to be shown. Rejects with `not-found`. */
  "Query.Resolve": read({ idOrName: text, connect: flag, explain: optional(flag) }, gives<QueryResolved>()),
  /** The same for a query of another datacenter, whose template is filled in. */
  "Query.Instances": read({ query: queryShape, connect: flag }, gives<QueryFound>()),
  /** Finds instances here, and when there are none in other datacenters. `limit` 0: all. Rejects with `not-found`. Made of reads. */
  "Query.Execute": ask(
    {
      idOrName: text,
      connect: flag,
      limit: count,
      source: record<QuerySource>({ near: text, ip: text, agent: text, datacenter: text }),
      options: readOptionsShape,
    },
    gives<QueryExecution>(),
    { looks: true },
  ),

  "Acl.Read": read({ table: aclTableShape, by: oneOf("all", "id", "name", "policy", "role", "method"), of: text }, gives<AclFound>()),
  /** The token that asks. */
  "Acl.Self": read({}, gives<AclFound>()),
  /** Gives what was written. */
  "Acl.Write": write({ input: aclWriteShape }, gives<AclFound>()),
  /** By its id; of what is not there nothing is said. */
  "Acl.Delete": write({ table: aclTableShape, id: text }, gives<void>()),
  /** How the copy of another datacenter's access control fares. */
  "Acl.Replication": write({}, gives<AclReplication>()),
  /** Makes the first management token, once. */
  "Acl.Bootstrap": write({}, gives<AclFound>()),
  /** A new token for whom an auth method knows. */
  "Acl.Introduce": write({ node: text, bearerToken: text }, gives<{ readonly secretId: string }>()),
  "Acl.Login": write({ authMethod: text, bearerToken: text, meta: pairs }, gives<AclFound>()),
  /** Removes the token that asks, if a login made it or a node got it when it joined. */
  "Acl.Logout": write({}, gives<void>()),
  /** What the token that asks may do in that datacenter. Rejects with `permission-denied` when there is no such token. */
  "Acl.Resolve": read({ datacenter: text }, gives<TokenGrants>()),

  /** A request of Docker's Engine API that concerns the cluster. What is wrong with it stands in the response. */
  "Swarm.Request": write({ request: engineRequest }, gives<EngineResponse>()),
  /** A node tells of itself and its tasks. `known` false: it is no node of this cluster (any more). */
  "Swarm.Report": write({ report: nodeReport }, gives<{ readonly known: boolean }>()),
  /** Takes a node in by the secret of a join token. Rejects with `permission-denied`. */
  "Swarm.Admit": write({ admission }, gives<Admitted>()),
  /** Names the join token of a node's role, without telling it. When it is another, the node is due for another access token. */
  "Swarm.JoinVersion": read({ nodeId: text }, gives<string>()),
  /** Certificates of the authorities that agents believe, the one that signs first. */
  "Swarm.Authorities": read({}, gives<readonly string[]>()),
  /** Whether the cluster is restricted. Servers that predate this reject with `not-found`. */
  "Swarm.Restricted": read({}, gives<boolean>()),
  /** Another access token for the agent of a node. The one that asks stays good until it is given back by `Acl.Logout`. */
  "Swarm.RenewToken": write({ nodeId: text }, gives<NodeAccess>()),
  /** What tasks have written, for the session of a reader. `isWanted` false: nobody reads it any more. Waits while the reader is slow. */
  "Swarm.TellLogs": write({ nodeId: text, session: text, pieces: list(logPiece) }, gives<{ readonly isWanted: boolean }>()),
  /** What nodes have told for a session, which `begin` makes. Waits for it so long. */
  "Swarm.TakeLogs": write({ session: text, begin: flag, waitMs: finite }, gives<readonly LogPiece[]>()),
  /**
   * Where the tasks of services are, as soon as it differs from what this node has `seen` (empty: nothing), or after `waitMs`. `busy`: tasks to which the node sends
   * no new connections any more, but that still answer older ones. `closed`: why published ports, such as `8080/tcp`, are not open on the node.
   * `partial`: tasks that have changed are enough, without the rest of their services.
   */
  "Swarm.Traffic": write(
    { nodeId: text, seen: text, busy: list(text), closed: optional(pairs), partial: optional(flag), nodesDigest: optional(text), waitMs: finite },
    gives<TrafficChanges>(),
  ),
  /** Takes a task of this node out of all traffic. `false`: after `waitMs`, some node may still send it something. */
  "Swarm.Retire": write({ nodeId: text, taskId: text, waitMs: finite }, gives<boolean>()),
  /** What a node has to run. `changesOnly`: it knows them as of `minIndex`. `held`: it takes a delta, and has these secrets, configs and networks. */
  "Swarm.Assignments": read({ nodeId: text, changesOnly: optional(flag), held: optional(list(text)) }, gives<Assignments>()),
  /** The networks of a node's tasks, with all that can be reached there. */
  "Swarm.Networks": read({ nodeId: text }, gives<NodeNetworks>()),
  /** Gives a container that is no task an address on a network; `address`: the one it wants, if any. Rejects with `bad-request` and the reason. */
  "Swarm.Attach": write({ nodeId: text, networkId: text, address: text }, gives<{ readonly address: string }>()),
  /** Names by which others find the container with such an address. */
  "Swarm.NameAttached": write({ nodeId: text, networkId: text, address: text, names: list(text) }, gives<void>()),
  /** Takes such an address back. */
  "Swarm.Detach": write({ nodeId: text, networkId: text, address: text }, gives<void>()),
  "Swarm.Services": read({ indexOnly: optional(flag) }, gives<readonly ServiceRow[]>()),
  "Swarm.Tasks": read({ indexOnly: optional(flag) }, gives<readonly TaskRow[]>()),
  "Swarm.Nodes": read({ indexOnly: optional(flag) }, gives<readonly NodeRow[]>()),

  /** `ip:port` of the leader's RPC listener; empty when none is known. */
  "Status.Leader": ask({ datacenter: text }, gives<string>(), { looks: true }),
  "Status.Peers": ask({ datacenter: text }, gives<readonly string[]>(), { looks: true }),
  /** Who is at this address: asked before a server is added to a cluster, and by autopilot. */
  "Status.Server": ask({}, gives<ServerStats>(), { looks: true, timeoutMs: STATUS_MS }),
  /** Asks a server without a log to begin a cluster with exactly these, and with nobody else for a while. Gives the reason when it will not; empty: it will. */
  "Status.Pledge": ask({ founder: text, servers: list(text) }, gives<string>(), { looks: false, timeoutMs: STATUS_MS }),

  /** What this server has seen happen: see `JournalRequest`. Answers at the next event, or after `waitMs`, when there is nothing new. */
  "Journal.Read": ask(
    {
      journal: text,
      after: count,
      limit: count,
      kinds: list(oneOf<Happening["kind"]>(...HAPPENINGS)),
      key: optional(byteString),
      values: flag,
      waitMs: finite,
      options: writeOptionsShape,
    },
    gives<JournalPage>(),
    { looks: true },
  ),

  /** How far each server is, asked of each. */
  "Operator.RaftServers": ask({ options: writeOptionsShape }, gives<readonly RaftServerState[]>(), { looks: true }),
  /** The way of the next entry through the log. `undefined`: nothing was written within `waitMs`. */
  "Operator.RaftTrace": ask({ waitMs: finite, options: writeOptionsShape }, gives<EntryTrace | undefined>(), { looks: true }),
  "Operator.RaftConfiguration": askLeader(gives<RaftConfigurationInfo>()),
  /** By `address` unless that is empty, else by `id`; `byAddress` says it where both are. Rejects with `unknown-server`. */
  "Operator.RaftRemovePeer": write({ id: text, address: text, byAddress: optional(flag) }, gives<void>()),
  /** Asks the server at `address` who it is and adds it; it becomes a voter when it has caught up and been stable. */
  "Operator.RaftAddPeer": write({ address: text }, gives<{ readonly id: string }>()),
  /** `id` empty: whoever is furthest on. */
  "Operator.RaftTransferLeader": write({ id: text }, gives<void>()),
  "Operator.AutopilotGetConfig": askLeader(gives<AutopilotConfig>()),
  /** `cas` `undefined`: always. False when the index did not match. */
  "Operator.AutopilotSetConfig": write({ config: autopilotGiven, cas: optional(count) }, gives<boolean>()),
  "Operator.AutopilotHealth": askLeader(gives<OperatorHealth>()),
} as const;

type Table = typeof METHODS;
type Methods = {
  readonly [M in keyof Table]: Table[M] extends Method<infer Request, infer Response, AnsweredBy>
    ? { readonly request: Request; readonly response: Response; readonly by: Table[M]["by"] }
    : never;
};
export type MethodName = keyof Methods;
export type RequestOf<M extends MethodName> = Methods[M]["request"];
export type ResponseOf<M extends MethodName> = Methods[M]["response"];
/** The methods that are answered there. */
export type MethodsBy<By extends AnsweredBy> = { [M in MethodName]: Methods[M]["by"] extends By ? M : never }[MethodName];
