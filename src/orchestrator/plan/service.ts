import type { Draft } from "./draft.ts";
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
import { recordBindings } from "./volumes.ts";

/** Reconciles one service's tasks with its spec, as far as is currently possible. */
export function planService(draft: Draft): void {
  const { Mode } = draft.service.spec;
  const isJob = Mode.ReplicatedJob !== undefined || Mode.GlobalJob !== undefined;
  const hasNewBindings = recordBindings(draft);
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
  // The write of a binding can conflict, so the tasks that prove it are kept until it is stored.
  if (!hasNewBindings) reapTasks(draft);
}
