import { sleepUnlessAborted } from "../../api/client/index.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import type { Terminal } from "../command.ts";
import { escapeToSingleLine } from "../escape.ts";
import type { EngineApiClient } from "./engine-api.ts";
import { getNumberAtPath, getObjectAtPath, getStringAtPath, getValueAtPath } from "./json.ts";
import { checkUpdateStopped } from "./update-outcome.ts";

/** Label that makes a job run only on its schedule. */
const SCHEDULE_LABEL = "kvorum.schedule";
/** Polling interval. Matches Docker. */
const POLL_INTERVAL_MS = 200;
/** How long tasks must keep running if the service sets no monitor period. Matches Docker. */
const MONITOR_MS = 5_000;

interface AwaitOptions {
  /** Whether a rollback was requested, in which case a completed rollback is a success. */
  readonly isRollback?: boolean;
  /**
   * The job's iteration number before the update. If the update did not start a new iteration, the
   * command does not wait.
   */
  readonly previousRun?: number;
}

/**
 * Prints the progress of a service until its tasks have been running for the monitor period, its
 * update has stopped, or its job run has ended. Does not wait for a scheduled job. Returns the exit
 * code.
 */
export async function waitForServiceConvergence(
  api: EngineApiClient,
  id: string,
  terminal: Terminal,
  { isRollback = false, previousRun }: AwaitOptions = {},
): Promise<number> {
  const lastReported = new Map<string, string>();
  const report = (label: string, text: string): void => {
    if (lastReported.get(label) === text) return;
    lastReported.set(label, text);
    terminal.print(escapeToSingleLine(`${label}: ${text}`));
  };
  // Loaded lazily, because most commands never wait.
  const { realClock } = await import("../../lib/platform/index.ts");
  let since: number | undefined;
  for (;;) {
    const service = await api.object(`/services/${id}`);
    const tasks = await listCurrentTasks(api, id, service);
    // Report blocked tasks separately, because the per-slot progress below includes only tasks
    // whose desired state is running.
    const blocked = tasks.find(
      (task) =>
        isBlocked(task) && ["ready", "complete"].includes(getStringAtPath(task, "DesiredState")),
    );
    if (blocked !== undefined) report("pending", getStringAtPath(blocked, "Status.Err"));
    if (getValueAtPath(service, "JobStatus") !== undefined) {
      const isScheduled = getObjectAtPath(service, "Spec.Labels")[SCHEDULE_LABEL] !== undefined;
      if (isScheduled || getNumberAtPath(service, "JobStatus.JobIteration.Index") === previousRun)
        return 0;
      const state = reportJobProgress(service, tasks, report);
      if (state === "failed") terminal.error(`job failed${formatLatestTaskError(tasks)}`);
      if (state !== "running") return state === "complete" ? 0 : 1;
      await sleepUnlessAborted(POLL_INTERVAL_MS);
      continue;
    }
    const end = await checkUpdateStopped(api, service, { isRollback });
    if (end !== undefined) {
      if (end.code === 0) terminal.print(end.text);
      else terminal.error(`${end.text}${formatLatestTaskError(tasks)}`);
      return end.code;
    }
    const isRollingBack =
      !isRollback && getStringAtPath(service, "UpdateStatus.State") === "rollback_started";
    if (isRollingBack) report("rollback", getStringAtPath(service, "UpdateStatus.Message"));
    const slots = newestBySlot(
      tasks.filter((task) => getStringAtPath(task, "DesiredState") === "running"),
    );
    const isGlobal = getValueAtPath(service, "Spec.Mode.Global") !== undefined;
    const desired = isGlobal
      ? Math.max(slots.length, 1)
      : getNumberAtPath(service, "Spec.Mode.Replicated.Replicas", 1);
    const running = slots.filter(
      (task) => getStringAtPath(task, "Status.State") === "running",
    ).length;
    report("overall progress", `${running} out of ${desired} tasks`);
    for (const task of slots)
      report(
        isGlobal ? getStringAtPath(task, "NodeID") : `${getNumberAtPath(task, "Slot")}/${desired}`,
        describeTaskState(task),
      );
    const now = realClock.now();
    if (running < desired || isRollingBack) since = undefined;
    else since ??= now;
    const monitorMs =
      getNumberAtPath(getValueAtPath(service, "Spec.UpdateConfig"), "Monitor", MONITOR_MS * 1e6) /
      1e6;
    const isUpdating = ["updating", "rollback_started"].includes(
      getStringAtPath(service, "UpdateStatus.State"),
    );
    if (since !== undefined && now - since >= monitorMs && !isUpdating) {
      report("verify", "Service converged");
      return 0;
    }
    if (since !== undefined && now - since < monitorMs)
      report(
        "verify",
        `Waiting ${Math.ceil((monitorMs - (now - since)) / 1000)} seconds to verify that tasks are stable...`,
      );
    await sleepUnlessAborted(POLL_INTERVAL_MS);
  }
}

/**
 * Lists the tasks that use the service's current spec. For a global service, omits unfinished tasks
 * on nodes that are down.
 */
async function listCurrentTasks(
  api: EngineApiClient,
  id: string,
  service: JsonObject,
): Promise<readonly JsonObject[]> {
  const tasks = await api.list("/tasks", { filters: { service: [id], "_up-to-date": ["true"] } });
  if (
    getValueAtPath(service, "Spec.Mode.Global") === undefined &&
    getValueAtPath(service, "Spec.Mode.GlobalJob") === undefined
  )
    return tasks;
  const nodes = await api.list("/nodes");
  const up = new Set(
    nodes
      .filter((node) => getStringAtPath(node, "Status.State") !== "down")
      .map((node) => getStringAtPath(node, "ID")),
  );
  return tasks.filter(
    (task) =>
      up.has(getStringAtPath(task, "NodeID")) ||
      getStringAtPath(task, "Status.State") === "complete",
  );
}

/**
 * Returns the error of the most recently failed task. The service's update status names that task
 * but does not include its error.
 */
function formatLatestTaskError(tasks: readonly JsonObject[]): string {
  const failed = tasks
    .filter((task) => getStringAtPath(task, "Status.Err") !== "")
    .sort((a, b) => (getStringAtPath(a, "CreatedAt") < getStringAtPath(b, "CreatedAt") ? 1 : -1));
  return failed[0] === undefined ? "" : `: ${getStringAtPath(failed[0], "Status.Err")}`;
}

/**
 * Prints the progress of a job's latest run and returns its state. The run has failed if it is
 * incomplete and no task will be retried.
 */
function reportJobProgress(
  service: JsonObject,
  tasks: readonly JsonObject[],
  report: (label: string, text: string) => void,
): "running" | "complete" | "failed" {
  const run = getNumberAtPath(service, "JobStatus.JobIteration.Index");
  const runTasks = tasks.filter((task) => getNumberAtPath(task, "JobIteration.Index") === run);
  const complete = runTasks.filter(
    (task) => getStringAtPath(task, "Status.State") === "complete",
  ).length;
  const isGlobal = getValueAtPath(service, "Spec.Mode.GlobalJob") !== undefined;
  const slots = newestBySlot(runTasks);
  const hasGivenUp = (task: JsonObject): boolean =>
    getStringAtPath(task, "DesiredState") === "shutdown" &&
    ["failed", "rejected"].includes(getStringAtPath(task, "Status.State"));
  const desired = isGlobal
    ? Math.max(slots.length, 1)
    : getNumberAtPath(service, "Spec.Mode.ReplicatedJob.TotalCompletions", 1);
  report("job progress", `${complete} out of ${desired} complete`);
  if (complete < desired)
    return complete + slots.filter(hasGivenUp).length >= desired ? "failed" : "running";
  report("job", "complete");
  return "complete";
}

/** Returns the newest task of each slot, or of each node for a global service. */
function newestBySlot(tasks: readonly JsonObject[]): readonly JsonObject[] {
  const slots = new Map<string, JsonObject>();
  for (const task of tasks) {
    const slot =
      getNumberAtPath(task, "Slot") === 0
        ? getStringAtPath(task, "NodeID")
        : String(getNumberAtPath(task, "Slot")).padStart(9, "0");
    const other = slots.get(slot);
    if (
      other === undefined ||
      getStringAtPath(other, "CreatedAt") < getStringAtPath(task, "CreatedAt")
    )
      slots.set(slot, task);
  }
  return [...slots].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, task]) => task);
}

function isBlocked(task: JsonObject): boolean {
  return (
    getStringAtPath(task, "Status.State") === "pending" &&
    getStringAtPath(task, "Status.Err") !== ""
  );
}

function describeTaskState(task: JsonObject): string {
  const error = getStringAtPath(task, "Status.Err");
  return error === "" ? getStringAtPath(task, "Status.State") : error;
}
