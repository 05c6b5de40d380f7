import { explain } from "../../model/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { planGlobalService, stopDisplacedTasks } from "./global.ts";
import { planTaskHandover } from "./handover.ts";
import { reapTasks } from "./history.ts";
import { stopTasksInSlots } from "./identity.ts";
import { enforceFailureLimit, mayStartJobTasks } from "./job-failures.ts";
import { planJob } from "./jobs.ts";
import { planEndpoint } from "./network/endpoint.ts";
import { replaceOrphanedSidecars } from "./network/shared-network.ts";
import { placeTasks } from "./placement/place.ts";
import { planRebalancing } from "./placement/rebalance.ts";
import { planScheduledJobRun } from "./placement/schedule.ts";
import { dropSupersededTasks } from "./replace-task.ts";
import { planReplicas } from "./replicated.ts";
import { planRestarts } from "./restart.ts";
import { holdUpdateWithoutRoom } from "./updates/held-update.ts";
import { planSurgeRollingUpdate, stopTasksForRecreate } from "./updates/surge-update.ts";
import { planUpdate } from "./updates/update.ts";
import { getCurrentStrategy } from "./updates/update-config.ts";
import {
  recordImageVolumes,
  recordSearchedPaths,
  recordVolumes,
} from "./volumes/volume-records.ts";
import { adoptTaskVolumes } from "./volumes/volume-takeover.ts";
import { recordVolumeBindings } from "./volumes/volumes.ts";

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
  if (draft.view.holdsReleasedTask) return yield* planReleasedTask(draft);
  holdUpdateWithoutRoom(draft);
  if (isSuspended)
    stopTasksInSlots(draft, draft.slots(), { by: "scale", message: explain("service-suspended") });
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

/** Runs a task that its controller has released, until it must leave its node. */
function* planReleasedTask(draft: ServiceDraft): Generator<void, void> {
  stopDisplacedTasks(draft);
  yield* placeTasks(draft);
  planTaskHandover(draft);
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
  planRestarts(draft);
  if (mode.kind === "replicated") planReplicas(draft, mode.replicas);
  else planGlobalService(draft);
  if (draft.isUpdateBlocked) return;
  const strategy = getCurrentStrategy(draft.service);
  if (strategy.kind === "budget") planSurgeRollingUpdate(draft, strategy);
  else planUpdate(draft, strategy);
  planRebalancing(draft);
}
