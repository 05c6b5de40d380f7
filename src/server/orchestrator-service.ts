import type { Logger, Platform } from "../lib/platform/index.ts";
import type { PageStream } from "../lib/util/page-stream.ts";
import type { Scope } from "../lib/util/scope.ts";
import type {
  ClusterProblem,
  MethodRequest,
  MethodResponse,
  NamedCondition,
  ObjectDeletePrivileges,
  ObjectWritePrivileges,
  OverviewNode,
  ResourceWriteResult,
  Rollout,
  TaskUsageSource,
} from "../model/index.ts";
import type {
  ControlMethod,
  ControlRequest,
  ControlResponseValue,
  ControlResult,
  EngineRequest,
  EngineResponse,
  NodeAdmissionRequest,
  NodeAdmissionResult,
  NodeDescription,
  NodeReport,
  NodeReportResult,
  PendingTaskStream,
  PolicyUpdate,
  PolicyUpdateRequest,
  ReceivedFrames,
  RoutingTableUpdate,
  RoutingUpdateRequest,
  ServiceCondition,
  StaleNodesRequest,
  StaleNodesResponse,
  StreamFrame,
  StreamRequest,
  StreamSendResult,
  TaskLogChunk,
  TaskReport,
  TaskRow,
  TaskSpec,
  TRANSFER_METHODS,
  WorkloadChange,
  WorkloadQueryClient,
  WorkloadTable,
  WorkloadWriteResult,
} from "../model/workload/index.ts";
import type { Member } from "./member.ts";
import type { WorkloadStateView, WriteOrigin } from "./state/index.ts";

/** Streams the chunks that `produce` yields, within the server's limits for large reads. */
export type ChunkStreamOpener = (
  produce: () => Iterable<Uint8Array | undefined>,
) => PageStream<Uint8Array>;

/**
 * The orchestrator's interface to the server, which calls it only on the leader. `daemon`
 * supplies it.
 */
export interface OrchestratorService {
  /**
   * Called once this server is the leader and has applied all earlier entries. Background work
   * stops when the scope closes.
   */
  start(term: Scope): void | Promise<void>;
  /**
   * Activates workloads if they are inactive, and waits for the agents to become nodes. Absent if
   * workloads are always active. Rejects if `store_only` forbids it.
   */
  activate?(): Promise<void>;
  /**
   * `checkHost` is called before a write that grants host privileges, and throws to deny it. With
   * `openChunks`, the response to a request that accepts bytes may have `more`.
   */
  request(
    request: EngineRequest,
    checkHost?: () => void,
    openChunks?: ChunkStreamOpener,
  ): Promise<EngineResponse>;
  control<M extends ControlMethod>(
    method: M,
    request: ControlRequest<M>,
    checkHost?: () => void,
  ): Promise<ControlResult<ControlResponseValue<M>>>;
  /** Validates and stores a Kubernetes object. */
  writeObject(
    request: MethodRequest<"Kubernetes.Write">,
    privileges: ObjectWritePrivileges,
  ): Promise<ResourceWriteResult>;
  deleteObject(
    request: MethodRequest<"Kubernetes.Delete">,
    privileges: ObjectDeletePrivileges,
  ): Promise<ResourceWriteResult>;
  convertObjects(
    request: MethodRequest<"Kubernetes.Convert">,
  ): Promise<MethodResponse<"Kubernetes.Convert">>;
  readonly query: WorkloadQueryClient;
  report(report: NodeReport): Promise<NodeReportResult>;
  /**
   * Summarizes the services and nodes, or resolves with `undefined` if there is no swarm. Unlike
   * the other methods, it is also called on followers.
   */
  summarize(): Promise<WorkloadSummary | undefined>;
  /** Returns, by node ID, why each port such as `8080/tcp` is closed. It is empty on a follower. */
  listClosedPorts(): Promise<ReadonlyMap<string, Readonly<Record<string, string>>>>;
  /** Returns the route backends, as `ID:PORT`, that refuse connections. Empty on a follower. */
  listRefusingUpstreams(): Promise<readonly string[]>;
  admit(admission: NodeAdmissionRequest): Promise<NodeAdmissionResult>;
  /**
   * Adds task output to a log session. Resolves with `false` if the session no longer has a reader.
   */
  publishLogs(session: string, chunks: readonly TaskLogChunk[]): Promise<boolean>;
  /**
   * Returns a log session's buffered output, waiting up to `waitMs` for some. `begin` creates the
   * session.
   */
  takeLogs(request: {
    readonly session: string;
    readonly begin: boolean;
    readonly waitMs: number;
  }): Promise<readonly TaskLogChunk[]>;
  readonly streams: StreamService;
  readonly transfers: TransferService;
  readonly deliveries: {
    /** `ask` makes the given nodes call `Delivery.Offer`. */
    request(
      request: MethodRequest<"Delivery.Request">,
      ask: (nodeIds: readonly string[]) => void,
    ): Promise<MethodResponse<"Delivery.Request">>;
    offer(request: MethodRequest<"Delivery.Offer">): Promise<MethodResponse<"Delivery.Offer">>;
    keep(request: MethodRequest<"Delivery.Keep">): Promise<MethodResponse<"Delivery.Keep">>;
  };
  /** Allocates a network address for a standalone container. */
  attach(request: {
    readonly nodeId: string;
    readonly networkId: string;
    readonly address: string;
    /**
     * If true, allocates an address for the node itself instead of a container. This is allowed on
     * any overlay network, even one that is not attachable.
     */
    readonly isNode?: boolean | undefined;
  }): Promise<string>;
  /** Publishes the DNS names of an attached container on the network. */
  nameAttached(request: {
    readonly nodeId: string;
    readonly networkId: string;
    readonly address: string;
    readonly names: readonly string[];
  }): Promise<void>;
  detach(request: {
    readonly nodeId: string;
    readonly networkId: string;
    readonly address: string;
  }): Promise<void>;
  /**
   * Long-polls for routing table updates. Returns when the table differs from the version that the
   * node has, or when the wait times out.
   */
  traffic(request: RoutingUpdateRequest): Promise<RoutingTableUpdate>;
  /** Long-polls for changes to the network policies and to the pods that they can select. */
  policies(request: PolicyUpdateRequest): Promise<PolicyUpdate>;
  /** Lists the nodes whose routes or policies may still name a task that is gone. */
  listStaleNodes(request: StaleNodesRequest): Promise<StaleNodesResponse>;
  /**
   * Drains traffic from a task. Resolves with `true` when no node routes to it, or `false` after
   * `waitMs`.
   */
  retire(request: { readonly taskId: string; readonly waitMs: number }): Promise<boolean>;
}

/** The orchestrator's part of the cluster overview, before any limit or filter is applied. */
export interface WorkloadSummary {
  readonly problems: readonly ClusterProblem[];
  readonly rollouts: readonly Rollout[];
  readonly nodes: readonly OverviewNode[];
  readonly services: number;
  readonly conditions: readonly NamedCondition<ServiceCondition>[];
  /** The problem subjects that lack any ready task, or that repeat a failed run of a job. */
  readonly unavailable: ReadonlySet<string>;
  /** The problem subjects whose rollout waits for a task to become ready. */
  readonly updating: ReadonlySet<string>;
  readonly runningTasks: number;
  readonly backups: readonly VolumeBackupSummary[];
}

/** A volume that has backup labels. */
export interface VolumeBackupSummary {
  readonly volume: string;
  /** Unix time of the last backup, or of the volume's creation if there is none. */
  readonly savedAt: number;
  readonly isMissed: boolean;
}

/** Moves, exports and imports volumes. */
type TransferService = {
  readonly [M in keyof typeof TRANSFER_METHODS]: (
    request: MethodRequest<M>,
  ) => Promise<MethodResponse<M>>;
};

/** Relays streams between clients and tasks. See `STREAM_METHODS`. */
interface StreamService {
  /**
   * `checkAccess` is called for as long as the stream is open, and so is `checkHost` if the task
   * has host privileges. Both throw to deny access.
   */
  open(
    request: StreamRequest,
    hooks: {
      readonly checkAccess: () => void;
      readonly checkHost: () => void;
      readonly wakeNode: (nodeId: string) => void;
    },
  ): Promise<string>;
  accept(nodeId: string): Promise<readonly PendingTaskStream[]>;
  send(key: string, frames: readonly StreamFrame[]): Promise<StreamSendResult>;
  receive(key: string): Promise<ReceivedFrames>;
  keepAlive(key: string): Promise<boolean>;
  close(key: string): void;
}

/** The server facilities that the orchestrator depends on: the store, the member list and Raft. */
export interface OrchestratorContext {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly datacenter: string;
  /** This server's agent ID. */
  readonly agentId: string;
  readonly usage: TaskUsageSource;
  /** Whether new nodes keep the IDs under which a store-only cluster lists their agents. */
  readonly derivesNodeIds?: boolean;
  /** Returns the newest log version that this server may write. */
  logVersion(): number;
  /** Returns the current state of all swarm objects. */
  view(): WorkloadStateView;
  /** Reports whether workloads, volumes or node credentials depend on the orchestrator. */
  isInUse?(): boolean;
  /** Asks the agents of a store-only cluster for their descriptions. The keys are agent IDs. */
  describeMembers?(): Promise<ReadonlyMap<string, NodeDescription>>;
  /** Returns a number that rises whenever a snapshot replaces the state. */
  stateGeneration?(): number;
  /**
   * Calls `changed` once, in the event-loop tick after a commit changes one of the specified
   * tables. By default, it watches every table except `resources`.
   */
  onceChanged(changed: () => void, tables?: readonly WorkloadTable[]): Disposable;
  /**
   * Writes a batch, all or nothing if `atomic`. Rejects with code `not-leader`, `no-leader` or
   * `unavailable`. Rejects with code `quota` if the store has no room for some of the changes; the
   * rest of a non-atomic batch is still written. `origin` defaults to `leader`.
   */
  write(
    changes: readonly WorkloadChange[],
    options: { readonly atomic: boolean; readonly origin?: WriteOrigin },
  ): Promise<WorkloadWriteResult>;
  /** Reports whether the quota has room to replace all these tasks of one service with `spec`. */
  hasRoomToUpdate?(tasks: readonly TaskRow[], spec: TaskSpec): boolean;
  /** Writes task statuses. Rejects with the same errors as `write`. */
  report(reports: readonly TaskReport[]): Promise<WorkloadWriteResult>;
  /** Returns this datacenter's agents and servers, according to gossip and Raft. */
  members(): readonly Member[];
  /** Registers a listener for members that join, change, fail, leave or are reaped. */
  onMembersChanged(listener: () => void): Disposable;
  /**
   * Returns the agent IDs of servers that are not responding to this leader. Raft detects this
   * sooner than gossip, especially for the previous leader.
   */
  unresponsiveServers(): ReadonlySet<string>;
  /**
   * Removes another server from the Raft configuration. Does nothing if that server is not a
   * member. Rejects with the same errors as `write`.
   */
  removeServer(agentId: string): Promise<void>;
  /** Broadcasts a gossip event to this datacenter's agents. */
  fireEvent(name: string, payload: Uint8Array): void;
  /** Returns the leader's agent ID, or `undefined` if there is no leader. */
  leader(): string | undefined;
}

export type OrchestratorFactory = (context: OrchestratorContext) => OrchestratorService;
