import { DurationError, parseDuration } from "../../lib/util/duration.ts";
import type { ServiceRow, UpdateConfig } from "../../model/index.ts";
import type { Draft } from "./draft.ts";
import { CANARY_LABEL, UPDATE_DEADLINE_LABEL } from "./labels.ts";
import { defaultUpdateDeadlineMs } from "./limits.ts";
import { addTask } from "./new-task.ts";
import { revertService, statusAt } from "./revisions.ts";
import type { Slot } from "./service-tasks.ts";
import { isRunning, isWanted, nanosToMs } from "./states.ts";
import { updateProgress } from "./update-progress.ts";

/** As Swarm has it when a service does not say. */
const DEFAULT_CONFIG: UpdateConfig = { Parallelism: 1, MaxFailureRatio: 0, Order: "stop-first" };

/** Replaces tasks that are not what the service asks for (any more), some at a time. Stops, or turns back, when new ones fail. */
export function planUpdate(draft: Draft): void {
  const { service, context } = draft;
  const { state, startedAt = context.now } = service.updateStatus ?? {};
  if (state === "paused" || state === "rollback_paused") return dropUnfinished(draft);
  const goesOn = state === "updating" || state === "rollback_started";
  const config = (state === "rollback_started" ? service.spec.RollbackConfig : service.spec.UpdateConfig) ?? DEFAULT_CONFIG;
  const slots = !goesOn && draft.areSettledCurrent ? draft.openSlots() : draft.slots();
  const found = updateProgress(draft, { startedAt: goesOn ? startedAt : context.now, config, deadlineMs: deadlineOf(service) }, slots);
  if (!goesOn) {
    if (found.outdated.length === 0) return;
    draft.changeService({ updateStatus: statusAt("updating", "update in progress", context.now) });
  }
  const total = found.outdated.length + found.renewed;
  const [failed] = found.failed;
  if (failed !== undefined && found.failed.length / total > config.MaxFailureRatio && config.FailureAction !== "continue") return giveUp(draft, config, failed);
  const canaries = canariesOf(draft.service, total);
  const workers = config.Parallelism === 0 ? Number.POSITIVE_INFINITY : config.Parallelism;
  const next = found.outdated.slice(0, Math.max(0, Math.min(workers - found.busy, canaries - found.renewed)));
  for (const slot of next) replace(draft, slot, config);
  if (next.length > 0 || found.busy > 0) return;
  if (found.watchUntil > context.now) draft.lookAgain(found.watchUntil);
  else if (found.outdated.length === 0) complete(draft);
  else if (found.renewed >= canaries)
    pause(draft, `${found.renewed} of ${total} tasks are updated as canaries: promote the service to update the others`, true);
}

function replace(draft: Draft, slot: Slot, { Order }: UpdateConfig): void {
  const last = slot.find(isWanted) ?? slot[0];
  if (last === undefined) return;
  const rollback = draft.service.updateStatus?.state === "rollback_started";
  const by = rollback ? "rollback" : "update";
  const message = `follows task ${last.id} with version ${draft.service.specIndex} of the service`;
  for (const task of slot) if (isWanted(task) && !isRunning(task)) draft.stop(task, { by, message: `the service asks for version ${draft.service.specIndex}` });
  addTask(draft, { slot: last.slot, nodeId: last.slot === 0 ? last.nodeId : "", desiredState: Order === "start-first" ? "running" : "ready", by, message });
}

/** What a paused update has begun and not ended is taken back where the task before still works. */
function dropUnfinished(draft: Draft): void {
  for (const [, slot] of draft.slots()) {
    const [newest, ...older] = slot.filter(isWanted);
    if (newest === undefined || isRunning(newest) || (newest.reason?.by !== "update" && newest.reason?.by !== "rollback" && newest.reason?.by !== "restart"))
      continue;
    if (older.some((task) => isRunning(task) && draft.standing(task).kind === "good")) draft.stop(newest, { by: "update", message: "the update is paused" });
  }
}

function giveUp(draft: Draft, { FailureAction }: UpdateConfig, taskId: string): void {
  const { service, context } = draft;
  const rollingBack = service.updateStatus?.state === "rollback_started";
  const cause = `due to failure or early termination of task ${taskId}`;
  const back = FailureAction === "rollback" && !rollingBack ? revertService(service, context.now, `update rolled back ${cause}`) : undefined;
  if (back === undefined) return pause(draft, `${rollingBack ? "rollback" : "update"} paused ${cause}`);
  draft.changeService(back);
  draft.lookAgain(context.now);
}

function pause(draft: Draft, message: string, awaitsPromotion = false): void {
  const { updateStatus } = draft.service;
  if (updateStatus === undefined) return;
  draft.changeService({
    updateStatus: {
      ...updateStatus,
      state: updateStatus.state === "rollback_started" ? "rollback_paused" : "paused",
      message,
      ...(awaitsPromotion ? { awaitsPromotion } : {}),
    },
  });
  dropUnfinished(draft);
}

function complete(draft: Draft): void {
  const { updateStatus } = draft.service;
  if (updateStatus === undefined) return;
  const [state, message] =
    updateStatus.state === "rollback_started" ? (["rollback_completed", "rollback completed"] as const) : (["completed", "update completed"] as const);
  draft.changeService({ updateStatus: { ...updateStatus, state, message, completedAt: draft.context.now } });
}

/** How many tasks may be renewed before somebody has looked at them. */
function canariesOf({ spec, specIndex, promotedIndex, updateStatus }: ServiceRow, total: number): number {
  const canaries = Number(spec.Labels[CANARY_LABEL] ?? 0);
  const applies = canaries > 0 && canaries < total && promotedIndex !== specIndex && updateStatus?.state !== "rollback_started";
  return applies ? Math.floor(canaries) : Number.POSITIVE_INFINITY;
}

function deadlineOf({ spec }: ServiceRow): number {
  const text = spec.Labels[UPDATE_DEADLINE_LABEL];
  if (text === undefined) return defaultUpdateDeadlineMs;
  try {
    return nanosToMs(Number(parseDuration(text)));
  } catch (error) {
    // The API refuses it; one that came in otherwise is as good as none.
    if (error instanceof DurationError) return defaultUpdateDeadlineMs;
    throw error;
  }
}
