import type { ServiceView, TaskRow } from "../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import type { SlotTaskList } from "./service-tasks.ts";
import { shouldTaskRun } from "./states.ts";

/** Ends a job's run once it has exceeded its failure limit. Returns whether the run has failed. */
export function enforceFailureLimit(draft: ServiceDraft): boolean {
  const { job } = draft.service;
  const limit = getFailureLimit(draft.view);
  if (job === undefined || (limit === undefined && job.failedAt === undefined)) return false;
  const slots = draft
    .slots()
    .map(([, slot]) => slot.filter(({ jobIteration }) => jobIteration === job.iteration));
  if (job.failedAt === undefined) {
    const failures = slots.reduce((sum, slot) => sum + countFailures(slot), 0);
    if (failures <= (limit ?? 0)) return false;
    draft.changeService({ job: { ...job, failedAt: draft.context.now } });
  }
  for (const task of slots.flat())
    if (shouldTaskRun(task) && task.status.state !== "complete")
      draft.stop(task, { by: "policy", message: "the job has failed too often" });
  return true;
}

/** Returns how many failures a job's run may have, or `undefined` if there is no limit. */
export function getFailureLimit({ mode }: ServiceView): number | undefined {
  return mode.kind === "replicated-job" ? mode.maxFailures : undefined;
}

/**
 * Returns a slot's failure count: the number of failed tasks, including pruned tasks, plus the
 * number of container restarts.
 */
function countFailures(slot: SlotTaskList): number {
  const failed = slot.filter(({ status }) => ["failed", "rejected"].includes(status.state));
  const tasks = Math.max(failed.length, (failed[0]?.restarts?.count ?? -1) + 1);
  return slot.reduce((sum, task) => sum + countContainerRestarts(task), tasks);
}

export function countContainerRestarts({ status }: TaskRow): number {
  return status.containers?.reduce((sum, { restarts }) => sum + restarts, 0) ?? 0;
}
