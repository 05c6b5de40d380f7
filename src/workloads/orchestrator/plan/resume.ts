import { differsOnlyInFiles, type TaskRow } from "../../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { hasTaskEverStarted } from "./liveness.ts";
import type { SlotTaskList } from "./service-tasks.ts";
import { staysInRevision } from "./updates/revision-sizes.ts";

/**
 * Returns the task whose files the slot's next task should start with. This is the last task that
 * has run, if a user stopped it and the next task has the same revision. Edits of delivered
 * files do not count, because they stand for bind mounts.
 */
export function findResumedTask(draft: ServiceDraft, slot: SlotTaskList): TaskRow | undefined {
  if (!slot.some(({ isResumable }) => isResumable)) return undefined;
  const last = slot.find(hasTaskEverStarted);
  if (last?.isResumable !== true || last.desiredState === "remove") return undefined;
  const isUnchanged =
    staysInRevision(draft, last) || differsOnlyInFiles(last.spec, draft.view.taskSpec);
  return isUnchanged ? last : undefined;
}
