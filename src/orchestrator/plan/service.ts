import type { Draft } from "./draft.ts";
import { planEndpoint } from "./endpoint.ts";
import { planGlobal } from "./global.ts";
import { reapTasks } from "./history.ts";
import { planJob } from "./jobs.ts";
import { placeTasks } from "./place.ts";
import { planRebalancing } from "./rebalance.ts";
import { planReplicas } from "./replicated.ts";
import { planRestarts } from "./restart.ts";
import { planSchedule } from "./schedule.ts";
import { planSuccession } from "./succession.ts";
import { planUpdate } from "./update.ts";
import { recordBindings } from "./volumes.ts";

/** Brings the tasks of one service to what its specification asks for, as far as that can be done now. */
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
  planSuccession(draft);
  // The write of a binding can conflict, so the tasks that prove it are kept until it is stored.
  if (!hasNewBindings) reapTasks(draft);
}
