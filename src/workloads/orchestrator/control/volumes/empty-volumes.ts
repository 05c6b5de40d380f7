// Lets a job run on any node while its only data is anonymous volumes without files.

import { NEUTRAL_WRITE, SAFE_TO_REPEAT } from "../../../../model/index.ts";
import {
  type EmptyVolumesReport,
  forgetDirectory,
  getVolumeSlot,
  isVolumeBackedUp,
  isVolumeHeld,
  listSlotStorage,
  type TaskRow,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../../server/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { bindSlots, isTaskTerminal, omitStoreMetadata } from "../../plan/index.ts";
import { runTransaction } from "../transaction.ts";
import { findVolumeOnNode } from "./references.ts";

/**
 * Releases the slot of a job's task that has left all of the slot's storage empty, as
 * `service release` does. The volumes stay on their node, and the next start pins the slot again.
 */
export async function releaseEmptySlot(
  context: OrchestratorContext,
  nodeId: string,
  { taskId, localNames }: EmptyVolumesReport,
): Promise<void> {
  await runTransaction(context, SAFE_TO_REPEAT, undefined, (tx) => {
    tx.isForClient = false;
    tx.label = () => NEUTRAL_WRITE;
    const { view } = tx;
    const task = view.tasks.get(taskId);
    const service = view.services.get(task?.serviceId ?? "");
    const node = view.nodes.get(nodeId);
    if (task?.nodeId !== nodeId || service?.job === undefined || node === undefined) return;
    if (!isTaskTerminal(task) || !isLastWriter(view, task)) return;
    const storage = [task, { ...task, spec: service.spec.TaskTemplate }].flatMap((one) =>
      listSlotStorage(service, one, node),
    );
    const isEmpty = storage.every(
      ({ kind, localName }) => kind === "anonymous" && localNames.includes(localName),
    );
    const rows = localNames.flatMap((name) => findVolumeOnNode(view, name, node) ?? []);
    const slot = getVolumeSlot(task);
    const isReleasable = (row: VolumeRow): boolean =>
      row.slots?.join() === slot && !isVolumeBackedUp(row) && !isVolumeHeld(row, tx.now);
    if (!isEmpty || storage.length === 0 || rows.length < localNames.length) return;
    if (slot === undefined || !rows.every(isReleasable)) return;
    const unbound = { nodeId: "", agentId: "", hostname: "", index: view.index };
    tx.put("services", omitStoreMetadata(bindSlots(service, [task.slot], unbound)));
    // The assignment of the next task writes these rows too, so only one of the two succeeds.
    for (const { data: _data, ...row } of rows)
      tx.put("volumes", { ...omitStoreMetadata(forgetDirectory(row)), slots: [] });
  });
}

/** Reports whether no other task of the slot can have written since this one has ended. */
function isLastWriter(view: WorkloadStateView, task: TaskRow): boolean {
  return view
    .tasksOfService(task.serviceId)
    .filter(
      ({ id, slot, nodeId }) => id !== task.id && slot === task.slot && nodeId === task.nodeId,
    )
    .every((other) => isTaskTerminal(other) && other.createIndex < task.createIndex);
}
