import { isTaskNodeUnreachable, type TaskRow } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import type { NodeLoadTracker } from "../node-loads.ts";
import { needsScheduling } from "../place.ts";
import { groupBySlot, type SlotKey, type SlotTaskList } from "../service-tasks.ts";
import { isTaskTerminal, shouldTaskRun } from "../states.ts";
import { toSchedulingState } from "../task-requirements.ts";
import { resolveVolumeClaims } from "../volume-objects.ts";
import {
  findSlotVolumeNode,
  hasPersistentVolumes,
  requiresLocalVolumeNode,
  resolveVolumeNode,
} from "../volumes.ts";
import { suggestSchedulingFixes } from "./remedies.ts";

/**
 * Generates explanations for tasks that are waiting for the node on which their volumes are stored.
 */
export class VolumeBindingExplainer {
  readonly #view: WorkloadStateView;
  readonly #now: number;
  readonly #slotsByService = new Map<string, ReadonlyMap<SlotKey, SlotTaskList>>();

  constructor(view: WorkloadStateView, now: number) {
    this.#view = view;
    this.#now = now;
  }

  /** Returns how to unblock a task, or `undefined` if it is not waiting for a bound node. */
  remediesFor(task: TaskRow, nodeLoads: NodeLoadTracker): readonly string[] | undefined {
    if (needsScheduling(task) && hasPersistentVolumes(task.spec)) {
      const remedies = this.#suggestForVolumeObjects(task, nodeLoads);
      if (remedies !== undefined) return remedies;
    }
    const { services, nodes } = this.#view;
    const service = services.get(task.serviceId);
    if (
      service === undefined ||
      !shouldTaskRun(task) ||
      isTaskTerminal(task) ||
      !requiresLocalVolumeNode(service, task)
    )
      return undefined;
    if (!needsScheduling(task) && !isTaskNodeUnreachable(task, nodes.get(task.nodeId)))
      return undefined;
    const slot = this.#getSlot(task);
    const dataNode = findSlotVolumeNode(service, task.slot, slot, {
      findNode: (id) => nodes.get(id),
      now: this.#now,
    });
    if (dataNode === undefined) return undefined;
    const command = `kvorum service release ${service.spec.Name}.${task.slot}`;
    const release = `To start it on another node, without the data on ${dataNode.hostname}, run: ${command}`;
    if (!needsScheduling(task)) return [release];
    const host = resolveVolumeNode(dataNode, nodeLoads);
    return host === undefined
      ? [release]
      : [
          ...suggestSchedulingFixes(task, [host], toSchedulingState(this.#view, nodeLoads)),
          release,
        ];
  }

  #suggestForVolumeObjects(
    task: TaskRow,
    nodeLoads: NodeLoadTracker,
  ): readonly string[] | undefined {
    const { volumes, idOf } = this.#view;
    const claims = resolveVolumeClaims(task, (name) => volumes.get(idOf("volumes", name) ?? ""));
    if ("error" in claims) return [`Create the volume, or use another one: ${claims.error}`];
    if (claims.dataNode === undefined) return undefined;
    const host = resolveVolumeNode(claims.dataNode, nodeLoads);
    return [
      ...(host === undefined
        ? []
        : suggestSchedulingFixes(task, [host], toSchedulingState(this.#view, nodeLoads))),
      `To start it on another node, without the data on ${claims.dataNode.hostname}, remove its volumes and create them again`,
    ];
  }

  #getSlot({ serviceId, slot }: TaskRow): SlotTaskList {
    const slots =
      this.#slotsByService.get(serviceId) ?? groupBySlot(this.#view.tasksOfService(serviceId));
    this.#slotsByService.set(serviceId, slots);
    return slots.get(slot) ?? [];
  }
}
