import type { JsonObject } from "../../lib/util/json.ts";
import type {
  Assignments,
  LogLine,
  MissingCapabilities,
  NetworkRow,
  NodeReport,
  PortConfig,
  ReadResponse,
  TaskLogOptions,
  TaskRow,
} from "../../model/index.ts";

/** The server API that the task runner uses. */
export interface RunnerClient {
  /**
   * Long-polls this node's assignments. Resolves when the index exceeds `minIndex`, or after a few
   * minutes with the current state. Never returns stale state. Rejects if no server is reachable.
   */
  assignments(minIndex: number, signal: AbortSignal): Promise<ReadResponse<Assignments>>;
  /** Sends a status report. `known` is false if this node is not in the cluster. */
  report(report: NodeReport): Promise<{ readonly known: boolean }>;
}

/** A running task, as registered in the service catalog. */
export interface TaskInstance {
  readonly id: string;
  readonly service: string;
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  /** Empty to use the node's address. */
  readonly address: string;
  /** 0 if the task has no port. */
  readonly port: number;
  /** Whether the task has a health check, in which case it runs only while it is healthy. */
  readonly hasHealthCheck: boolean;
}

/** Registers tasks with the local agent. */
export interface TaskRegistrar {
  register(instance: TaskInstance): void;
  /** Resolves when the instance has been removed from the catalog. */
  deregister(id: string): Promise<void>;
  /**
   * Removes a task from ingress load balancing. Resolves when its requests have drained or the
   * service's drain timeout expires.
   */
  retire(task: TaskRow): Promise<void>;
}

/** Provides overlay networks, which connect containers across nodes. */
export interface SharedNetworks {
  /**
   * The host's DNS servers, which containers use for names that the gateway resolver does not know.
   * `undefined` if there is no gateway resolver, in which case the engine resolves only local
   * containers.
   */
  readonly nameServers: readonly string[] | undefined;
  /**
   * Returns the engine settings for creating an overlay network. Rejects with a `KvorumError` if
   * this node cannot support it.
   */
  getDriverSettings(network: NetworkRow): Promise<{
    readonly Driver: string;
    readonly Options: Readonly<Record<string, string>>;
    readonly IPAM: JsonObject;
  }>;
  /** Recovers lost network state from the entries of Docker's `GET /networks`. */
  adopt(listed: readonly JsonObject[]): Promise<void>;
  /**
   * Announces that a task container with this address (without a prefix length) is about to be
   * created.
   */
  expect(networkId: string, address: string): void;
  /**
   * Reports the addresses (without prefix lengths) that local containers hold on a network at agent
   * startup. This node's other addresses are released.
   */
  keepAddresses(networkId: string, addresses: ReadonlySet<string>): Promise<void>;
  /** Publishes the DNS names of the local container with this address (without a prefix length). */
  nameAttached(networkId: string, address: string, names: readonly string[]): Promise<unknown>;
  /**
   * Registers a listener for the attachable networks that the engine must provide to standalone
   * containers.
   */
  onAttachable(listener: (networks: readonly NetworkRow[]) => void): void;
}

/** A task together with the secrets, configs and networks that it needs. */
export interface TaskAssignment {
  readonly task: TaskRow;
  readonly assigned: Omit<Assignments, "tasks" | "node">;
}

/** Runtime information about a started task. */
export interface TaskRuntimeInfo {
  readonly containerId: string;
  readonly pid: number;
  readonly exitCode: number | undefined;
  /** The host ports that the task has bound. */
  readonly ports: readonly PortConfig[];
  /** The address at which this node reaches the task, or empty if it uses the node's address. */
  readonly address: string;
  readonly hasHealthCheck: boolean;
}

/**
 * How a task ended. `fault` gives the reason if the exit code does not explain it, and is otherwise
 * empty.
 */
export interface TaskExit {
  readonly facts: TaskRuntimeInfo;
  readonly fault: string;
}

/**
 * A runtime for tasks. Every step is idempotent, so it can be repeated after an agent restart or a
 * lost connection. An aborted step may or may not have taken effect.
 *
 * Permanent failures reject with `TaskError`. After `unavailable` or `timeout` the outcome is
 * unknown, and the step is retried.
 */
export interface TaskDriver {
  /** Prepares everything that the task needs to start. */
  prepare(work: TaskAssignment, signal: AbortSignal): Promise<void>;
  /**
   * Starts the task and resolves once it is running and passes its health check, if any. Resolves
   * to `undefined` if it exited first; `ended` returns the exit status. Never starts a task twice.
   */
  start(work: TaskAssignment, signal: AbortSignal): Promise<TaskRuntimeInfo | undefined>;
  /** Resolves when the task has exited. */
  ended(work: TaskAssignment, signal: AbortSignal): Promise<TaskExit>;
  /**
   * Stops the task with its stop signal and kills it after the grace period. Returns `undefined` if
   * it never ran.
   */
  stop(work: TaskAssignment): Promise<TaskRuntimeInfo | undefined>;
  /** Streams a task's logs in batches, oldest first. */
  logs(
    task: TaskRow,
    options: TaskLogOptions,
    signal: AbortSignal,
  ): AsyncIterable<readonly LogLine[]>;
  /** Removes a task and all its resources, even if it is running. */
  remove(taskId: string): Promise<void>;
  /** Returns the IDs of tasks that have resources on this node. */
  listTaskIds(): Promise<readonly string[]>;
  /** Removes the cluster networks that are not in `ids`, since no local task uses them. */
  keepNetworks(ids: ReadonlySet<string>): Promise<void>;
  /** Repairs drift between the tasks and the host. `ended` lists the tasks that must not run. */
  reconcile?(ended: readonly TaskRow[]): Promise<void>;
  /** The reason why the driver cannot observe its tasks, or `undefined` if it can. */
  readonly lostReason?: string | undefined;
  /** Returns the optional features that the driver lacks on this node. Polled periodically. */
  missingCapabilities?(): Promise<MissingCapabilities>;
}
