import type { ServiceRow, TaskRow } from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import type { FakeNode } from "../support/fake-node.ts";

/**
 * Checks slot invariants. The checks use the containers that are running on the fake nodes, not the
 * task states in the store.
 */
export class SlotInvariants {
  /** For each slot with a volume, the node that has its data. */
  readonly #dataNodes = new Map<string, string>();
  /**
   * Tasks whose node has been down at some point. Such a task may run concurrently with its
   * replacement, unless it uses a volume.
   */
  readonly #failedOver = new Set<string>();

  /** Returns the first violated invariant, or `undefined`. */
  check(view: WorkloadStateView, nodes: Iterable<FakeNode>): string | undefined {
    const occupants = new Map<string, string>();
    for (const [id, task] of view.tasks.entries())
      if (view.nodes.get(task.nodeId)?.status.state === "down") this.#failedOver.add(id);
    for (const taskId of [...nodes].flatMap((node) => node.running)) {
      const task = view.tasks.get(taskId);
      const service = view.services.get(task?.serviceId ?? "");
      if (task === undefined || service === undefined) continue;
      const slot = `${service.id}.${task.slot || task.nodeId}`;
      const name = `${service.spec.Name}.${task.slot || task.nodeId}`;
      if (hasVolume(task)) {
        const dataNode = this.#dataNodes.get(slot) ?? task.nodeId;
        if (dataNode !== task.nodeId)
          return `${name} runs on ${task.nodeId}, but its data is on ${dataNode}`;
        this.#dataNodes.set(slot, dataNode);
      } else if (task.slot !== 0 && this.#failedOver.has(taskId) && !service.spec.Identity)
        continue;
      if (isStopFirst(service) && occupants.has(slot))
        return `${name} runs twice: tasks ${occupants.get(slot)} and ${taskId}`;
      occupants.set(slot, taskId);
    }
    return undefined;
  }
}

function hasVolume({ spec }: TaskRow): boolean {
  return spec.ContainerSpec?.Mounts?.some(({ Type }) => Type === "volume") === true;
}

function isStopFirst({ spec }: ServiceRow): boolean {
  const { Order, Budget, Recreate } = spec.UpdateConfig ?? {};
  return Order !== "start-first" && Budget === undefined && Recreate !== true;
}
