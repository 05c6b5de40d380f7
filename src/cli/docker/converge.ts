import type { JsonObject } from "../../base/json.ts";
import { pause } from "../../client/index.ts";
import type { Terminal } from "../command.ts";
import { escapeLine } from "../escape.ts";
import type { EngineApi } from "./engine-api.ts";
import { at, numberIn, objectIn, textIn } from "./json.ts";
import { updateEnd } from "./outcome.ts";

/** A job that has it runs at its times only. */
const SCHEDULE_LABEL = "kvorum.schedule";
/** How often the cluster is asked. Docker's. */
const ASK_MS = 200;
/** How long tasks have to go on running when the service says nothing of it. Docker's. */
const MONITOR_MS = 5_000;

/**
 * Waits until all tasks of a service run, and have gone on doing so for a while, or its update has stopped; of a job, until its run is complete. A job with a schedule
 * is left to it. Tells how far it is. Gives the exit code. `isRollback`: the service was told to turn back, and has not failed when it does.
 */
export async function awaitService(api: EngineApi, id: string, terminal: Terminal, { isRollback = false } = {}): Promise<number> {
  const told = new Map<string, string>();
  const tell = (what: string, text: string): void => {
    if (told.get(what) === text) return;
    told.set(what, text);
    terminal.print(escapeLine(`${what}: ${text}`));
  };
  const { realClock } = await import("../../platform/index.ts"); // most commands never wait
  let since: number | undefined;
  for (;;) {
    const service = await api.object(`/services/${id}`);
    const tasks = await api.list("/tasks", { filters: { service: [id], "_up-to-date": ["true"] } });
    // The progress of each slot, below, covers only tasks that are to run now.
    const blocked = tasks.find((task) => isBlocked(task) && ["ready", "complete"].includes(textIn(task, "DesiredState")));
    if (blocked !== undefined) tell("pending", textIn(blocked, "Status.Err"));
    if (at(service, "JobStatus") !== undefined) {
      if (objectIn(service, "Spec.Labels")[SCHEDULE_LABEL] !== undefined || jobIsDone(service, tasks, tell)) return 0;
      await pause(ASK_MS);
      continue;
    }
    const end = updateEnd(service, { isRollback });
    if (end !== undefined) {
      if (end.code === 0) terminal.print(end.text);
      else terminal.error(`${end.text}${newestFault(tasks)}`);
      return end.code;
    }
    const turnsBack = !isRollback && textIn(service, "UpdateStatus.State") === "rollback_started";
    if (turnsBack) tell("rollback", textIn(service, "UpdateStatus.Message"));
    const slots = newestBySlot(tasks);
    const isGlobal = at(service, "Spec.Mode.Global") !== undefined;
    const wanted = isGlobal ? Math.max(slots.length, 1) : numberIn(service, "Spec.Mode.Replicated.Replicas", 1);
    const running = slots.filter((task) => textIn(task, "Status.State") === "running").length;
    tell("overall progress", `${running} out of ${wanted} tasks`);
    for (const task of slots) tell(isGlobal ? textIn(task, "NodeID") : `${numberIn(task, "Slot")}/${wanted}`, stateOf(task));
    const now = realClock.now();
    if (running < wanted || turnsBack) since = undefined;
    else since ??= now;
    const monitorMs = numberIn(at(service, "Spec.UpdateConfig"), "Monitor", MONITOR_MS * 1e6) / 1e6;
    if (since !== undefined && now - since >= monitorMs) {
      tell("verify", "Service converged");
      return 0;
    }
    if (since !== undefined) tell("verify", `Waiting ${Math.ceil((monitorMs - (now - since)) / 1000)} seconds to verify that tasks are stable...`);
    await pause(ASK_MS);
  }
}

/** What has become of the newest task that failed, as the cluster names no more than a task. */
function newestFault(tasks: readonly JsonObject[]): string {
  const failed = tasks.filter((task) => textIn(task, "Status.Err") !== "").sort((a, b) => (textIn(a, "CreatedAt") < textIn(b, "CreatedAt") ? 1 : -1));
  return failed[0] === undefined ? "" : `: ${textIn(failed[0], "Status.Err")}`;
}

/** Tells how many tasks of a job's newest run are complete. */
function jobIsDone(service: JsonObject, tasks: readonly JsonObject[], tell: (what: string, text: string) => void): boolean {
  const run = numberIn(service, "JobStatus.JobIteration.Index");
  const ofRun = tasks.filter((task) => numberIn(task, "JobIteration.Index") === run);
  const complete = ofRun.filter((task) => textIn(task, "Status.State") === "complete").length;
  const isGlobal = at(service, "Spec.Mode.GlobalJob") !== undefined;
  const wanted = isGlobal ? Math.max(ofRun.length, 1) : numberIn(service, "Spec.Mode.ReplicatedJob.TotalCompletions", 1);
  tell("job progress", `${complete} out of ${wanted} complete`);
  if (complete >= wanted) tell("job", "complete");
  return complete >= wanted;
}

/** The newest task of each slot; of a global service, that of each node. */
function newestBySlot(tasks: readonly JsonObject[]): readonly JsonObject[] {
  const slots = new Map<string, JsonObject>();
  for (const task of tasks) {
    if (textIn(task, "DesiredState") !== "running") continue;
    const slot = numberIn(task, "Slot") === 0 ? textIn(task, "NodeID") : String(numberIn(task, "Slot")).padStart(9, "0");
    const other = slots.get(slot);
    if (other === undefined || textIn(other, "CreatedAt") < textIn(task, "CreatedAt")) slots.set(slot, task);
  }
  return [...slots].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, task]) => task);
}

function isBlocked(task: JsonObject): boolean {
  return textIn(task, "Status.State") === "pending" && textIn(task, "Status.Err") !== "";
}

function stateOf(task: JsonObject): string {
  const fault = textIn(task, "Status.Err");
  return fault === "" ? textIn(task, "Status.State") : fault;
}
