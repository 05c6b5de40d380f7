import { diffTrees } from "../lib/util/cow-diff.ts";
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
import { hasEnded, isRunning, shouldTaskRun } from "./plan/index.ts";
import { TrafficHistory } from "./traffic-history.ts";

/** Prefix of the service labels that control port publishing. */
const PUBLISH_LABELS = "kvorum.publish.";

type Head = Omit<TrafficService, "tasks">;

interface Entry {
  head: Head;
  readonly tasks: Map<string, TrafficTask>;
  /** Cached combination of `head` and `tasks`, cleared when either changes. */
  service: TrafficService | undefined;
}

/**
 * The versioned routing table of service backends, from which nodes fetch only what changed. It is
 * updated incrementally by diffing views of the store.
 */
export class TrafficTable {
  readonly #entries = new Map<string, Entry>();
  readonly #history = new TrafficHistory();
  /**
   * Maps each draining task to the table version that removed it. These tasks get no traffic,
   * whatever their stored state.
   */
  readonly #leaving = new Map<string, number>();
  /** Responses cached by version, since most nodes request the same one. */
  readonly #responses = new Map<string, Omit<TrafficChanges, "seen">>();
  #view: SwarmView | undefined;

  get version(): number {
    return this.#history.version;
  }

  /** Applies the changes since the previous view. */
  applyView(view: SwarmView): void {
    const before = this.#view;
    if (before?.index === view.index) return;
    this.#view = view;
    for (const { key } of diffTrees(
      before?.services ?? new CowTree<ServiceRow>().freeze(),
      view.services,
    ))
      this.#readService(view, key);
    // On the first call, tasks were loaded with their services. Scanning them again would block a
    // new leader for seconds.
    if (before !== undefined) this.#applyTaskChanges(before, view);
    this.#commit();
  }

  #applyTaskChanges(before: SwarmView, view: SwarmView): void {
    for (const { key, before: old, after } of diffTrees(before.tasks, view.tasks)) {
      if (after === undefined || hasEnded(after)) this.#leaving.delete(key);
      const { serviceId = "" } = after ?? old ?? {};
      if (this.#entries.has(serviceId) && (isRoutable(old) || isRoutable(after)))
        this.#setTask(serviceId, key, toBackend(view, after));
    }
    for (const { key, before: old, after } of diffTrees(before.nodes, view.nodes)) {
      const isEngineUnchanged = old?.description?.EngineOutage === after?.description?.EngineOutage;
      if (
        isEngineUnchanged &&
        old?.status.state === after?.status.state &&
        old?.status.address === after?.status.address
      )
        continue;
      for (const task of view.tasksOfNode(key))
        this.#setTask(task.serviceId, task.id, toBackend(view, task));
    }
  }

  /** Removes a task that is about to stop, and returns the first version without it. */
  retire(taskId: string): number {
    const task = this.#view?.tasks.get(taskId);
    if (task === undefined || hasEnded(task)) return 0;
    const known = this.#leaving.get(taskId);
    if (known !== undefined) return known;
    this.#setTask(task.serviceId, taskId, undefined);
    this.#commit();
    // The task may have been removed earlier. Either way, the current version excludes it.
    const version = this.#entries.has(task.serviceId) ? this.version : 0;
    this.#leaving.set(taskId, version);
    return version;
  }

  /**
   * Returns the changes since a version, or everything for 0. With `partial`, existing services
   * list only their changed tasks.
   */
  since(version: number, partial: boolean): Omit<TrafficChanges, "seen"> {
    const key = `${version} ${partial}`;
    const response = this.#responses.get(key) ?? this.#since(version, partial);
    this.#responses.set(key, response);
    return response;
  }

  #since(version: number, partial: boolean): Omit<TrafficChanges, "seen"> {
    const changes = version === 0 ? undefined : this.#history.since(version);
    if (changes === undefined)
      return {
        whole: true,
        services: [...this.#entries.values()].map(toTrafficService),
        removed: [],
      };
    const services: TrafficService[] = [];
    const removed: string[] = [];
    const changed: NonNullable<TrafficChanges["changed"]>[number][] = [];
    for (const [id, tasks] of changes) {
      const entry = this.#entries.get(id);
      if (entry === undefined) removed.push(id);
      else if (tasks === "all" || !partial) services.push(toTrafficService(entry));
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
    const head = toServiceHead(view.services.get(id));
    const entry = this.#entries.get(id);
    if (deepEqual(entry?.head, head)) return;
    this.#history.add(id, undefined);
    if (head === undefined) this.#entries.delete(id);
    else if (entry !== undefined) Object.assign(entry, { head, service: undefined });
    else {
      const tasks = view.tasksOfService(id).flatMap((task): [string, TrafficTask][] => {
        const backend = this.#leaving.has(task.id) ? undefined : toBackend(view, task);
        return backend === undefined ? [] : [[task.id, backend]];
      });
      this.#entries.set(id, { head, tasks: new Map(tasks), service: undefined });
    }
  }

  /** Sets a task's backend, or removes it if `undefined`. */
  #setTask(serviceId: string, taskId: string, backend: TrafficTask | undefined): void {
    const entry = this.#entries.get(serviceId);
    const task = this.#leaving.has(taskId) ? undefined : backend;
    if (entry === undefined || deepEqual(entry.tasks.get(taskId), task)) return;
    if (task === undefined) entry.tasks.delete(taskId);
    else entry.tasks.set(taskId, task);
    entry.service = undefined;
    this.#history.add(serviceId, taskId);
  }

  #commit(): void {
    if (this.#history.commit()) this.#responses.clear();
  }
}

function toTrafficService(entry: Entry): TrafficService {
  entry.service ??= { ...entry.head, tasks: [...entry.tasks.values()] };
  return entry.service;
}

/** Returns a service's routing metadata, or `undefined` if it has no ingress ports or networks. */
function toServiceHead(row: ServiceRow | undefined): Head | undefined {
  if (row === undefined) return undefined;
  const { id, spec, endpoint } = row;
  const ports = endpoint.ports.filter(
    ({ PublishMode, PublishedPort = 0 }) => PublishMode !== "host" && PublishedPort !== 0,
  );
  const networks = spec.TaskTemplate.Networks ?? spec.Networks ?? [];
  if (ports.length === 0 && networks.length === 0) return undefined;
  const labels = Object.fromEntries(
    Object.entries(spec.Labels).filter(([name]) => name.startsWith(PUBLISH_LABELS)),
  );
  return { id, name: spec.Name, labels, ports, virtualIps: endpoint.virtualIps };
}

/** Returns a task's backend entry, or `undefined` if it must not receive traffic. */
function toBackend(view: SwarmView, task: TaskRow | undefined): TrafficTask | undefined {
  const node = task === undefined ? undefined : view.nodes.get(task.nodeId);
  if (
    task === undefined ||
    !isRoutable(task) ||
    node === undefined ||
    node.status.state === "down" ||
    isOnLostEngine(task, node)
  )
    return undefined;
  const { ports } = task.status;
  return {
    id: task.id,
    name: taskName(task),
    hostname: expandHostname(task, node),
    nodeId: node.id,
    host: node.status.address,
    ports,
    networks: task.networks,
  };
}

/** Returns whether a task should receive traffic. A task is `running` only while it is healthy. */
function isRoutable(task: TaskRow | undefined): boolean {
  return task !== undefined && isRunning(task) && shouldTaskRun(task);
}

/** Expands the task's hostname template as its node would. */
function expandHostname(task: TaskRow, { id, description }: NodeRow): string {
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
