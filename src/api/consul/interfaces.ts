import type {
  MetricsReader,
  Platform,
  Profiler,
  UnixSocketPermissions,
} from "../../lib/platform/index.ts";
import type { ConsumerReport } from "../../lib/util/consumers.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import type { Authorizer } from "../../model/acl/index.ts";
import type {
  AgentEvent,
  AgentMember,
  CacheControl,
  CachedMethod,
  CheckDefinition,
  CheckTiming,
  CheckTransition,
  FireEventRequest,
  KubernetesEndpoint,
  LocalCheck,
  LocalService,
  MaintenanceRequest,
  MethodRequest,
  MethodResponse,
  ReadinessChecks,
  RequestOutcomes,
  RpcBackend,
  ServiceDefinition,
} from "../../model/index.ts";
import type {
  EngineRequest,
  EngineResponse,
  LogSource,
  StoredBackup,
  TaskLogEvent,
  TaskLogOptions,
} from "../../model/workload/index.ts";
import type { CallerAuthorizationPolicy } from "../callers/index.ts";
import type { ConnectionLimits } from "./connections/connection-limits.ts";
import type { HttpsCredentials, HttpsOptions } from "./connections/https.ts";

/** Fires and lists user events. Implemented by `agent/discovery`. */
export interface UserEventService {
  /**
   * Resolves once the event is sent. Rejects with code `internal` and Consul's message if the event
   * is too large or a filter is invalid.
   */
  fire(event: FireEventRequest): Promise<AgentEvent>;
  /** Returns the recent events that matched this agent, oldest first. */
  recent(): readonly AgentEvent[];
  /**
   * Calls `run` once, on the next event that matches this agent. Dispose of the result to cancel.
   */
  onNext(run: () => void): Disposable;
}

interface JoinOutcome {
  /** The number of addresses joined successfully. */
  readonly joined: number;
  /** The failed addresses. `resolved` is true if name resolution succeeded. */
  readonly errors: readonly {
    readonly address: string;
    readonly message: string;
    readonly resolved: boolean;
  }[];
}

/** The agent's read cache. Implemented by `agent/answers`. */
export interface AgentReadCache {
  /**
   * Reads through the cache. `ageMs` is the time since the entry was last known to be current.
   * Backend errors propagate.
   */
  get<M extends CachedMethod>(
    method: M,
    request: MethodRequest<M>,
    cacheControl: CacheControl,
    onCancel: (cancel: () => void) => void,
  ): Promise<{
    readonly response: MethodResponse<M>;
    readonly hit: boolean;
    readonly ageMs: number;
  }>;
}

/**
 * The services and checks registered with this agent. Implemented by `agent/discovery`. Errors use
 * Consul's messages and codes.
 */
export interface LocalServiceRegistry {
  /**
   * Returns the services that match a filter expression, or all if it is empty. An invalid filter
   * fails with code `internal`.
   */
  services(filter: string): readonly LocalService[];
  /** With `includesRemembered`, also lists the maintenance checks of deregistered instances. */
  checks(filter: string, options?: { readonly includesRemembered: boolean }): readonly LocalCheck[];
  getCheckTiming(checkId: string): CheckTiming;
  /** Returns the checks that determine an instance's health: its own and the node's. */
  checksOf(serviceId: string): readonly LocalCheck[];
  /** Returns a service and its content hash. */
  service(id: string): { readonly service: LocalService; readonly hash: string } | undefined;
  /** Calls `run` once when the service is changed or removed. Dispose of the result to cancel. */
  onService(id: string, run: () => void): Disposable;
  registerService(
    service: ServiceDefinition,
    options: { readonly replaceExistingChecks: boolean; readonly owner?: string },
  ): Promise<void>;
  /** With `owner`, the service stays if it has another one. */
  deregisterService(id: string, owner?: string): Promise<void>;
  registerCheck(check: CheckDefinition): Promise<void>;
  deregisterCheck(id: string): Promise<void>;
  /** Updates a TTL check. If the catalog lacks its service, `token` registers that again. */
  report(
    checkId: string,
    status: "passing" | "warning" | "critical",
    text: string,
    owner?: string,
    token?: string,
  ): Promise<void>;
  /**
   * Returns a check's recent status changes, oldest first, or `undefined` if the check does not
   * exist.
   */
  transitions(checkId: string): readonly CheckTransition[] | undefined;
  serviceMaintenance(id: string, request: MaintenanceRequest): Promise<void>;
  nodeMaintenance(request: MaintenanceRequest): Promise<void>;
  /** Waits until the catalog has the changes so far, while the servers answer. Never rejects. */
  waitForCatalog(): Promise<void>;
}

/** A member that is suspected of having failed and can still refute the suspicion. */
interface MemberSuspicion {
  readonly name: string;
  readonly forMs: number;
  /** The members that reported the suspicion, in order of reporting. */
  readonly accusers: readonly string[];
}

/** This agent's swarm membership. Calls to the cluster use the ACL token of the request. */
export interface SwarmMember {
  /** This agent's swarm node ID, or empty if it is not in a swarm. */
  readonly nodeId?: string;
  /** The Kubernetes API listener. Only servers have one. */
  readonly kubernetes?: { open(adminToken: string): Promise<KubernetesEndpoint> } | undefined;
  /** Handles a request locally. Returns `undefined` if the leader must handle it. */
  response(request: EngineRequest, token: string): Promise<EngineResponse> | undefined;
  /** Returns whether a request carries its own credential and therefore needs no ACL token. */
  needsNoToken(request: EngineRequest): boolean;
  /** Updates the leader's response with this node's local state. */
  refine?(request: EngineRequest, response: EngineResponse): Promise<EngineResponse>;
  /** Stores an archive of project files, so that nodes can copy it. */
  storeFiles?(name: string, archive: AsyncIterable<Uint8Array>): Promise<void>;
  /** Streams task logs from all nodes. */
  taskLogs?(
    of: LogSource,
    options: {
      readonly logOptions: TaskLogOptions;
      readonly token: string;
      readonly signal: AbortSignal;
    },
  ): Promise<AsyncIterable<TaskLogEvent>>;
  /** Streams task logs in Docker's format. Returns `undefined` if this is not a log request. */
  logs(
    request: EngineRequest,
    options: { readonly token: string; readonly signal: AbortSignal },
  ): Promise<EngineResponse | { readonly chunks: AsyncIterable<Uint8Array> }> | undefined;
}

/**
 * The agent operations that the HTTP API needs in addition to the backend. Implemented by
 * `daemon`.
 */
export interface AgentApi {
  /** Returns the `agent/self` response: Config, DebugConfig, Coord, Member, Stats, Meta. */
  self(): Promise<JsonValue>;
  checkReadiness(): Promise<ReadinessChecks>;
  members(options: {
    readonly wan: boolean;
    readonly segment: string;
  }): Promise<readonly AgentMember[]>;
  /** Returns the currently suspected members, or an empty list if the pool does not exist. */
  suspicions(options: { readonly wan: boolean }): readonly MemberSuspicion[];
  /**
   * Joins the LAN or WAN pool through these addresses. A WAN join on a client agent rejects with
   * code `internal`.
   */
  join(addresses: readonly string[], options: { readonly wan: boolean }): Promise<JoinOutcome>;
  /**
   * Marks a failed member as left; `prune` also removes it. Rejects with code `not-found` if the
   * member is unknown.
   */
  forceLeave(name: string, options: { readonly prune: boolean }): Promise<void>;
  readonly events: UserEventService;
  readonly local: LocalServiceRegistry;
  /** Absent if the agent cannot change its swarm membership. */
  readonly swarm?: SwarmMember | undefined;
  /** Absent unless `backup.repository` is set. The caller must authorize each use. */
  readonly backups?: BackupStore | undefined;
  readonly backupDirectory?: BackupDirectory | undefined;
  /** Returns the `agent/host` response, which describes the host machine. */
  host(): Promise<JsonValue>;
  /** Absent if `enable_debug` is off. */
  readonly profiler?: Profiler | undefined;
  /**
   * Returns the CA certificates that sign `auto_encrypt` certificates, in PEM format. The active CA
   * comes first.
   */
  issuingCas?(): readonly string[];
  /** Reloads the configuration. Returns the names of the changed settings that need a restart. */
  reload(): Promise<readonly string[]>;
  /**
   * Leaves the cluster and stops the agent. Resolves when the HTTP handler can respond to the leave
   * request.
   */
  leave(): Promise<void>;
  /** Read-only access to the metrics. */
  readonly metrics: MetricsReader;
}

/** The agent's `backup.directory`. The caller must authorize each use. */
interface BackupDirectory {
  /** A path or URL, or an empty string if the setting is absent. */
  readonly location: string;
  readonly isContinuous: boolean;
  /** Writes a new marker. */
  initialize(): Promise<void>;
}

/** The repository of backups. */
export interface BackupStore {
  create(): Promise<void>;
  /** Returns the backups, oldest first. `onIncomplete` is told why some are omitted. */
  list(caller: string, onIncomplete?: (problem: string) => void): Promise<readonly StoredBackup[]>;
  /** Returns the archive of the backup with an ID or ID prefix. */
  read(id: string, caller: string): Promise<AsyncIterable<Uint8Array>>;
}

/** Limits per client address. 0 means unlimited. */
export interface ClientLimitSettings {
  /** `limits.http_max_conns_per_client` */
  readonly connections: number;
  /** Requests per second: `limits.http_max_requests_per_client` */
  readonly requests: number;
  /** Bytes per second, sent and received: `limits.http_max_bytes_per_client` */
  readonly bytes: number;
}

/** Configuration of the HTTP API, with defaults applied. */
export interface HttpConfig {
  /** `acl.enabled`. */
  readonly accessControl: boolean;
  /** Whether this datacenter replicates its ACLs from another. */
  readonly copiesAcls?: boolean;
  /** The effective `acl.default_policy` and `acl.down_policy`, which responses report. */
  readonly aclPolicies?: { readonly default: string; readonly down: string };
  readonly datacenter: string;
  readonly nodeName: string;
  /** The agent version that the web UI displays. */
  readonly version: string;
  /** The `ui` setting: serve the web UI and redirect `/` to it. */
  readonly ui: boolean;
  /** `ui_config.content_path`: the UI's path, with leading and trailing slashes. */
  readonly uiContentPath: string;
  /** `-dev`: indent every JSON response. */
  readonly alwaysPretty: boolean;
  /** `http_config.response_headers`. */
  readonly responseHeaders: Readonly<Record<string, string>>;
  /** `http_config.block_endpoints`: prefixes of paths. */
  readonly blockEndpoints: readonly string[];
  /** `http_config.allow_write_http_from`: CIDR blocks. If empty, any address may write. */
  readonly allowWriteHttpFrom: readonly string[];
  readonly clientLimits: ClientLimitSettings;
  readonly connectionLimits?: ConnectionLimits;
  /** `limits.kv_max_value_size`, bytes. */
  readonly kvMaxValueBytes: number;
  /** `limits.txn_max_req_len`, bytes. */
  readonly txnMaxBytes: number;
  /** `default_query_time`, milliseconds. */
  readonly defaultQueryTimeMs: number;
  /** `max_query_time`, milliseconds. */
  readonly maxQueryTimeMs: number;
  /** `unix_sockets`: ownership and permissions of Unix sockets. */
  readonly unixSocket: UnixSocketPermissions;
  /** `disable_http_unprintable_char_filter`: allow writing keys that contain control characters. */
  readonly disableUnprintableCharFilter: boolean;
  /**
   * `translate_wan_addrs`: report WAN addresses for nodes and services in other datacenters, and
   * indicate this in a response header.
   */
  readonly translateWanAddrs: boolean;
  /** The `discovery_max_stale` setting in milliseconds, or 0 if disabled. */
  readonly discoveryMaxStaleMs: number;
}

/** The agent's ACL operations. Implemented by `daemon`. */
export interface AgentAclService {
  /**
   * Resolves a token to its authorizer. Rejects with code `permission-denied` if the token is
   * unknown, or `unavailable` if it cannot be checked.
   */
  authorizer(token: string): Promise<Authorizer>;
  /** Sets one of the agent's tokens. Rejects with code `not-found` if `name` is unknown. */
  setToken(name: string, token: string): Promise<{ readonly isPersisted: boolean }>;
}

/** The programs that report to this agent which versions of keys and services they use. */
export interface AgentConsumers {
  find(id: string): ConsumerReport | undefined;
  update(id: string, sequence: number, report: ConsumerReport): void;
  remove(id: string): void;
  hasTurn(id: string): boolean;
  waitForTurn(id: string): Promise<void>;
}

export interface HttpOptions {
  readonly backend: RpcBackend;
  readonly agent: AgentApi;
  /** If omitted, all requests are allowed. */
  readonly access?: AgentAclService | undefined;
  /** Determines which callers may use privileged routes. If omitted, all callers may. */
  readonly callers?: CallerAuthorizationPolicy | undefined;
  /** Receives the outcomes of requests for keys, sessions and discovery. */
  readonly outcomes?: RequestOutcomes | undefined;
  /** If omitted, the `cached` parameter is ignored. */
  readonly cache?: AgentReadCache | undefined;
  /** If omitted, the reports of consumers are refused. */
  readonly consumers?: AgentConsumers | undefined;
  readonly config: HttpConfig;
  readonly platform: Pick<Platform, "clock" | "random" | "log" | "metrics" | "audit">;
  /**
   * Addresses to listen on: `ip:port`, `[ip6]:port` or `unix:///path`. Port 0 selects a free port.
   */
  readonly listenAddresses: readonly string[];
  /** The file of the network namespace to listen in, if it is not the agent's own. */
  readonly namespace?: string | undefined;
  /** Optional HTTPS listeners. At least one HTTP or HTTPS address is required. */
  readonly secure?: HttpsOptions | undefined;
}

export interface HttpServer extends AsyncDisposable {
  /** The bound HTTP addresses with their actual ports, in the order of `listenAddresses`. */
  readonly addresses: readonly string[];
  /** The bound HTTPS addresses. */
  readonly secureAddresses: readonly string[];
  /**
   * Replaces the TLS credentials for new connections. Throws an error with code `config` and keeps
   * the old credentials if the new ones are invalid.
   */
  changeCredentials(credentials: HttpsCredentials): void;
  /** Updates the per-client limits. */
  limitClients(settings: ClientLimitSettings): void;
}
