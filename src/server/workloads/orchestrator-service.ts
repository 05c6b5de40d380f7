import type { Logger, OutboundHttpClient, Platform } from "../../lib/platform/index.ts";
import type { PageStream } from "../../lib/util/page-stream.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type {
  ClusterProblem,
  KvEntry,
  MethodName,
  MethodRequest,
  MethodResponse,
  MethodsWith,
  NamedCondition,
  OverviewNode,
  Rollout,
  TaskUsageSource,
  WriteLabel,
  WriteOrigin,
} from "../../model/index.ts";
import type {
  NodeDescription,
  PlanResult,
  PlanStep,
  ServiceCondition,
  TaskReport,
  WorkloadChange,
  WorkloadTable,
  WorkloadWriteResult,
} from "../../model/workload/index.ts";
import type { AclEnforcer } from "../access/access.ts";
import type { Member } from "../member.ts";
import type { WorkloadStateView } from "../state/index.ts";

/** Streams the chunks that `produce` yields, within the server's limits for large reads. */
export type ChunkStreamOpener = (
  produce: () => Iterable<Uint8Array | undefined>,
) => PageStream<Uint8Array>;

export type OrchestratorMethod = Exclude<MethodName, MethodsWith<{ orchestrator: "none" }>>;

/** The server facilities for one call, which has already passed its method's ACL check. */
export interface OrchestratorCall {
  /** The ACL checks that depend on the objects that the call reads or writes. */
  readonly access: Pick<
    AclEnforcer,
    | "checkPrivilege"
    | "checkHostTask"
    | "createStreamCheck"
    | "getWritePrivileges"
    | "getPrivileges"
  >;
  /** Set if the caller accepts a response in pages. */
  readonly openChunks?: ChunkStreamOpener | undefined;
}

/** Handles any of the given methods. */
export type OrchestratorHandler<Methods extends OrchestratorMethod = OrchestratorMethod> = <
  M extends Methods,
>(
  method: M,
  request: MethodRequest<M>,
  call: OrchestratorCall,
) => Promise<MethodResponse<M>>;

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
  readonly handle: OrchestratorHandler;
  /**
   * Summarizes the services and nodes, or resolves with `undefined` if there is no swarm. Unlike
   * the other methods, it is also called on followers.
   */
  summarize(): Promise<WorkloadSummary | undefined>;
  /** Asks a node, through a gossip event, for the last log lines of a problem's task. */
  readLogTail?(
    problem: ClusterProblem,
    fireEvent: (name: string, payload: Uint8Array) => void,
  ): Promise<readonly string[]>;
  /** Returns the problems that nodes have reported to this server as their leader. */
  listNodeProblems(): Promise<readonly ClusterProblem[]>;
  /** Returns the services whose requests keep failing. Empty on a follower. */
  listRequestProblems(): Promise<readonly ClusterProblem[]>;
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
  /** When the certificate in each secret of a route expires, in Unix milliseconds. */
  readonly certificateExpiries?: ReadonlyMap<string, number>;
}

/** A volume that has backup labels. */
export interface VolumeBackupSummary {
  readonly volume: string;
  /** Unix time of the last backup, or of the volume's creation if there is none. */
  readonly savedAt: number;
  readonly isMissed: boolean;
}

/** The server facilities that the orchestrator depends on: the store, the member list and Raft. */
export interface OrchestratorContext {
  readonly platform: Platform & { readonly web?: OutboundHttpClient };
  readonly logger: Logger;
  readonly datacenter: string;
  /** This server's agent ID. */
  readonly agentId: string;
  readonly usage: TaskUsageSource;
  /** Whether new nodes keep the IDs under which a store-only cluster lists their agents. */
  readonly derivesNodeIds?: boolean;
  /** Whether this server is a manager of a swarm, whose administration is always restricted. */
  readonly isSwarm?: boolean;
  /** See `ServerSettings.checkMayRunWorkloads`. */
  readonly checkMayRunWorkloads?: (() => void) | undefined;
  /** Replaces the gossip key on all live members. Rejects if one of them does not confirm a step. */
  rotateGossipKey?(): Promise<void>;
  /** Returns the current state of all swarm objects. */
  view(): WorkloadStateView;
  /** Reports whether workloads, volumes or node credentials depend on the orchestrator. */
  isInUse?(): boolean;
  /** Iterates over a snapshot of the keys that sessions have locked. */
  listLockedKeys?(): Iterable<KvEntry>;
  /** Asks the agents of a store-only cluster for their descriptions. The keys are agent IDs. */
  describeMembers?(): Promise<ReadonlyMap<string, NodeDescription>>;
  /** Returns a number that rises whenever a snapshot replaces the state. */
  stateGeneration?(): number;
  /** Returns the epoch of the log if the cluster has been recovered, which keeps its ID. */
  getRecoveryEpoch?(): string | undefined;
  /**
   * Calls `changed` once, in the event-loop tick after a commit changes one of the specified
   * tables. By default, it watches every table except `resources`.
   */
  onceChanged(changed: () => void, tables?: readonly WorkloadTable[]): Disposable;
  /**
   * Writes a batch, all or nothing if `atomic`. Rejects with code `not-leader`, `no-leader` or
   * `unavailable`. Rejects with code `quota` if the store has no room for some of the changes; the
   * rest of a non-atomic batch is still written. Without `label`, new rows are upkeep of the
   * cluster, and the writer promises that its updates only record a status.
   */
  write(
    changes: readonly WorkloadChange[],
    options: {
      readonly atomic: boolean;
      /** The client's write that an atomic batch completes. Controllers have none. */
      readonly origin?: WriteOrigin | undefined;
      readonly label?: ((change: WorkloadChange) => WriteLabel) | undefined;
    },
  ): Promise<WorkloadWriteResult>;
  /**
   * Commits the steps of a plan independently of each other. A step is skipped if any of its
   * changes conflicts, or if the store is no longer in `epoch`. Rejects with the same errors as
   * `write`.
   */
  commitPlan(steps: readonly PlanStep[], epoch: string): Promise<PlanResult>;
  /** Reports whether the quota has room for `count` changes like this one. */
  hasRoom?(change: WorkloadChange, label: WriteLabel, count: number): boolean;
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
