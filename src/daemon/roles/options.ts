import type { LocalAgent } from "../../agent/discovery/index.ts";
import type { CallerAuthorizationPolicy } from "../../api/callers/index.ts";
import type { HttpServer, SwarmMember } from "../../api/consul/index.ts";
import type { GossipService } from "../../cluster/gossip/index.ts";
import type { RaftNode, RaftStorage, StateMachine } from "../../cluster/raft/index.ts";
import type { DataEncryption, UnusedFiles } from "../../cluster/storage/index.ts";
import type {
  EventLoopLagMonitor,
  GrpcClient,
  HostInfoProvider,
  LogLevel,
  MetricFilterRules,
  MetricsReader,
  OsSignalSource,
  OutboundHttpClient,
  Platform,
  ProcessRunner,
  Profiler,
} from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type {
  Answers,
  MethodRequest,
  MethodResponse,
  ReadinessChecks,
  RefusedAgent,
  RpcBackend,
} from "../../model/index.ts";
import type {
  KubernetesAuthority,
  Member,
  OrchestratorFactory,
  ReadFloors,
  StateEventPublisher,
} from "../../server/index.ts";
import type { StateStore } from "../../server/state/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { RecoveryService } from "../recovery/index.ts";
import type { AgentTokenStore } from "./access/tokens.ts";
import type { AgentIdentity } from "./agent-security.ts";

/**
 * The platform that a node runs on. Features that only a real process has are optional, so that
 * simulations can omit them.
 */
export interface NodePlatform extends Platform {
  readonly metricsView?: MetricsReader;
  readonly loopLag?: EventLoopLagMonitor;
  readonly signals?: OsSignalSource;
  /** Clients that health checks use. */
  readonly web?: OutboundHttpClient;
  readonly grpc?: GrpcClient;
  readonly processes?: ProcessRunner;
  readonly machine?: HostInfoProvider;
  readonly profiler?: Profiler;
  readonly setLogLevel?: (level: LogLevel) => void;
  readonly setMetricRules?: (rules: MetricFilterRules) => void;
}

/** The gossip pools that an agent belongs to. */
export interface GossipPools {
  readonly lan: GossipService;
  /** The WAN pool, which only servers join. */
  readonly wan: GossipService | undefined;
  /** Returns how often the LAN pool has refused a server of another cluster. */
  readonly countClusterRefusals?: () => number;
  readonly listRefusedAgents?: () => readonly RefusedAgent[];
}

/** The parameters for opening a node's storage. */
export interface OpenStorageOptions {
  /** The data directory, or empty for in-memory storage. */
  readonly directory: string;
  /** The configured node ID. If empty, the stored ID is used or a new one is generated. */
  readonly wantedId: string;
  /** Reports whether the cluster may have other servers. Called only if the storage is damaged. */
  readonly expectsPeers?: () => Promise<boolean>;
  readonly platform: NodePlatform;
  readonly encryption?: DataEncryption | undefined;
}

export interface OpenedStorage extends AsyncDisposable {
  /** The log version of the data directory when it was opened, if it has one. */
  readonly logVersion?: number | undefined;
  readonly id: NodeId;
  readonly raft: RaftStorage;
  readonly unused?: UnusedFiles | undefined;
}

/**
 * Opens storage and determines the server's ID. This is `openNodeStorage` in production and a
 * simulated disk in tests.
 */
type StorageOpener = (request: OpenStorageOptions) => Promise<OpenedStorage>;

export interface NodeOptions {
  /** Stops the agent and starts it again in this process. Runs `between` while it is stopped. */
  readonly restart?: (between: () => Promise<void>) => Promise<void>;
  readonly config: RuntimeConfig;
  readonly platform: NodePlatform;
  readonly openStorage?: StorageOpener;
  /**
   * Encryption of the data directory. If set, `platform.files` must be `encryption.files`. By
   * default, it is configured from `data_key_file`.
   */
  readonly encryption?: DataEncryption | undefined;
  /**
   * Re-reads the configuration for `agent/reload` and SIGHUP. Throws a `config` error if the new
   * configuration is invalid, in which case the old configuration stays in effect.
   */
  readonly readConfig?: () => Promise<RuntimeConfig>;
  /** Called when a reload starts. The returned object is disposed when the reload ends. */
  readonly onReload?: (() => Disposable) | undefined;
  /** Called after each reload with its error, or with `undefined` on success. */
  readonly onReloaded?: ((error: unknown) => Promise<void>) | undefined;
  /**
   * The Docker Engine address for Docker checks, in `DOCKER_HOST` format. Defaults to the standard
   * socket.
   */
  readonly dockerHost?: string | undefined;
  /**
   * Creates the Raft state machine, which defaults to the state store. Simulations use this hook to
   * observe commands.
   */
  readonly machineOf?: (hub: StateEventPublisher) => StateMachine;
  /** Makes a simulated server report an older log version, as one that awaits its upgrade. */
  readonly logVersion?: number | undefined;
  /** The state of the agent's `ReadFloor`, which outlives a change of role. */
  readonly readFloors?: ReadFloors | undefined;
  /**
   * Creates the orchestrator that schedules services and tasks while this server is the leader. If
   * absent, nothing is scheduled.
   */
  readonly orchestrator?: OrchestratorFactory | undefined;
  /**
   * The certificate that the swarm issued to this agent. It is used unless the configuration sets
   * up its own TLS between agents.
   */
  readonly identity?: AgentIdentity | undefined;
  /**
   * `member` if the agent became a swarm node through `swarm init` or `swarm join`, or `locked` if
   * the agent is waiting for the unlock key.
   */
  readonly swarmState?: "member" | "locked" | undefined;
  /** Whether the agent has left its swarm or is locked, and so has no cluster to protect. */
  readonly isOutsideCluster?: boolean | undefined;
  /** The ACL token that the swarm has issued to this node. */
  readonly issuedToken?: string | undefined;
  /** Gives the HTTP API access to this agent's swarm membership. */
  readonly swarm?: SwarmMember | undefined;
  /**
   * Called when the agent receives SIGINT, SIGTERM or a request to leave, before it disconnects
   * from the servers. Must not reject.
   */
  readonly beforeStop?: ((cause: "signal" | "leave") => Promise<void>) | undefined;
}

/** Why a node stopped. */
export type StopReason =
  | "asked"
  | "left"
  | "interrupt"
  | "terminate"
  | "hurried"
  | "disk"
  | "not-joined"
  | "restart-failed";

/** Authorizes access to containers on this host. */
export interface HostAccessAuthorizer {
  /**
   * Checks a token's access to the host. Rejects with a `permission-denied` error whose detail
   * names the missing permission. If the token is empty, the agent's own token is checked.
   */
  checkHost(token: string, access: "read" | "write"): Promise<void>;
  /**
   * Checks a token's permission for swarm actions that do not go through the leader: reading
   * cluster events, and creating, joining or leaving a swarm. Rejects like `checkHost`.
   */
  checkSwarm(token: string, action: "events" | "membership" | "change"): Promise<void>;
  /** Returns a token's accessor ID and name, which are empty if it cannot be resolved. */
  identify(token: string): Promise<{ readonly accessorId: string; readonly tokenName: string }>;
}

/**
 * A running server or client agent. Disposing stops it without notifying the cluster; `leave`
 * leaves gracefully first.
 */
export interface RunningAgent extends AsyncDisposable {
  /** The agent's own tokens. */
  readonly tokens: AgentTokenStore;
  /** `undefined` if ACLs are disabled. */
  readonly access: HostAccessAuthorizer | undefined;
  /** The policy that decides which clients may use privileged routes on this agent's listeners. */
  readonly callers: CallerAuthorizationPolicy;
  /** Throws an error with code `permission-denied` if this agent may not start or enter tasks. */
  readonly checkMayRunWorkloads: () => void;
  /**
   * Like `backend`, but uses the agent token if ACLs are enabled. For the agent's own operations.
   */
  readonly ownBackend: RpcBackend;
  /** The answers that the agent keeps for DNS. */
  readonly answers: Answers;
  readonly id: NodeId;
  readonly name: string;
  readonly datacenter: string;
  /** The current configuration, including reloaded settings. */
  readonly config: RuntimeConfig;
  /** The RPC backend for this agent and its API clients, rate-limited by `limits.rpc_rate`. */
  readonly backend: RpcBackend;
  /** `undefined` if gossip is disabled. */
  readonly pools: GossipPools | undefined;
  /** The local services and checks; `undefined` until they have started. */
  readonly local: LocalAgent | undefined;
  /** The bound HTTP addresses; empty if HTTP is disabled. */
  readonly httpAddresses: readonly string[];
  readonly http: HttpServer | undefined;
  /**
   * Opens the HTTP API for tasks, optionally in another network namespace. It is `undefined` during
   * a migration, because Consul would not enforce their tokens.
   */
  readonly openTaskEndpoint:
    | ((address: string, namespace?: string) => Promise<HttpServer>)
    | undefined;
  /** The bound DNS addresses; empty if DNS is disabled. */
  readonly dnsAddresses: readonly string[];
  /** Leaves the cluster, then stops. */
  leave(): Promise<void>;
  /** Applies the reloadable settings again. Returns the changed ones that need a restart. */
  reload(): Promise<readonly string[]>;
  /** The certificate that the cluster issued to this agent, if any. */
  readonly identity: AgentIdentity | undefined;
  /**
   * The CAs that issue `auto_encrypt` certificates, in PEM format. Empty if `auto_encrypt` is
   * disabled.
   */
  readonly issuingCas: readonly string[];
  /**
   * Switches to a new certificate for connections with other agents. Rejects with code `config` if
   * it is unusable.
   */
  identify(identity: AgentIdentity): Promise<void>;
  /** Asks the server at an RPC address for the gossip keys, without the need for gossip. */
  fetchGossipKeys(
    address: string,
    request: MethodRequest<"Swarm.GossipKeys">,
  ): Promise<MethodResponse<"Swarm.GossipKeys">>;
  /** Resolves when the node has stopped, with the reason. */
  readonly stopped: Promise<StopReason>;
}

/**
 * A running server. Disposing stops HTTP, transfers leadership, and then closes the pools, Raft,
 * the RPC port and storage.
 */
export interface RunningServer extends RunningAgent {
  readonly raft: RaftNode;
  readonly state: StateStore;
  /** The `ip:port` advertised to other servers. */
  readonly rpcAddress: string;
  members(): readonly Member[];
  /** Returns whether `leave` has confirmed this server's removal from the Raft configuration. */
  hasLeftRaft(): boolean;
  loadRecovery(): Promise<RecoveryService>;
  checkReadiness(): Promise<ReadinessChecks>;
  loadKubernetesAuthority(): Promise<KubernetesAuthority>;
}

/** A running client agent, which stores no cluster state and forwards requests to servers. */
export interface RunningClient extends RunningAgent {
  /** Returns the number of known servers. */
  knownServers(): number;
  /**
   * Requests a certificate from the servers. Rejects with code `permission-denied` if they do not
   * issue one, or `unavailable` if none responds.
   */
  requestIdentity(): Promise<AgentIdentity>;
}
