import { formatDurationMs } from "../../../lib/util/duration.ts";
import { getPeriodStart } from "../../../lib/util/wall-time.ts";
import { explain } from "../../../model/index.ts";
import { getObservedDeadline } from "./deadline.ts";
import type { ServiceDraft } from "./draft.ts";
import { isIncomplete, listRecordedRuns, type RecordedRun } from "./job-history.ts";
import { withEarlierRuns } from "./job-runs.ts";
import { shouldTaskRun } from "./states.ts";

/**
 * Fails the runs of a scheduled job that have exceeded its time limit. As with the
 * `activeDeadlineSeconds` of a Kubernetes Job, the limit covers all attempts and waits of a run.
 */
export function enforceRunTimeout(draft: ServiceDraft): void {
  const { runTimeoutMs } = draft.view.options;
  if (runTimeoutMs === undefined) return;
  const { now, findLastClockJump } = draft.context;
  const tasks = draft.slots().flatMap(([, slot]) => slot);
  for (const run of listRecordedRuns(draft.service, tasks)) {
    if (run.result !== "active") continue;
    const since = getPeriodStart(run.startedAt, now, findLastClockJump?.());
    const deadline = getObservedDeadline(draft.context, since, runTimeoutMs);
    if (deadline > now) draft.scheduleReplan(deadline);
    else failRun(draft, run, runTimeoutMs);
  }
}

function failRun(draft: ServiceDraft, { iteration, slots }: RecordedRun, limitMs: number): void {
  const { job } = draft.service;
  if (job?.iteration === iteration)
    draft.changeService({ job: { ...job, failedAt: draft.context.now } });
  else if (job?.earlierRuns !== undefined) {
    const others = job.earlierRuns.filter((run) => run.iteration !== iteration);
    draft.changeService({ job: withEarlierRuns(job, others) });
  }
  const message = explain("run-timed-out", { limit: formatDurationMs(limitMs) });
  for (const task of slots.filter(isIncomplete).flat().filter(shouldTaskRun))
    draft.stop(task, { by: "policy", message });
}
