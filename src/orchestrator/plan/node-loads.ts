import type { GenericResource, NodeRow, TaskRow } from "../../model/index.ts";
import { portKey } from "./ports.ts";
import { isWanted, rank } from "./states.ts";

/** A node with what its tasks take of it. */
export interface Host {
  readonly node: NodeRow;
  /** Tasks that run here and shall, or will soon. */
  readonly tasks: number;
  /** Those of one service. */
  tasksOf(serviceId: string): number;
  /** Whether it takes new tasks. */
  readonly available: boolean;
  /** What it has, by its description. */
  readonly ownNanoCpus: number;
  readonly ownMemoryBytes: number;
  /** What unfinished tasks have reserved, those that are being stopped too. */
  readonly nanoCpus: number;
  readonly memoryBytes: number;
  /** The tasks that have reserved something. */
  readonly reserving: ReadonlyMap<string, TaskRow>;
  /** Amounts of generic resources by their kind, and the named ones that are taken (`kind=value`). */
  readonly generic: ReadonlyMap<string, number>;
  readonly named: ReadonlySet<string>;
  /** Ports of the node itself that tasks have: `8080/tcp`. */
  readonly ports: ReadonlyMap<string, number>;
}

/** By service first: placing a task asks every node about the same service. */
type ServiceCounts = Map<string, Map<Host, number>>;

class CountedHost implements Host {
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

  tasksOf(serviceId: string): number {
    return this.#counts.get(serviceId)?.get(this) ?? 0;
  }

  add(task: TaskRow, sign: 1 | -1): void {
    if (isWanted(task)) {
      this.tasks += sign;
      const byHost = this.#counts.get(task.serviceId) ?? new Map<Host, number>();
      addTo(byHost, this, sign);
      if (byHost.size === 0) this.#counts.delete(task.serviceId);
      else this.#counts.set(task.serviceId, byHost);
    }
    const reserved = task.spec.Resources?.Reservations;
    if (reserved !== undefined && sign > 0) this.reserving.set(task.id, task);
    else this.reserving.delete(task.id);
    this.nanoCpus += sign * (reserved?.NanoCPUs ?? 0);
    this.memoryBytes += sign * (reserved?.MemoryBytes ?? 0);
    for (const resource of task.genericResources) this.#addGeneric(resource, sign);
    for (const port of task.ports) if (port.PublishMode === "host") addTo(this.ports, portKey(port), sign);
  }

  /** Another row of a task that takes what it took before. */
  replace(task: TaskRow): void {
    if (task.spec.Resources?.Reservations !== undefined) this.reserving.set(task.id, task);
  }

  #addGeneric({ DiscreteResourceSpec: amount, NamedResourceSpec: named }: GenericResource, sign: 1 | -1): void {
    if (amount !== undefined) addTo(this.generic, amount.Kind, sign * amount.Value);
    if (named === undefined) return;
    const name = `${named.Kind}=${named.Value}`;
    if (sign > 0) this.named.add(name);
    else this.named.delete(name);
  }
}

/** All nodes with what is placed on them, kept up with each change of a task, so that nobody has to count. */
export class NodeLoads {
  readonly #hosts = new Map<string, CountedHost>();
  readonly #counts: ServiceCounts = new Map();
  #ready = 0;

  get size(): number {
    return this.#hosts.size;
  }

  /** Nodes that are ready. */
  get ready(): number {
    return this.#ready;
  }

  host(nodeId: string): Host | undefined {
    return this.#hosts.get(nodeId);
  }

  hosts(): IterableIterator<Host> {
    return this.#hosts.values();
  }

  /** Whether it is a new one, on which nothing is counted yet. */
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
    for (const [serviceId, byHost] of this.#counts) if (byHost.delete(host) && byHost.size === 0) this.#counts.delete(serviceId);
    this.#ready -= readiness(host.node);
    this.#hosts.delete(id);
  }

  /** Follows an unfinished task from one row to the next; `undefined` where it is none. */
  change(before: TaskRow | undefined, after: TaskRow | undefined): void {
    if (before !== undefined && after !== undefined && takesTheSame(before, after)) {
      this.#hosts.get(after.nodeId)?.replace(after);
      return;
    }
    if (before !== undefined && isPlaced(before)) this.#hosts.get(before.nodeId)?.add(before, -1);
    if (after !== undefined && isPlaced(after)) this.#hosts.get(after.nodeId)?.add(after, 1);
  }
}

/** The specification and the ports of a task never change. */
function takesTheSame(before: TaskRow, after: TaskRow): boolean {
  return (
    before.nodeId === after.nodeId &&
    before.desiredState === after.desiredState &&
    isPlaced(before) &&
    isPlaced(after) &&
    before.genericResources.length + after.genericResources.length === 0
  );
}

function readiness(node: NodeRow | undefined): 0 | 1 {
  return node?.status.state === "ready" ? 1 : 0;
}

const ASSIGNED = rank("assigned");

/** Whether the scheduler has given it to its node: tasks of global services have one from the beginning, but may not fit there. */
export function isPlaced({ nodeId, status }: TaskRow): boolean {
  return nodeId !== "" && rank(status.state) >= ASSIGNED;
}

function addTo<Key>(counts: Map<Key, number>, key: Key, amount: number): void {
  const count = (counts.get(key) ?? 0) + amount;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}
