import type { ServiceDraft } from "./draft.ts";
import { planEndpoint } from "./endpoint.ts";
import { planGlobal } from "./global.ts";
import { planHandover } from "./handover.ts";
import { reapTasks } from "./history.ts";
import { planJob } from "./jobs.ts";
import { placeTasks } from "./place.ts";
import { planRebalancing } from "./rebalance.ts";
import { planReplicas } from "./replicated.ts";
import { planRestarts } from "./restart.ts";
import { planSchedule } from "./schedule.ts";
import { planUpdate } from "./update.ts";
import { recordVolumeBindings } from "./volumes.ts";

/** Reconciles one service's tasks with its spec, as far as is currently possible. */
export function planService(draft: ServiceDraft): void {
  const { Mode } = draft.service.spec;
  const isJob = Mode.ReplicatedJob !== undefined || Mode.GlobalJob !== undefined;
  const hasNewBindings = recordVolumeBindings(draft);
  planEndpoint(draft);
  if (isJob) planSchedule(draft);
  planRestarts(draft);
  if (isJob) planJob(draft);
  else {
    if (Mode.Global === undefined) planReplicas(draft);
    else planGlobal(draft);
    planUpdate(draft);
    planRebalancing(draft);
  }
  placeTasks(draft);
  planHandover(draft);
  // Do not delete old tasks until new volume bindings are stored. If the write conflicts, the
  // bindings must be derived from those tasks again.
  if (!hasNewBindings) reapTasks(draft);
}
