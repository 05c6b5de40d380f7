import { differences } from "../lib/util/cow-diff.ts";
import { CowTree } from "../lib/util/cow-tree.ts";
import { deepEqual } from "../lib/util/deep-equal.ts";
import { BadRequestError } from "../lib/util/errors.ts";
import {
  expandContainerSpec,
  isOnLostEngine,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
  type TrafficChanges,
  type TrafficService,
  type TrafficTask,
  taskName,
} from "../model/index.ts";
import type { SwarmView } from "../server/state/index.ts";
import { hasEnded, isRunning, isWanted } from "./plan/index.ts";
import { TrafficHistory } from "./traffic-history.ts";

/** Labels of a service that say how its ports are published. */
const PUBLISH_LABELS = "kvorum.publish.";

type Head = Omit<TrafficService, "tasks">;

interface Entry {
  head: Head;
  readonly tasks: Map<string, TrafficTask>;
  /** Both together, until either changes. */
  service: TrafficService | undefined;
}

/**
 * Where the tasks of services are, with a version for each change, so that a node hears only what is new to it. Looks at what differs between two views of the
 * store: its work grows with what happens.
 */
export class TrafficTable {
  readonly #entries = new Map<string, Entry>();
  readonly #history = new TrafficHistory();
  /** Tasks that stop soon, whatever their rows say yet, and the versions from which on they are in no table. */
  readonly #leaving = new Map<string, number>();
  /** What is new since a version: most nodes know the same one. */
  readonly #answers = new Map<string, Omit<TrafficChanges, "seen">>();
  #view: SwarmView | undefined;

  get version(): number {
    return this.#history.version;
  }

  /** Takes in what has changed in the store. */
  absorb(view: SwarmView): void {
    const before = this.#view;
    if (before?.index === view.index) return;
    this.#view = view;
    for (const { key } of differences(before?.services ?? new CowTree<ServiceRow>().freeze(), view.services)) this.#readService(view, key);
    // The first time, services were read with their tasks. To go through all tasks as well would hold up a new leader for seconds.
    if (before !== undefined) this.#moveTasks(before, view);
    this.#close();
  }

  #moveTasks(before: SwarmView, view: SwarmView): void {
    for (const { key, before: old, after } of differences(before.tasks, view.tasks)) {
      if (after === undefined || hasEnded(after)) this.#leaving.delete(key);
      const { serviceId = "" } = after ?? old ?? {};
      if (this.#entries.has(serviceId) && (isReached(old) || isReached(after))) this.#setTask(serviceId, key, placeOf(view, after));
    }
    for (const { key, before: old, after } of differences(before.nodes, view.nodes)) {
      const isEngineUnchanged = old?.description?.EngineOutage === after?.description?.EngineOutage;
      if (isEngineUnchanged && old?.status.state === after?.status.state && old?.status.address === after?.status.address) continue;
      for (const task of view.tasksOfNode(key)) this.#setTask(task.serviceId, task.id, placeOf(view, task));
    }
  }

  /** Takes out a task that is about to stop. Gives the version from which on it is in no table. */
  retire(taskId: string): number {
    const task = this.#view?.tasks.get(taskId);
    if (task === undefined || hasEnded(task)) return 0;
    const known = this.#leaving.get(taskId);
    if (known !== undefined) return known;
    this.#setTask(task.serviceId, taskId, undefined);
    this.#close();
    // It may have gone earlier, since nobody wants it any more: by now it has.
    const version = this.#entries.has(task.serviceId) ? this.version : 0;
    this.#leaving.set(taskId, version);
    return version;
  }

  /** What is new since a version; 0: everything. `partial`: of services that are known, only the tasks that have changed. */
  since(version: number, partial: boolean): Omit<TrafficChanges, "seen"> {
    const key = `${version} ${partial}`;
    const answer = this.#answers.get(key) ?? this.#since(version, partial);
    this.#answers.set(key, answer);
    return answer;
  }

  #since(version: number, partial: boolean): Omit<TrafficChanges, "seen"> {
    const changes = version === 0 ? undefined : this.#history.since(version);
    if (changes === undefined) return { whole: true, services: [...this.#entries.values()].map(serviceOf), removed: [] };
    const services: TrafficService[] = [];
    const removed: string[] = [];
    const changed: NonNullable<TrafficChanges["changed"]>[number][] = [];
    for (const [id, tasks] of changes) {
      const entry = this.#entries.get(id);
      if (entry === undefined) removed.push(id);
      else if (tasks === "all" || !partial) services.push(serviceOf(entry));
      else {
        const [present, gone]: [TrafficTask[], string[]] = [[], []];
        for (const taskId of tasks) {
          const task = entry.tasks.get(taskId);
          if (task === undefined) gone.push(taskId);
          else present.push(task);
        }
        changed.push({ id, tasks: present, gone });
      }
    }
    return { whole: false, services, removed, ...(partial ? { changed } : {}) };
  }

  #readService(view: SwarmView, id: string): void {
    const head = headOf(view.services.get(id));
    const entry = this.#entries.get(id);
    if (deepEqual(entry?.head, head)) return;
    this.#history.add(id, undefined);
    if (head === undefined) this.#entries.delete(id);
    else if (entry !== undefined) Object.assign(entry, { head, service: undefined });
    else {
      const tasks = view.tasksOfService(id).flatMap((task): [string, TrafficTask][] => {
        const place = this.#leaving.has(task.id) ? undefined : placeOf(view, task);
        return place === undefined ? [] : [[task.id, place]];
      });
      this.#entries.set(id, { head, tasks: new Map(tasks), service: undefined });
    }
  }

  /** `undefined`: it is not reached any more. */
  #setTask(serviceId: string, taskId: string, place: TrafficTask | undefined): void {
    const entry = this.#entries.get(serviceId);
    const task = this.#leaving.has(taskId) ? undefined : place;
    if (entry === undefined || deepEqual(entry.tasks.get(taskId), task)) return;
    if (task === undefined) entry.tasks.delete(taskId);
    else entry.tasks.set(taskId, task);
    entry.service = undefined;
    this.#history.add(serviceId, taskId);
  }

  #close(): void {
    if (this.#history.close()) this.#answers.clear();
  }
}

function serviceOf(entry: Entry): TrafficService {
  entry.service ??= { ...entry.head, tasks: [...entry.tasks.values()] };
  return entry.service;
}

/** `undefined`: there is nothing to reach. */
function headOf(row: ServiceRow | undefined): Head | undefined {
  if (row === undefined) return undefined;
  const { id, spec, endpoint } = row;
  const ports = endpoint.ports.filter(({ PublishMode, PublishedPort = 0 }) => PublishMode !== "host" && PublishedPort !== 0);
  const networks = spec.TaskTemplate.Networks ?? spec.Networks ?? [];
  if (ports.length === 0 && networks.length === 0) return undefined;
  const labels = Object.fromEntries(Object.entries(spec.Labels).filter(([name]) => name.startsWith(PUBLISH_LABELS)));
  return { id, name: spec.Name, labels, ports, virtualIps: endpoint.virtualIps };
}

/** `undefined`: nobody reaches it. */
function placeOf(view: SwarmView, task: TaskRow | undefined): TrafficTask | undefined {
  const node = task === undefined ? undefined : view.nodes.get(task.nodeId);
  if (task === undefined || !isReached(task) || node === undefined || node.status.state === "down" || isOnLostEngine(task, node)) return undefined;
  const { ports } = task.status;
  return { id: task.id, name: taskName(task), hostname: hostnameOf(task, node), nodeId: node.id, host: node.status.address, ports, networks: task.networks };
}

/** A task runs as soon as it is healthy, and is stopped when it is not. */
function isReached(task: TaskRow | undefined): boolean {
  return task !== undefined && isRunning(task) && isWanted(task);
}

/** As its node fills it in. */
function hostnameOf(task: TaskRow, { id, description }: NodeRow): string {
  const { Hostname = "" } = task.spec.ContainerSpec ?? {};
  if (!Hostname.includes("{{")) return Hostname;
  const { Architecture: architecture = "", OS: os = "" } = description?.Platform ?? {};
  const service = { id: task.serviceId, name: task.serviceName, labels: task.serviceLabels };
  const node = { id, hostname: description?.Hostname ?? "", architecture, os };
  try {
    return expandContainerSpec({ Hostname }, { service, node, task }).Hostname ?? "";
  } catch (error) {
    // A template that an earlier version accepted may exceed today's size limit.
    if (error instanceof BadRequestError) return "";
    throw error;
  }
}
