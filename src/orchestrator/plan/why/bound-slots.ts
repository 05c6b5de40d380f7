import { isOnLostNode, type TaskRow } from "../../../model/index.ts";
import type { SwarmView } from "../../../server/state/index.ts";
import type { NodeLoads } from "../node-loads.ts";
import { isUnplaced } from "../place.ts";
import { groupBySlot, type Slot, type SlotKey } from "../service-tasks.ts";
import { hasEnded, shouldTaskRun } from "../states.ts";
import { resolveVolumeClaims } from "../volume-objects.ts";
import {
  findDataHost,
  findDataNode,
  hasPersistentVolumes,
  requiresLocalVolumeNode,
} from "../volumes.ts";
import { suggestSchedulingFixes } from "./remedies.ts";

/**
 * Generates explanations for tasks that are waiting for the node on which their volumes are stored.
 */
export class VolumeBindingExplainer {
  readonly #view: SwarmView;
  readonly #now: number;
  readonly #slotsByService = new Map<string, ReadonlyMap<SlotKey, Slot>>();

  constructor(view: SwarmView, now: number) {
    this.#view = view;
    this.#now = now;
  }

  /** Returns how to unblock a task, or `undefined` if it is not waiting for a bound node. */
  remediesFor(task: TaskRow, nodeLoads: NodeLoads): readonly string[] | undefined {
    if (isUnplaced(task) && hasPersistentVolumes(task.spec)) {
      const remedies = this.#suggestForVolumeObjects(task, nodeLoads);
      if (remedies !== undefined) return remedies;
    }
    const { services, nodes, networks } = this.#view;
    const service = services.get(task.serviceId);
    if (
      service === undefined ||
      !shouldTaskRun(task) ||
      hasEnded(task) ||
      !requiresLocalVolumeNode(service, task)
    )
      return undefined;
    if (!isUnplaced(task) && !isOnLostNode(task, nodes.get(task.nodeId))) return undefined;
    const slot = this.#getSlot(task);
    const dataNode = findDataNode(service, task.slot, slot, {
      findNode: (id) => nodes.get(id),
      now: this.#now,
    });
    if (dataNode === undefined) return undefined;
    const command = `kvorum service release ${service.spec.Name}.${task.slot}`;
    const release = `To start it on another node, without the data on ${dataNode.hostname}, run: ${command}`;
    if (!isUnplaced(task)) return [release];
    const host = findDataHost(dataNode, nodeLoads);
    return host === undefined
      ? [release]
      : [...suggestSchedulingFixes(task, [host], { networks, nodeLoads }), release];
  }

  #suggestForVolumeObjects(task: TaskRow, nodeLoads: NodeLoads): readonly string[] | undefined {
    const { volumes, networks, idOf } = this.#view;
    const claims = resolveVolumeClaims(task, (name) => volumes.get(idOf("volumes", name) ?? ""));
    if ("error" in claims) return [`Create the volume, or use another one: ${claims.error}`];
    if (claims.dataNode === undefined) return undefined;
    const host = findDataHost(claims.dataNode, nodeLoads);
    return [
      ...(host === undefined ? [] : suggestSchedulingFixes(task, [host], { networks, nodeLoads })),
      `To start it on another node, without the data on ${claims.dataNode.hostname}, remove its volumes and create them again`,
    ];
  }

  #getSlot({ serviceId, slot }: TaskRow): Slot {
    const slots =
      this.#slotsByService.get(serviceId) ?? groupBySlot(this.#view.tasksOfService(serviceId));
    this.#slotsByService.set(serviceId, slots);
    return slots.get(slot) ?? [];
  }
}
