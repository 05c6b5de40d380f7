import type { JsonObject } from "../../lib/util/json.ts";
import type { Assignments, LogLine, MissingCapabilities, NetworkRow, NodeReport, PortConfig, Read, TaskLogOptions, TaskRow } from "../../model/index.ts";

/** The servers, as the runner of a node's tasks needs them. */
export interface RunnerPort {
  /** What this node has to run, as soon as its index is above `minIndex`, or after some minutes as it is. Never an old state. Rejects when no server can be asked. */
  assignments(minIndex: number, signal: AbortSignal): Promise<Read<Assignments>>;
  /** `known` false: this node is none of the cluster (any more). */
  report(report: NodeReport): Promise<{ readonly known: boolean }>;
}

/** A running task as an instance of a service: what the catalog learns of it. */
export interface TaskInstance {
  readonly id: string;
  readonly service: string;
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  /** Empty: the node's own. */
  readonly address: string;
  /** 0: it has none. */
  readonly port: number;
  /** It runs because its health check says that it is well, and is ended when that says otherwise for long. */
  readonly hasHealthCheck: boolean;
}

/** The agent's own registrations. */
export interface Registrations {
  register(instance: TaskInstance): void;
  /** Resolves when the catalog has taken it out. */
  deregister(id: string): Promise<void>;
  /** Takes a task out of what its published ports lead to. Resolves when no request is on its way to it any more, or after as long as its service allows. */
  retire(task: TaskRow): Promise<void>;
}

/** Networks that containers of several nodes share. */
export interface SharedNetworks {
  /**
   * Servers that containers on these networks ask after what the one at the gateway does not know: those of this machine. `undefined`: there is none at the gateway,
   * and the engine names the containers of its own node.
   */
  readonly nameServers: readonly string[] | undefined;
  /** What the engine is told to make such a network. Rejects with a `KvorumError` for one that this node cannot carry. */
  settingsOf(network: NetworkRow): Promise<{ readonly Driver: string; readonly Options: Readonly<Record<string, string>>; readonly IPAM: JsonObject }>;
  /** Passes on entries of the engine's `GET /networks`, from which lost state is recovered. */
  adopt(listed: readonly JsonObject[]): Promise<void>;
  /** A container with this address, without a prefix length, is about to be made for a task. */
  expect(networkId: string, address: string): void;
  /** The addresses, without prefix lengths, that containers of this node have on a network when the agent begins: others are free. */
  keepAddresses(networkId: string, addresses: ReadonlySet<string>): Promise<void>;
  /** By these names others on the network find the container of this node that has the address, without a prefix length. */
  nameAttached(networkId: string, address: string, names: readonly string[]): Promise<unknown>;
  /** Calls with the networks that the engine is to have for containers that are no tasks, whenever the cluster says which. */
  onAttachable(listener: (networks: readonly NetworkRow[]) => void): void;
}

/** A task with what it needs to run here. */
export interface Work {
  readonly task: TaskRow;
  readonly assigned: Omit<Assignments, "tasks" | "node">;
}

/** What can be told of a task that has been started. */
export interface Facts {
  readonly containerId: string;
  readonly pid: number;
  readonly exitCode: number | undefined;
  /** Those that it has taken on this node. */
  readonly ports: readonly PortConfig[];
  /** Of its own, by which this node reaches it; empty: it has the node's. */
  readonly address: string;
  readonly hasHealthCheck: boolean;
}

/** How a task ended. `fault` says why where the exit code does not tell; empty otherwise. */
export interface Ending {
  readonly facts: Facts;
  readonly fault: string;
}

/**
 * Runs tasks in one way. Every step can be repeated: after a restart of the agent or a broken connection it finds what it did before. A step that is given up by
 * its signal may have been taken or not. What cannot be done rejects with a `TaskFault`; `unavailable` and `timeout` mean that nobody knows, and the step is
 * taken again.
 */
export interface Driver {
  /** Makes everything ready to start. */
  prepare(work: Work, signal: AbortSignal): Promise<void>;
  /** Resolves when it runs and, where it has a health check, is healthy; with `undefined` when it has ended before: `ended` says how. Never starts the same task twice. */
  start(work: Work, signal: AbortSignal): Promise<Facts | undefined>;
  /** Resolves when it has ended. */
  ended(work: Work, signal: AbortSignal): Promise<Ending>;
  /** Ends it in its own way and time, then by force. `undefined`: it never ran. */
  stop(work: Work): Promise<Facts | undefined>;
  /** What a task has written, some lines at a time, the oldest first. */
  logs(task: TaskRow, wish: TaskLogOptions, signal: AbortSignal): AsyncIterable<readonly LogLine[]>;
  /** Takes away all that is left of a task, running or not. */
  remove(taskId: string): Promise<void>;
  /** Ids of the tasks of which something is here. */
  existing(): Promise<readonly string[]>;
  /** Takes away networks of the cluster that are not among these: no task of this node uses them any more. */
  keepNetworks(ids: ReadonlySet<string>): Promise<void>;
  /** Repairs drift between the tasks and the host. `ended` lists the tasks that must not run. */
  reconcile?(ended: readonly TaskRow[]): Promise<void>;
  /** Set while the driver cannot observe its tasks, with the cause. */
  readonly lostReason?: string | undefined;
  /** Returns the optional features that the driver lacks on this node. Polled periodically. */
  missingCapabilities?(): Promise<MissingCapabilities>;
}
