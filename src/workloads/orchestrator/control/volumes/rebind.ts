import type { RowInput } from "../../../../model/index.ts";
import {
  formatVolumeReference,
  isAbsentFromNode,
  isSameMachine,
  type NodeRow,
  toVolumeNodeRef,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import { bindSlots, evictTask, isRunning, omitStoreMetadata } from "../../plan/index.ts";
import { createPreconditionError } from "../errors.ts";
import { listRows } from "../references.ts";
import type { Transaction } from "../transaction.ts";
import { listBoundSlots, listVolumeTasks } from "./references.ts";

/**
 * Binds volumes, and the slots that mount them, to a node that has their data. Each volume's
 * generation increases by one, and its data on the previous node becomes a stale copy. Throws if a
 * task is running with one of the volumes on a node that is up. `isMove` means that the node has a
 * verified copy of the previous node's data.
 */
export function rebindVolumes(
  tx: Transaction,
  rows: readonly VolumeRow[],
  node: NodeRow,
  { isMove = false } = {},
): void {
  const { view } = tx;
  const binding = { ...toVolumeNodeRef(node.id, node), index: view.index };
  for (const service of listRows(view.services)) {
    const slots = rows.flatMap((row) => listBoundSlots(view, service, row));
    if (slots.length > 0) tx.put("services", omitStoreMetadata(bindSlots(service, slots, binding)));
  }
  for (const row of rows) {
    const { staleCopies = [], ...rest } = detachVolume(tx, row);
    const copies = staleCopies
      .filter((copy) => !isSameMachine(copy, binding))
      .map(({ isSuperseded, ...copy }) =>
        isMove && (isSuperseded || copy.nodeId === row.binding?.nodeId)
          ? { ...copy, isSuperseded: true }
          : copy,
      );
    tx.put("volumes", {
      ...rest,
      binding,
      data: "required",
      // The old record makes the new node wait for a restore or an adoption. A move has verified
      // its copy.
      ...(!isMove && row.directoryId && { directoryId: row.directoryId }),
      generation: (row.generation ?? 0) + 1,
      ...(copies.length > 0 && { staleCopies: copies }),
    });
  }
}

/**
 * Stops the tasks that wait for a volume's data or are out of reach, and returns the row without a
 * node. Any data on that node becomes a stale copy, except for a bind mount's directory.
 */
export function detachVolume(tx: Transaction, row: VolumeRow): RowInput<VolumeRow> {
  const { view, now } = tx;
  const node = view.nodes.get(row.binding?.nodeId ?? "");
  const isMissing = node !== undefined && isAbsentFromNode(row, node);
  for (const task of listVolumeTasks(view, row)) {
    if (node?.status.state === "ready" && !isMissing && isRunning(task))
      throw createPreconditionError(
        `volume ${formatVolumeReference(row)} is in use by service ${task.serviceName}; stop it first, or use kvorum volume move`,
      );
    tx.put("tasks", omitStoreMetadata(evictTask(task, now)));
  }
  const {
    binding,
    data: _data,
    directoryId: _directoryId,
    staleCopies = [],
    ...rest
  } = omitStoreMetadata(row);
  const copies = staleCopies.filter(({ nodeId }) => view.nodes.get(nodeId) !== undefined);
  if (binding?.nodeId && !isMissing && row.spec.HostPath === undefined) {
    const { nodeId, agentId, hostname } = binding;
    copies.push({ nodeId, agentId, hostname, since: now });
  }
  return copies.length === 0 ? rest : { ...rest, staleCopies: copies };
}
