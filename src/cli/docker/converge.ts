import { pause } from "../../api/client/index.ts";
import type { JsonObject } from "../../lib/util/json.ts";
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

interface AwaitOptions {
  /** The service was told to roll back, so a completed rollback is a success. */
  readonly isRollback?: boolean;
  /** A job's iteration before the edit. If the edit started no run, there is nothing to wait for. */
  readonly previousRun?: number;
}

/**
 * Prints the progress of a service until its tasks have been running for the monitor period, its
 * update has stopped, or its job run has ended. Does not wait for a scheduled job. Returns the exit
 * code.
 */
export async function awaitService(api: EngineApi, id: string, terminal: Terminal, { isRollback = false, previousRun }: AwaitOptions = {}): Promise<number> {
  const told = new Map<string, string>();
  const tell = (what: string, text: string): void => {
    if (told.get(what) === text) return;
    told.set(what, text);
    terminal.print(escapeLine(`${what}: ${text}`));
  };
  const { realClock } = await import("../../lib/platform/index.ts"); // most commands never wait
  let since: number | undefined;
  for (;;) {
    const service = await api.object(`/services/${id}`);
    const tasks = await listCurrentTasks(api, id, service);
    // The progress of each slot, below, covers only tasks that are to run now.
    const blocked = tasks.find((task) => isBlocked(task) && ["ready", "complete"].includes(textIn(task, "DesiredState")));
    if (blocked !== undefined) tell("pending", textIn(blocked, "Status.Err"));
    if (at(service, "JobStatus") !== undefined) {
      const isScheduled = objectIn(service, "Spec.Labels")[SCHEDULE_LABEL] !== undefined;
      if (isScheduled || numberIn(service, "JobStatus.JobIteration.Index") === previousRun) return 0;
      const state = reportJobProgress(service, tasks, tell);
      if (state === "failed") terminal.error(`job failed${newestFault(tasks)}`);
      if (state !== "running") return state === "complete" ? 0 : 1;
      await pause(ASK_MS);
      continue;
    }
    const end = await updateEnd(api, service, { isRollback });
    if (end !== undefined) {
      if (end.code === 0) terminal.print(end.text);
      else terminal.error(`${end.text}${newestFault(tasks)}`);
      return end.code;
    }
    const turnsBack = !isRollback && textIn(service, "UpdateStatus.State") === "rollback_started";
    if (turnsBack) tell("rollback", textIn(service, "UpdateStatus.Message"));
    const slots = newestBySlot(tasks.filter((task) => textIn(task, "DesiredState") === "running"));
    const isGlobal = at(service, "Spec.Mode.Global") !== undefined;
    const wanted = isGlobal ? Math.max(slots.length, 1) : numberIn(service, "Spec.Mode.Replicated.Replicas", 1);
    const running = slots.filter((task) => textIn(task, "Status.State") === "running").length;
    tell("overall progress", `${running} out of ${wanted} tasks`);
    for (const task of slots) tell(isGlobal ? textIn(task, "NodeID") : `${numberIn(task, "Slot")}/${wanted}`, stateOf(task));
    const now = realClock.now();
    if (running < wanted || turnsBack) since = undefined;
    else since ??= now;
    const monitorMs = numberIn(at(service, "Spec.UpdateConfig"), "Monitor", MONITOR_MS * 1e6) / 1e6;
    const isUpdating = ["updating", "rollback_started"].includes(textIn(service, "UpdateStatus.State"));
    if (since !== undefined && now - since >= monitorMs && !isUpdating) {
      tell("verify", "Service converged");
      return 0;
    }
    if (since !== undefined && now - since < monitorMs)
      tell("verify", `Waiting ${Math.ceil((monitorMs - (now - since)) / 1000)} seconds to verify that tasks are stable...`);
    await pause(ASK_MS);
  }
}

/** Lists the tasks of the current spec. Global tasks on nodes that are down are not waited for. */
async function listCurrentTasks(api: EngineApi, id: string, service: JsonObject): Promise<readonly JsonObject[]> {
  const tasks = await api.list("/tasks", { filters: { service: [id], "_up-to-date": ["true"] } });
  if (at(service, "Spec.Mode.Global") === undefined && at(service, "Spec.Mode.GlobalJob") === undefined) return tasks;
  const nodes = await api.list("/nodes");
  const up = new Set(nodes.filter((node) => textIn(node, "Status.State") !== "down").map((node) => textIn(node, "ID")));
  return tasks.filter((task) => up.has(textIn(task, "NodeID")) || textIn(task, "Status.State") === "complete");
}

/** What has become of the newest task that failed, as the cluster names no more than a task. */
function newestFault(tasks: readonly JsonObject[]): string {
  const failed = tasks.filter((task) => textIn(task, "Status.Err") !== "").sort((a, b) => (textIn(a, "CreatedAt") < textIn(b, "CreatedAt") ? 1 : -1));
  return failed[0] === undefined ? "" : `: ${textIn(failed[0], "Status.Err")}`;
}

/** Prints the progress of a job's latest run. It has failed once no slot will try again. */
function reportJobProgress(service: JsonObject, tasks: readonly JsonObject[], tell: (what: string, text: string) => void): "running" | "complete" | "failed" {
  const run = numberIn(service, "JobStatus.JobIteration.Index");
  const ofRun = tasks.filter((task) => numberIn(task, "JobIteration.Index") === run);
  const complete = ofRun.filter((task) => textIn(task, "Status.State") === "complete").length;
  const isGlobal = at(service, "Spec.Mode.GlobalJob") !== undefined;
  const slots = newestBySlot(ofRun);
  const hasGivenUp = (task: JsonObject): boolean =>
    textIn(task, "DesiredState") === "shutdown" && ["failed", "rejected"].includes(textIn(task, "Status.State"));
  const wanted = isGlobal ? Math.max(slots.length, 1) : numberIn(service, "Spec.Mode.ReplicatedJob.TotalCompletions", 1);
  tell("job progress", `${complete} out of ${wanted} complete`);
  if (complete < wanted) return complete + slots.filter(hasGivenUp).length >= wanted ? "failed" : "running";
  tell("job", "complete");
  return "complete";
}

/** The newest task of each slot; of a global service, that of each node. */
function newestBySlot(tasks: readonly JsonObject[]): readonly JsonObject[] {
  const slots = new Map<string, JsonObject>();
  for (const task of tasks) {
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
