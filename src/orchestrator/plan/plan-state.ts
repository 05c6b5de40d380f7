import type { NodeRow, ServiceRow, TaskReasonBy, TaskRow } from "../../model/index.ts";
import { busyRecovering, maxRecoveringPerNode, nodesPerMove } from "./limits.ts";
import { Networks } from "./networks.ts";
import { NodeLoads } from "./node-loads.ts";
import { PublishedPorts } from "./ports.ts";
import { hasEnded, isRunning, isWanted } from "./states.ts";

/**
 * What is taken, over all services: what nodes have, published ports, addresses. Follows the store and plans that are not written yet: each row counts as it was
 * put last.
 */
export class PlanState {
  readonly nodeLoads = new NodeLoads();
  readonly networks = new Networks();
  readonly ports = new PublishedPorts();
  /** Unfinished tasks. */
  readonly #tasks = new Map<string, TaskRow>();
  readonly #services = new Map<string, ServiceRow>();

  /** Tasks that take the place of those of lost nodes and do not run yet. */
  #recovering = 0;
  /** Those that take the place of others for the sake of balance. */
  #rebalancing = 0;

  /** Whether more tasks of lost nodes can be replaced now. */
  get canRecover(): boolean {
    return this.#recovering < maxRecoveringPerNode * Math.max(1, this.nodeLoads.ready);
  }

  /** Whether so many tasks of lost nodes are being replaced that whatever can wait should. */
  get isBusyRecovering(): boolean {
    return this.#recovering >= busyRecovering;
  }

  /** Whether one more task can be moved for the sake of balance. */
  get canRebalance(): boolean {
    return this.#rebalancing < Math.max(1, this.nodeLoads.ready / nodesPerMove);
  }

  putNode(node: NodeRow): void {
    if (this.nodeLoads.putNode(node)) for (const task of this.#tasks.values()) if (task.nodeId === node.id) this.nodeLoads.change(undefined, task);
  }

  putTask(id: string, task: TaskRow | undefined): void {
    const before = this.#tasks.get(id);
    const after = task === undefined || hasEnded(task) ? undefined : task;
    if (before === after) return;
    if (after === undefined) this.#tasks.delete(id);
    else this.#tasks.set(id, after);
    this.nodeLoads.change(before, after);
    this.#recovering += comesUp(after, "node-down") - comesUp(before, "node-down");
    this.#rebalancing += comesUp(after, "rebalance") - comesUp(before, "rebalance");
    if (before?.networks === after?.networks) return;
    for (const { networkId, addresses } of before?.networks ?? []) this.networks.mark(networkId, addresses, false);
    for (const { networkId, addresses } of after?.networks ?? []) this.networks.mark(networkId, addresses, true);
  }

  putService(id: string, service: ServiceRow | undefined): void {
    const before = this.#services.get(id);
    if (service === undefined) this.#services.delete(id);
    else this.#services.set(id, service);
    this.ports.change(id, before, service);
    for (const { networkId, address } of before?.endpoint.virtualIps ?? []) this.networks.mark(networkId, [address], false);
    for (const { networkId, address } of service?.endpoint.virtualIps ?? []) this.networks.mark(networkId, [address], true);
  }
}

/** Whether a task made for this reason is on its way. One that fits nowhere keeps no node busy. */
function comesUp(task: TaskRow | undefined, by: TaskReasonBy): 0 | 1 {
  if (task?.reason?.by !== by || !isWanted(task)) return 0;
  return isRunning(task) || task.status.state === "pending" ? 0 : 1;
}
