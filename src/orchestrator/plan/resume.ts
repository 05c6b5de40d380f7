import type { TaskRow } from "../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { hasTaskEverStarted } from "./liveness.ts";
import type { SlotTaskList } from "./service-tasks.ts";

/**
 * Returns the task whose files the slot's next task should start with. This is the last task that
 * has run, if a user stopped it and the service's spec has not changed since.
 */
export function findResumedTask(draft: ServiceDraft, slot: SlotTaskList): TaskRow | undefined {
  if (!slot.some(({ isResumable }) => isResumable)) return undefined;
  const last = slot.find(hasTaskEverStarted);
  if (last?.isResumable !== true || last.desiredState === "remove") return undefined;
  return draft.isCurrent(last) ? last : undefined;
}
