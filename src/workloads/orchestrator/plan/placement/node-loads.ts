import { addToCount } from "../../../../lib/util/collections/maps.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  type GenericResource,
  getTaskView,
  type NodeRow,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { listHostPortClaims } from "../network/published-ports.ts";
import { getTaskStateRank, shouldTaskRun } from "../states.ts";
import { AffinityIndex } from "./affinity.ts";

/** Returns a node's row, or `undefined` if the node was removed. */
export type NodeLookup = (nodeId: string) => NodeRow | undefined;

/** A node and the resources that its tasks use. */
export interface SchedulerNodeInfo {
  readonly node: NodeRow;
  /** Number of running or starting tasks on the node, excluding those that were told to stop. */
  readonly tasks: number;
  /**
   * Returns the number of a service's tasks on the node, excluding those that were told to stop.
   */
  countTasks(serviceId: string): number;
  /** Whether the node accepts new tasks. */
  readonly available: boolean;
  /** The node's total capacity, from its description. */
  readonly ownNanoCpus: number;
  readonly ownMemoryBytes: number;
  /** Resources reserved by unfinished tasks, including those that are stopping. */
  readonly nanoCpus: number;
  readonly memoryBytes: number;
  /** The tasks that have reservations. */
  readonly reserving: ReadonlyMap<string, TaskRow>;
  /** Reserved generic resources: amounts by kind, and named resources as `kind=value`. */
  readonly generic: ReadonlyMap<string, number>;
  readonly named: ReadonlySet<string>;
  /** Usage counts of host-mode ports, indexed by the keys that `listHostPortClaims` returns. */
  readonly ports: ReadonlyMap<string, number>;
}

/**
 * Task counts by service and then by node. The service is the outer key because the scheduler looks
 * up the same service for every node when it places a task.
 */
type ServiceCounts = Map<string, Map<SchedulerNodeInfo, number>>;

class CountedHost implements SchedulerNodeInfo {
  node: NodeRow;
  available = false;
  ownNanoCpus = 0;
  ownMemoryBytes = 0;
  tasks = 0;
  nanoCpus = 0;
  memoryBytes = 0;
  readonly reserving = new Map<string, TaskRow>();
  readonly generic = new Map<string, number>();
  readonly named = new Set<string>();
  readonly ports = new Map<string, number>();
  readonly #counts: ServiceCounts;

  constructor(node: NodeRow, counts: ServiceCounts) {
    this.node = node;
    this.#counts = counts;
    this.update(node);
  }

  update(node: NodeRow): void {
    this.node = node;
    this.available = node.status.state === "ready" && node.spec.Availability === "active";
    this.ownNanoCpus = node.description?.Resources?.NanoCPUs ?? 0;
    this.ownMemoryBytes = node.description?.Resources?.MemoryBytes ?? 0;
  }

  countTasks(serviceId: string): number {
    return this.#counts.get(serviceId)?.get(this) ?? 0;
  }

  add(task: TaskRow, sign: 1 | -1): void {
    if (shouldTaskRun(task)) {
      this.tasks += sign;
      const byHost = this.#counts.get(task.serviceId) ?? new Map<SchedulerNodeInfo, number>();
      addToCount(byHost, this, sign);
      if (byHost.size === 0) this.#counts.delete(task.serviceId);
      else this.#counts.set(task.serviceId, byHost);
    }
    const reserved = getTaskView(task.spec).reservations;
    if (reserved !== undefined && sign > 0) this.reserving.set(task.id, task);
    else this.reserving.delete(task.id);
    this.nanoCpus += sign * (reserved?.NanoCPUs ?? 0);
    this.memoryBytes += sign * (reserved?.MemoryBytes ?? 0);
    for (const resource of task.genericResources) this.#addGeneric(resource, sign);
    for (const port of task.ports)
      if (port.PublishMode === "host")
        for (const key of listHostPortClaims(port)) addToCount(this.ports, key, sign);
  }

  /** Updates the row of a task whose resource usage is unchanged. */
  replace(task: TaskRow): void {
    if (getTaskView(task.spec).reservations !== undefined) this.reserving.set(task.id, task);
  }

  #addGeneric(
    { DiscreteResourceSpec: amount, NamedResourceSpec: named }: GenericResource,
    sign: 1 | -1,
  ): void {
    if (amount !== undefined) addToCount(this.generic, amount.Kind, sign * amount.Value);
    if (named === undefined) return;
    const name = `${named.Kind}=${named.Value}`;
    if (sign > 0) this.named.add(name);
    else this.named.delete(name);
  }
}

/** Tracks the load on every node, updated incrementally as tasks change. */
export class NodeLoadTracker {
  readonly affinities = new AffinityIndex({
    find: (id) => this.#hosts.get(id)?.node,
    list: () => [...this.#hosts.values()].map(({ node }) => node),
  });
  readonly #hosts = new Map<string, CountedHost>();
  readonly #counts: ServiceCounts = new Map();
  /** For each volume ID, the node ID of each unfinished task that uses it, by task ID. */
  readonly #volumeUsers = new Map<string, Map<string, string>>();
  #ready = 0;

  get size(): number {
    return this.#hosts.size;
  }

  /** The number of ready nodes. */
  get ready(): number {
    return this.#ready;
  }

  host(nodeId: string): SchedulerNodeInfo | undefined {
    return this.#hosts.get(nodeId);
  }

  hosts(): IterableIterator<SchedulerNodeInfo> {
    return this.#hosts.values();
  }

  /** Reports whether a task other than `taskId` may still use a volume. */
  isVolumeInUse(volumeId: string, taskId: string): boolean {
    for (const [user, nodeId] of this.#volumeUsers.get(volumeId) ?? [])
      if (user !== taskId && this.#hosts.has(nodeId)) return true;
    return false;
  }

  /**
   * Adds or updates a node. Returns `true` if it is new, in which case no tasks are counted on it
   * yet.
   */
  putNode(node: NodeRow): boolean {
    const host = this.#hosts.get(node.id);
    this.#ready += readiness(node) - readiness(host?.node);
    if (host === undefined) this.#hosts.set(node.id, new CountedHost(node, this.#counts));
    else host.update(node);
    return host === undefined;
  }

  deleteNode(id: string): void {
    const host = this.#hosts.get(id);
    if (host === undefined) return;
    for (const [serviceId, byHost] of this.#counts)
      if (byHost.delete(host) && byHost.size === 0) this.#counts.delete(serviceId);
    this.#ready -= readiness(host.node);
    this.#hosts.delete(id);
  }

  /** Applies a task change. Pass `undefined` for a task that does not exist or has finished. */
  change(before: TaskRow | undefined, after: TaskRow | undefined): void {
    if (before !== undefined && after !== undefined && hasSameUsage(before, after)) {
      this.#hosts.get(after.nodeId)?.replace(after);
      return;
    }
    if (before !== undefined && isTaskScheduled(before)) this.#add(before, -1);
    if (after !== undefined && isTaskScheduled(after)) this.#add(after, 1);
  }

  #add(task: TaskRow, sign: 1 | -1): void {
    const host = this.#hosts.get(task.nodeId);
    host?.add(task, sign);
    if (host !== undefined || sign < 0) this.affinities.add(task, sign);
    for (const { volumeId } of task.volumes ?? []) {
      const users = this.#volumeUsers.get(volumeId) ?? new Map<string, string>();
      if (sign > 0) users.set(task.id, task.nodeId);
      else users.delete(task.id);
      if (users.size > 0) this.#volumeUsers.set(volumeId, users);
      else this.#volumeUsers.delete(volumeId);
    }
  }
}

/**
 * Returns whether two versions of a task's row use the same resources. The spec and ports need no
 * comparison, because they are immutable once the task is scheduled.
 */
function hasSameUsage(before: TaskRow, after: TaskRow): boolean {
  return (
    before.nodeId === after.nodeId &&
    before.serviceId === after.serviceId &&
    deepEqual(before.labels, after.labels) &&
    before.desiredState === after.desiredState &&
    isTaskScheduled(before) &&
    isTaskScheduled(after) &&
    before.genericResources.length + after.genericResources.length === 0
  );
}

function readiness(node: NodeRow | undefined): 0 | 1 {
  return node?.status.state === "ready" ? 1 : 0;
}

const ASSIGNED = getTaskStateRank("assigned");

/**
 * Returns whether the scheduler has assigned the task. Global tasks have a node ID from creation,
 * but may not fit on that node.
 */
export function isTaskScheduled({ nodeId, status }: TaskRow): boolean {
  return nodeId !== "" && getTaskStateRank(status.state) >= ASSIGNED;
}
