import type { LocalAgent } from "../../agent/discovery/index.ts";
import type { CallerPolicy } from "../../api/callers/index.ts";
import type { HttpServer, SwarmMember } from "../../api/consul/index.ts";
import type { Gossip } from "../../cluster/gossip/index.ts";
import type { RaftNode, RaftStorage, StateMachine } from "../../cluster/raft/index.ts";
import type { DataEncryption } from "../../cluster/storage/index.ts";
import type {
  GrpcClient,
  LogLevel,
  LoopLag,
  Machine,
  MetricRules,
  MetricsView,
  Platform,
  Processes,
  Profiler,
  Signals,
  WebClient,
} from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { Backend } from "../../model/index.ts";
import type { Member, OrchestratorFactory, StateHub } from "../../server/index.ts";
import type { StateStore } from "../../server/state/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { OwnTokens } from "./access/tokens.ts";
import type { AgentIdentity } from "./agent-security.ts";

/** The world a node lives in; what only a real process has may be missing. */
export interface NodePlatform extends Platform {
  readonly metricsView?: MetricsView;
  readonly loopLag?: LoopLag;
  readonly signals?: Signals;
  /** What checks look at the world by. */
  readonly web?: WebClient;
  readonly grpc?: GrpcClient;
  readonly processes?: Processes;
  readonly machine?: Machine;
  readonly profiler?: Profiler;
  readonly setLogLevel?: (level: LogLevel) => void;
  readonly setMetricRules?: (rules: MetricRules) => void;
}

/** The pools that an agent is in. */
export interface Pools {
  readonly lan: Gossip;
  /** On servers only. */
  readonly wan: Gossip | undefined;
}

/** What the storage of a node is opened with. */
export interface StorageRequest {
  /** The data directory; empty: nothing is kept. */
  readonly folder: string;
  /** UUID text from the configuration; empty: the stored one, or a new one. */
  readonly wantedId: string;
  readonly platform: NodePlatform;
  readonly encryption?: DataEncryption | undefined;
}

export interface OpenedStorage extends AsyncDisposable {
  readonly id: NodeId;
  readonly raft: RaftStorage;
}

/** Opens storage and finds out who this server is. `openDisk` in the world, a simulated disk elsewhere. */
export type OpenStorage = (request: StorageRequest) => Promise<OpenedStorage>;

export interface NodeOptions {
  readonly config: RuntimeConfig;
  readonly platform: NodePlatform;
  readonly openStorage?: OpenStorage;
  /** Of the data directory; `platform.files` are its files then. When nothing is said, `data_key_file` decides. */
  readonly encryption?: DataEncryption | undefined;
  /** Reads the configuration anew for `agent/reload` and SIGHUP. Throws `config` when it is at fault; then the old one stays. */
  readonly readConfig?: () => Promise<RuntimeConfig>;
  /** Called when the configuration begins to be read anew; what it gives is disposed when that is over. */
  readonly onReload?: (() => Disposable) | undefined;
  /** Called after each reload with its error, or with `undefined` on success. */
  readonly onReloaded?: ((error: unknown) => Promise<void>) | undefined;
  /** Where checks find the Docker Engine, as `DOCKER_HOST` has it; its usual socket when nothing is said. */
  readonly dockerHost?: string | undefined;
  /** What raft drives; the state itself when nothing is said. A simulation looks on from between the two. */
  readonly machineOf?: (hub: StateHub) => StateMachine;
  /** What schedules services and tasks while this server leads; nothing does when nothing is said. */
  readonly orchestrator?: OrchestratorFactory | undefined;
  /** The certificate that its swarm gave to this agent; it is used where the configuration asks for no TLS between agents of its own. */
  readonly identity?: AgentIdentity | undefined;
  /** Set if `swarm init` or `swarm join` made this agent a node, or if it awaits the unlock key. */
  readonly swarmState?: "member" | "locked" | undefined;
  /** What HTTP asks about this agent's place in a swarm. */
  readonly swarm?: SwarmMember | undefined;
  /** Called on SIGINT, SIGTERM or a request to leave, while servers are reachable. Must not reject. */
  readonly beforeStop?: ((cause: "signal" | "leave") => Promise<void>) | undefined;
}

/** Why a node stopped. */
export type StopReason = "asked" | "left" | "interrupt" | "terminate" | "hurried" | "disk" | "not-joined";

/** Who may have programs on this machine. */
export interface HostAccess {
  /** Rejects with `permission-denied`, and the missing permission as its detail. An empty token stands for the agent's own. */
  checkHost(token: string, access: "read" | "write"): Promise<void>;
  /** The same for what a node does without asking the leader: showing the cluster's events, and founding, joining or leaving a swarm. */
  checkSwarm(token: string, action: "events" | "membership"): Promise<void>;
  /** Who shows a token; empty: nobody knows it. */
  accessorId(token: string): Promise<string>;
}

/** An agent that runs, server or client. Disposing stops it without a word to the others; `leave` says goodbye first. */
export interface RunningAgent extends AsyncDisposable {
  /** The agent's own tokens. */
  readonly tokens: OwnTokens;
  /** `undefined` where access control is off. */
  readonly access: HostAccess | undefined;
  /** Who may use privileged routes on this agent's listeners. */
  readonly callers: CallerPolicy;
  /** As `backend`, for what the agent does by itself: with its own token, where access control is on. */
  readonly ownBackend: Backend;
  readonly id: NodeId;
  readonly name: string;
  readonly datacenter: string;
  /** As it is now: a reload changes some of it. */
  readonly config: RuntimeConfig;
  /** For this agent itself and the clients that ask it: no faster than `limits.rpc_rate` allows. */
  readonly backend: Backend;
  /** `undefined` where gossip is off. */
  readonly pools: Pools | undefined;
  /** Its own services and checks; `undefined` until it has begun. */
  readonly local: LocalAgent | undefined;
  /** As bound; empty without HTTP. */
  readonly httpAddresses: readonly string[];
  readonly http: HttpServer | undefined;
  /** As bound; empty without DNS. */
  readonly dnsAddresses: readonly string[];
  /** Leaves the cluster (this agent is no member any more), then stops. */
  leave(): Promise<void>;
  /** Reads the configuration anew; what can change while running changes. */
  reload(): Promise<void>;
  /** The certificate that the cluster gave to this agent; `undefined`: it has none. */
  readonly identity: AgentIdentity | undefined;
  /** Shows another certificate to other agents from now on. Rejects with `config` when it cannot be used. */
  identify(identity: AgentIdentity): Promise<void>;
  /** Resolves when the node has stopped, with the reason. */
  readonly stopped: Promise<StopReason>;
}

/** A server. Disposing stops it: HTTP first, then the leadership is handed over, the pools, raft, the server port and storage close. */
export interface RunningNode extends RunningAgent {
  readonly raft: RaftNode;
  readonly state: StateStore;
  /** `ip:port` that other servers are told. */
  readonly rpcAddress: string;
  members(): readonly Member[];
}

/** An agent that is no server: it keeps nothing of the store and asks servers. */
export interface RunningClient extends RunningAgent {
  /** How many servers it knows. */
  knownServers(): number;
  /** Asks the servers for a certificate. Rejects with `permission-denied` where they give none, with `unavailable` when none answers. */
  requestIdentity(): Promise<AgentIdentity>;
}
