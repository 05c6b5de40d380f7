import type { TaskRow } from "../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { QUOTA_RETRY_DELAY_MS } from "../limits.ts";
import { shouldTaskRun } from "../states.ts";
import { fitsInPlace, labelNewTask } from "../write-labels.ts";
import { getCurrentStrategy, isBelowPartition } from "./update-config.ts";

/**
 * Holds an update while the store has no room for the rest of it. The update then stops no task,
 * and outdated tasks are replaced with their own version, which needs no room.
 */
export function holdUpdateWithoutRoom(draft: ServiceDraft): void {
  const { service, view, context } = draft;
  if (view.isJob || view.isSuspended) return;
  const outdated: TaskRow[] = [];
  for (const [, [task]] of draft.areSettledCurrent ? draft.openSlots() : draft.slots()) {
    if (task === undefined || draft.isCurrent(task)) continue;
    const isScaledDown = task.reason?.kind === "stopped" && task.reason.by === "scale";
    const isPartitioned = task.slot !== 0 && isBelowPartition(service, task);
    if (!isScaledDown && !isPartitioned) outdated.push(task);
  }
  if (hasRoomToUpdate(draft, outdated)) return;
  // A service that recreates its tasks must never run both versions at once.
  const isUpdated = (task: TaskRow): boolean => shouldTaskRun(task) && draft.isCurrent(task);
  const { recreates } = getCurrentStrategy(service);
  if (recreates && draft.slots().some(([, slot]) => slot.some(isUpdated))) return;
  draft.isUpdateHeld = true;
  draft.awaitRoom(context.now + QUOTA_RETRY_DELAY_MS);
}

function hasRoomToUpdate({ context, view }: ServiceDraft, outdated: readonly TaskRow[]): boolean {
  const specs = new Map(outdated.map(({ specIndex, spec }) => [specIndex, spec]));
  for (const [version, spec] of specs) if (fitsInPlace(view.taskSpec, spec)) specs.delete(version);
  const growing = outdated.filter(({ specIndex }) => specs.has(specIndex));
  if (growing[0] === undefined) return true;
  const put = { ...growing[0], id: "successor", spec: view.taskSpec };
  // One spare task covers the differences between the sample and the real successors.
  const count = growing.length + 1;
  return context.hasRoom?.({ table: "tasks", seen: 0, put }, labelNewTask(put), count) ?? true;
}
