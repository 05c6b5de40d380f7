import type { ServiceDraft } from "./draft.ts";
import { planEndpoint } from "./endpoint.ts";
import { planGlobalService } from "./global.ts";
import { planTaskHandover } from "./handover.ts";
import { holdUpdateWithoutRoom } from "./held-update.ts";
import { reapTasks } from "./history.ts";
import { stopTasksInSlots } from "./identity.ts";
import { enforceFailureLimit, mayStartJobTasks } from "./job-failures.ts";
import { planJob } from "./jobs.ts";
import { recreateOutdatedReplicas } from "./outdated-replicas.ts";
import { placeTasks } from "./place.ts";
import { planRebalancing } from "./rebalance.ts";
import { dropSupersededTasks } from "./replace-task.ts";
import { planReplicas } from "./replicated.ts";
import { planRestarts } from "./restart.ts";
import { planScheduledJobRun } from "./schedule.ts";
import { replaceOrphanedSidecars } from "./shared-network.ts";
import { planSurgeRollingUpdate, stopTasksForRecreate } from "./surge-update.ts";
import { planUpdate } from "./update.ts";
import { getCurrentStrategy } from "./update-config.ts";
import { recordImageVolumes, recordSearchedPaths, recordVolumes } from "./volume-records.ts";
import { adoptTaskVolumes } from "./volume-takeover.ts";
import { recordVolumeBindings } from "./volumes.ts";

/**
 * Reconciles one service's tasks with its spec, as far as is currently possible. Yields between
 * units of work.
 */
export function* planService(draft: ServiceDraft): Generator<void, void> {
  const { isJob, isSuspended } = draft.view;
  recordImageVolumes(draft);
  adoptTaskVolumes(draft);
  const hasNewBindings = yield* recordVolumeBindings(draft);
  const hasNewVolumes = yield* recordVolumes(draft);
  planEndpoint(draft);
  holdUpdateWithoutRoom(draft);
  if (isSuspended)
    stopTasksInSlots(draft, draft.slots(), { by: "scale", message: "the service is suspended" });
  else if (isJob || !stopTasksForRecreate(draft)) {
    if (isJob) planJobTasks(draft);
    else planServiceTasks(draft);
    yield;
    yield* placeTasks(draft);
    planTaskHandover(draft);
  }
  recordSearchedPaths(draft);
  // Do not delete old tasks until new volume bindings are stored. If the write conflicts, the
  // bindings must be derived from those tasks again.
  if (!hasNewBindings && !hasNewVolumes) reapTasks(draft);
}

function planJobTasks(draft: ServiceDraft): void {
  planScheduledJobRun(draft);
  if (enforceFailureLimit(draft)) return;
  replaceOrphanedSidecars(draft);
  const mayStart = mayStartJobTasks(draft);
  planRestarts(draft, mayStart);
  planJob(draft, mayStart);
}

function planServiceTasks(draft: ServiceDraft): void {
  const { mode } = draft.view;
  dropSupersededTasks(draft);
  replaceOrphanedSidecars(draft);
  recreateOutdatedReplicas(draft);
  planRestarts(draft);
  if (mode.kind === "replicated") planReplicas(draft, mode.replicas);
  else planGlobalService(draft);
  if (draft.isUpdateBlocked) return;
  const strategy = getCurrentStrategy(draft.service);
  if (strategy.kind === "budget") planSurgeRollingUpdate(draft, strategy);
  else planUpdate(draft, strategy);
  planRebalancing(draft);
}
