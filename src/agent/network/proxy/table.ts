import type {
  PortConfig,
  TrafficChanges,
  TrafficService,
  TrafficTask,
} from "../../../model/index.ts";
import type { Backend } from "./balancer.ts";
import type { VirtualAddresses } from "./interfaces.ts";
import { ServiceNames } from "./service-names.ts";
import { diffTasks } from "./task-changes.ts";

/** The task locations of all services, as reported by the leader. */
export class RoutingTable {
  readonly names: ServiceNames;
  readonly #services = new Map<string, TrafficService>();
  /** IDs of the tasks that receive new connections. */
  readonly #tasks = new Set<string>();

  constructor(virtualAddresses?: Pick<VirtualAddresses, "work">) {
    this.names = new ServiceNames(virtualAddresses);
  }

  has(taskId: string): boolean {
    return this.#tasks.has(taskId);
  }

  get services(): readonly TrafficService[] {
    return [...this.#services.values()];
  }

  /** Expands incremental changes so that each changed service lists all its tasks. */
  expandChanges({ changed = [], ...rest }: TrafficChanges): TrafficChanges {
    const services = changed.flatMap(({ id, tasks, gone }) => {
      const known = this.#services.get(id);
      if (known === undefined) return [];
      const present = new Map(known.tasks.map((task) => [task.id, task]));
      for (const taskId of gone) present.delete(taskId);
      for (const task of tasks) present.set(task.id, task);
      return [{ ...known, tasks: [...present.values()] }];
    });
    return { ...rest, services: [...rest.services, ...services] };
  }

  /** Applies changes in time proportional to their size. */
  apply({ whole, services, removed }: Omit<TrafficChanges, "seen">): void {
    if (whole) this.clear();
    for (const id of removed) this.#replace(id, undefined);
    for (const service of services) this.#replace(service.id, service);
  }

  clear(): void {
    this.#services.clear();
    this.#tasks.clear();
    this.names.clear();
  }

  #replace(id: string, service: TrafficService | undefined): void {
    const { removed, added } = diffTasks(this.#services.get(id), service);
    for (const task of removed) this.#tasks.delete(task.id);
    for (const task of added) this.#tasks.add(task.id);
    if (service === undefined) this.#services.delete(id);
    else this.#services.set(id, service);
    this.names.update(id, service);
  }
}

/** Returns the backends of a published port, as seen from the node `nodeId`. */
export function getBackends(
  { tasks }: TrafficService,
  published: PortConfig,
  nodeId: string,
): readonly Backend[] {
  return tasks.flatMap((task) => {
    const port = findBackendPort(task, published);
    return port === undefined
      ? []
      : [{ taskId: task.id, host: task.host, port, isLocal: task.nodeId === nodeId }];
  });
}

function findBackendPort(
  { ports }: TrafficTask,
  { TargetPort, Protocol = "tcp" }: PortConfig,
): number | undefined {
  const same = ports.filter((port) => (port.Protocol ?? "tcp") === Protocol);
  const exact = same.find((port) => port.TargetPort === TargetPort);
  if (exact !== undefined) return exact.PublishedPort;
  // A process task that started before its service published a port has only its default port, so
  // use that one.
  const [only, ...others] = same;
  return others.length === 0 && only?.TargetPort === only?.PublishedPort
    ? only?.PublishedPort
    : undefined;
}
