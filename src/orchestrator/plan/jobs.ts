import type { TaskRow } from "../../model/index.ts";
import { constraintTest } from "./constraint-match.ts";
import type { Draft } from "./draft.ts";
import { maxNewTasks } from "./limits.ts";
import { addTask } from "./new-task.ts";
import { isUnplaced } from "./place.ts";
import { causeOf, isSpent } from "./restart.ts";
import { scheduleOf } from "./schedule.ts";
import type { Slot, SlotKey } from "./service-tasks.ts";
import { hasEnded, isWanted } from "./states.ts";

/** Has the tasks of a job run to their end, once for each run that is asked for. A run that has begun another leaves what the one before has not finished. */
export function planJob(draft: Draft): void {
  const { service } = draft;
  const job = service.job ?? { iteration: 0, startedAt: 0 };
  const { scheduled, overlap } = scheduleOf(service);
  for (const [, slot] of draft.slots()) {
    for (const task of slot) {
      if (!isWanted(task) || hasEnded(task)) continue;
      const standing = draft.standing(task);
      if (task.jobIteration !== job.iteration && overlap !== "allow") {
        draft.stop(task, { by: "user", message: `run ${job.iteration} of the job has begun`, remove: true });
      } else if (task.jobIteration === job.iteration && isUnplaced(task) && !draft.isCurrent(task)) {
        draft.stop(task, { by: "update", message: "the job was edited before this task had a node", remove: true });
      } else if (task.slot === 0 && standing.kind === "lost" && standing.gone) draft.stop(task, causeOf(standing));
    }
  }
  // A scheduled job begins when it is due, not when it is made.
  if ((scheduled && job.iteration === 0) || job.completions === 0) return;
  if (service.spec.Mode.GlobalJob === undefined) planCompletions(draft, job.iteration);
  else if (!scheduled || !hasFinished(draft, job.iteration)) planEverywhere(draft, job.iteration);
}

function planCompletions(draft: Draft, iteration: number): void {
  const { spec, job } = draft.service;
  const TotalCompletions = job?.completions ?? spec.Mode.ReplicatedJob?.TotalCompletions ?? 1;
  const MaxConcurrent = spec.Mode.ReplicatedJob?.MaxConcurrent ?? TotalCompletions;
  const begun = new Set<SlotKey>();
  let active = 0;
  for (const [key, slot] of draft.slots()) {
    const state = runOf(slot, iteration);
    if (state !== "none") begun.add(key);
    if (state === "active") active += 1;
  }
  const missing = Math.min(TotalCompletions - begun.size, MaxConcurrent - active, maxNewTasks);
  for (let slot = 1, made = 0; made < missing; slot++) {
    if (begun.has(slot)) continue;
    addTask(draft, { slot, desiredState: "running", by: "scale", message: `the job asks for ${TotalCompletions} completions` });
    made += 1;
  }
  if (missing === maxNewTasks) draft.lookAgain(draft.context.now);
}

function planEverywhere(draft: Draft, iteration: number): void {
  const allows = constraintTest(draft.service.spec.TaskTemplate.Placement?.Constraints);
  for (const { node } of draft.planState.nodeLoads.hosts()) {
    if (node.status.state !== "ready" || node.spec.Availability !== "active" || !allows(node)) continue;
    if (runOf(draft.slot(node.id), iteration) !== "none") continue;
    addTask(draft, { slot: 0, nodeId: node.id, desiredState: "running", by: "scale", message: "the job runs once on every node" });
  }
}

/** Reports whether a run is over. Nodes that qualify later wait for the next scheduled run. */
function hasFinished(draft: Draft, iteration: number): boolean {
  const states = draft.slots().map(([, slot]) => runOf(slot, iteration));
  return states.includes("done") && !states.includes("active");
}

/** How far a slot is with a run. `done`: it has completed, or failed for good. */
function runOf(slot: Slot, iteration: number): "none" | "active" | "done" {
  const own = slot.filter((task) => task.jobIteration === iteration && task.desiredState !== "remove");
  if (own.length === 0) return "none";
  if (own.some(isCompleted) || isSpent(own)) return "done";
  return own.some(isWanted) ? "active" : "none";
}

function isCompleted({ status }: TaskRow): boolean {
  return status.state === "complete";
}
