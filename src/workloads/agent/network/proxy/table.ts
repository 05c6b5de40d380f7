import { addToCount } from "../../../../lib/util/collections/maps.ts";
import type {
  PortConfig,
  RoutingTableUpdate,
  ServiceRoutingInfo,
  TaskRoutingInfo,
} from "../../../../model/workload/index.ts";
import type { ProxyBackend } from "./balancer.ts";
import { EndpointDnsResolver } from "./endpoint-dns.ts";
import type { VirtualIpBalancer } from "./interfaces.ts";
import { ServiceNameResolver } from "./service-names.ts";
import { diffTasks } from "./task-changes.ts";

/** The task locations of all services, as reported by the leader. */
export class RoutingTable {
  readonly names: ServiceNameResolver;
  readonly endpointNames: EndpointDnsResolver;
  readonly #services = new Map<string, ServiceRoutingInfo>();
  /**
   * Reference counts of the tasks that receive new connections, by task ID. A task can appear in
   * several routing table entries.
   */
  readonly #tasks = new Map<string, number>();

  constructor(virtualAddresses?: Pick<VirtualIpBalancer, "work">) {
    this.names = new ServiceNameResolver(virtualAddresses);
    this.endpointNames = new EndpointDnsResolver(virtualAddresses);
  }

  has(taskId: string): boolean {
    return this.#tasks.has(taskId);
  }

  get(id: string): ServiceRoutingInfo | undefined {
    return this.#services.get(id);
  }

  get services(): readonly ServiceRoutingInfo[] {
    return [...this.#services.values()];
  }

  /** Expands incremental changes so that each changed service lists all its tasks. */
  expandChanges({ changed = [], ...rest }: RoutingTableUpdate): RoutingTableUpdate {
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
  apply({ whole, services, removed }: Omit<RoutingTableUpdate, "seen">): void {
    if (whole) this.clear();
    for (const id of removed) this.#replace(id, undefined);
    for (const service of services) this.#replace(service.id, service);
  }

  clear(): void {
    this.#services.clear();
    this.#tasks.clear();
    this.names.clear();
    this.endpointNames.clear();
  }

  #replace(id: string, service: ServiceRoutingInfo | undefined): void {
    const before = this.#services.get(id);
    const { removed, added } = diffTasks(before, service);
    for (const task of removed) addToCount(this.#tasks, task.id, -1);
    for (const task of added) addToCount(this.#tasks, task.id, 1);
    if (service === undefined) this.#services.delete(id);
    else this.#services.set(id, service);
    if ((before ?? service)?.endpoint === undefined) this.names.update(id, service);
    else this.endpointNames.update(before, service);
  }
}

/** Returns the backends of a published port, as seen from the node `nodeId`. */
export function getBackends(
  { tasks, endpoint }: ServiceRoutingInfo,
  published: PortConfig,
  nodeId: string,
): readonly ProxyBackend[] {
  return tasks.flatMap((task) => {
    const port =
      findMappedPort(task, published) ??
      (endpoint === undefined ? findDefaultPort(task, published) : undefined);
    if (port === undefined) return [];
    const { id: taskId, host, mayBeLost } = task;
    return { taskId, host, port, isLocal: task.nodeId === nodeId, ...(mayBeLost && { mayBeLost }) };
  });
}

function findMappedPort(
  { ports }: TaskRoutingInfo,
  { TargetPort, Protocol = "tcp" }: PortConfig,
): number | undefined {
  return ports.find(
    (port) => (port.Protocol ?? "tcp") === Protocol && port.TargetPort === TargetPort,
  )?.PublishedPort;
}

/**
 * Returns the fallback port for a process task that started before its service published a port.
 * Returns `undefined` unless the task has exactly one port for the protocol.
 */
function findDefaultPort(
  { ports }: TaskRoutingInfo,
  { Protocol = "tcp" }: PortConfig,
): number | undefined {
  const [only, ...others] = ports.filter((port) => (port.Protocol ?? "tcp") === Protocol);
  return others.length === 0 && only?.TargetPort === only?.PublishedPort
    ? only?.PublishedPort
    : undefined;
}
