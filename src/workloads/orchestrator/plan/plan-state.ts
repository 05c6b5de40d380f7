import { SetMap } from "../../../lib/util/collections/set-map.ts";
import {
  getServiceView,
  getStableInstanceName,
  getTaskView,
  listTaskWrittenData,
  type NodeRow,
  type ServiceRow,
  type TaskDecisionSource,
  type TaskRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { FAILOVER_BACKLOG_THRESHOLD } from "./limits.ts";
import { NetworkAllocator } from "./network/networks.ts";
import { IngressPortRegistry } from "./network/published-ports.ts";
import { NodeLoadTracker } from "./placement/node-loads.ts";
import { awaitsAdmission, isRunning, isTaskTerminal, shouldTaskRun } from "./states.ts";
import { VolumeRegistry } from "./volumes/volume-objects.ts";

/**
 * Maximum concurrent replacements for tasks of lost nodes, per remaining node. Prevents a failover
 * from overloading the surviving nodes.
 */
const MAX_CONCURRENT_FAILOVERS_PER_NODE = 20;
/**
 * Number of ready nodes required for each concurrent rebalancing move. At least one move is always
 * allowed.
 */
const NODES_PER_CONCURRENT_REBALANCE = 10;

/**
 * Tracks cluster-wide usage of node resources, published ports and addresses. It reflects the
 * latest version of each row, whether stored or only planned.
 */
export class PlanState {
  readonly nodeLoads = new NodeLoadTracker();
  readonly networks = new NetworkAllocator();
  readonly ports = new IngressPortRegistry();
  readonly volumes = new VolumeRegistry();
  /** The latest view of the store. */
  view: WorkloadStateView | undefined;
  /** Unfinished tasks. */
  readonly #tasks = new Map<string, TaskRow>();
  /** The unfinished, scheduled tasks that write to named volumes or directories. */
  readonly #writers = new Map<string, TaskRow>();
  /** Caches those of `#writers` whose service has been removed. */
  #removedWriters: readonly TaskRow[] | undefined;
  /** The unfinished, scheduled tasks of StatefulSets, keyed by the pod's `NAMESPACE/NAME`. */
  readonly #namedTasks = new SetMap<string, TaskRow>();
  readonly #services = new Map<string, ServiceRow>();
  /** The services that join another one's network, by ID. */
  readonly #sidecars = new Map<string, ServiceRow>();

  /** Number of tasks that replace a task on a lost node and are still starting. */
  #recovering = 0;
  /** Number of tasks that were created by rebalancing and are still starting. */
  #rebalancing = 0;

  /** Whether more tasks of lost nodes can be replaced now. */
  get canRecover(): boolean {
    return this.#recovering < MAX_CONCURRENT_FAILOVERS_PER_NODE * Math.max(1, this.nodeLoads.ready);
  }

  /** Whether so many failovers are in progress that non-urgent work should be deferred. */
  get isBusyRecovering(): boolean {
    return this.#recovering >= FAILOVER_BACKLOG_THRESHOLD;
  }

  /** Whether another rebalancing move can start. */
  get canRebalance(): boolean {
    return this.#rebalancing < Math.max(1, this.nodeLoads.ready / NODES_PER_CONCURRENT_REBALANCE);
  }

  putNode(node: NodeRow): void {
    if (this.nodeLoads.putNode(node))
      for (const task of this.#tasks.values())
        if (task.nodeId === node.id) this.nodeLoads.change(undefined, task);
  }

  putTask(id: string, task: TaskRow | undefined): void {
    const before = this.#tasks.get(id);
    const after = task === undefined || isTaskTerminal(task) ? undefined : task;
    if (before === after) return;
    if (after === undefined) this.#tasks.delete(id);
    else this.#tasks.set(id, after);
    if (after?.nodeId && listTaskWrittenData(after).length > 0) this.#writers.set(id, after);
    else this.#writers.delete(id);
    if ([before, after].some((one) => one && !this.#services.has(one.serviceId)))
      this.#removedWriters = undefined;
    this.#indexName(before, after);
    this.nodeLoads.change(before, after);
    this.#recovering += countStarting(after, "node-down") - countStarting(before, "node-down");
    this.#rebalancing += countStarting(after, "rebalance") - countStarting(before, "rebalance");
    if (before?.networks === after?.networks) return;
    for (const { networkId, addresses } of before?.networks ?? [])
      this.networks.mark(networkId, addresses, false);
    for (const { networkId, addresses } of after?.networks ?? [])
      this.networks.mark(networkId, addresses, true);
  }

  #indexName(before: TaskRow | undefined, after: TaskRow | undefined): void {
    const oldName = before && getStableInstanceName(before);
    if (before && oldName) this.#namedTasks.delete(oldName, before);
    const name = after && getStableInstanceName(after);
    if (after?.nodeId && name) this.#namedTasks.add(name, after);
  }

  /** Returns an unfinished task of a deleted StatefulSet that has the same pod name as `task`. */
  findRemovedInstance(task: TaskRow): TaskRow | undefined {
    const name = getStableInstanceName(task);
    if (name === undefined) return undefined;
    return [...this.#namedTasks.get(name)].find(({ serviceId }) => !this.#services.has(serviceId));
  }

  /** Lists the unfinished tasks of removed services on a node, if the node is ready. */
  listRemovedTasks(nodeId: string): readonly TaskRow[] {
    if (this.nodeLoads.host(nodeId)?.node.status.state !== "ready") return [];
    return [...(this.view?.tasksOfNode(nodeId) ?? [])].filter(
      ({ id, serviceId }) => this.#tasks.has(id) && !this.#services.has(serviceId),
    );
  }

  /** Lists the tasks of removed services that still write to data from a ready node. */
  listRemovedWriters(): readonly TaskRow[] {
    this.#removedWriters ??= [...this.#writers.values()].filter(
      ({ serviceId }) => !this.#services.has(serviceId),
    );
    return this.#removedWriters.filter(
      ({ nodeId }) => this.nodeLoads.host(nodeId)?.node.status.state === "ready",
    );
  }

  /** Lists the services that join the network of the named service. */
  listSidecars(ownerName: string): readonly ServiceRow[] {
    return [...this.#sidecars.values()].filter(
      ({ spec }) => getServiceView(spec).taskSpec.NetworkOwner?.Service === ownerName,
    );
  }

  putService(id: string, service: ServiceRow | undefined): void {
    const before = this.#services.get(id);
    if (service === undefined) this.#services.delete(id);
    else this.#services.set(id, service);
    if (before === undefined || service === undefined) this.#removedWriters = undefined;
    if (service && getServiceView(service.spec).taskSpec.NetworkOwner)
      this.#sidecars.set(id, service);
    else this.#sidecars.delete(id);
    this.ports.change(id, before, service);
    if (before !== undefined && service === undefined) this.networks.rememberVirtualIps(before);
    for (const { networkId, address } of before?.endpoint.virtualIps ?? [])
      this.networks.mark(networkId, [address], false);
    for (const { networkId, address } of service?.endpoint.virtualIps ?? [])
      this.networks.mark(networkId, [address], true);
  }
}

/**
 * Returns 1 if the task is starting and was created for the reason `by`, and 0 otherwise. Pending
 * tasks do not count, since they put no load on a node.
 */
function countStarting(task: TaskRow | undefined, by: TaskDecisionSource): 0 | 1 {
  if (task?.reason?.by !== by || !shouldTaskRun(task) || awaitsAdmission(task)) return 0;
  return isRunning(task) || task.status.state === "pending" ? 0 : 1;
}

/** Lists the Docker volumes that a task can write to, and whose data is not on its node. */
export function listRemoteVolumeNames({ spec }: TaskRow): readonly string[] {
  return getTaskView(spec).storage.flatMap((one) =>
    one.kind === "non-local" && one.mount.ReadOnly !== true ? [one.name] : [],
  );
}
