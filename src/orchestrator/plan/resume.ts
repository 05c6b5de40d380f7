import { deepEqual } from "../../lib/util/deep-equal.ts";
import {
  findDeliveredFiles,
  type TaskRow,
  type TaskSpec,
  withDeliveredFiles,
} from "../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { hasTaskEverStarted } from "./liveness.ts";
import type { SlotTaskList } from "./service-tasks.ts";

/**
 * Returns the task whose files the slot's next task should start with. This is the last task that
 * has run, if a user stopped it and the service's spec has not changed since. Edits of delivered
 * files do not count, because they stand for bind mounts.
 */
export function findResumedTask(draft: ServiceDraft, slot: SlotTaskList): TaskRow | undefined {
  if (!slot.some(({ isResumable }) => isResumable)) return undefined;
  const last = slot.find(hasTaskEverStarted);
  if (last?.isResumable !== true || last.desiredState === "remove") return undefined;
  const isUnchanged =
    draft.isCurrent(last) || differsOnlyInFiles(last.spec, draft.service.spec.TaskTemplate);
  return isUnchanged ? last : undefined;
}

function differsOnlyInFiles(old: TaskSpec, current: TaskSpec): boolean {
  const main = current.ContainerSpec ?? {};
  const mounts = (main.Mounts ?? []).filter((mount) => findDeliveredFiles(main, mount));
  const clearDigests = (spec: TaskSpec): TaskSpec =>
    mounts.reduce((result, mount) => withDeliveredFiles(result, mount, ""), spec);
  return mounts.length > 0 && deepEqual(clearDigests(old), clearDigests(current));
}
