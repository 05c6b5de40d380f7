import { sleepUnlessAborted } from "../../api/client/index.ts";
import {
  type EngineService,
  type EngineTask,
  getServiceOptions,
} from "../../model/workload/index.ts";
import type { Terminal } from "../command.ts";
import { escapeToSingleLine } from "../escape.ts";
import type { DockerCommandContext } from "./command.ts";
import type { EngineApiClient } from "./engine-api.ts";
import { TaskErrorReporter } from "./task-errors.ts";
import { checkUpdateStopped } from "./update-outcome.ts";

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
  const errors = new TaskErrorReporter(api, terminal);
  let since: number | undefined;
  for (;;) {
    const service = await api.inspect("/services", id);
    const tasks = await listCurrentTasks(api, id, service);
    // Report blocked tasks separately, because the per-slot progress below includes only tasks
    // whose desired state is running.
    const blocked = tasks.find(
      (task) => isBlocked(task) && ["ready", "complete"].includes(task.DesiredState),
    );
    if (blocked !== undefined) report("pending", blocked.Status.Err ?? "");
    if (service.JobStatus !== undefined) {
      const isScheduled = getServiceOptions(service.Spec.Labels ?? {}).schedule !== undefined;
      if (isScheduled || (service.JobStatus.JobIteration?.Index ?? 0) === previousRun) return 0;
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
    await errors.report(tasks);
    const isRollingBack = !isRollback && service.UpdateStatus?.State === "rollback_started";
    if (isRollingBack) report("rollback", service.UpdateStatus?.Message ?? "");
    const slots = newestBySlot(tasks.filter((task) => task.DesiredState === "running"));
    const isGlobal = service.Spec.Mode.Global !== undefined;
    const desired = isGlobal
      ? Math.max(slots.length, 1)
      : (service.Spec.Mode.Replicated?.Replicas ?? 1);
    const running = slots.filter((task) => task.Status.State === "running").length;
    report("overall progress", `${running} out of ${desired} tasks`);
    for (const task of slots)
      report(
        isGlobal ? (task.NodeID ?? "") : `${task.Slot ?? 0}/${desired}`,
        task.Status.Err || task.Status.State,
      );
    const now = realClock.now();
    if (running < desired || isRollingBack) since = undefined;
    else since ??= now;
    const monitorMs = Number(service.Spec.UpdateConfig?.Monitor ?? MONITOR_MS * 1e6) / 1e6;
    const isUpdating = ["updating", "rollback_started"].includes(service.UpdateStatus?.State ?? "");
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
  service: EngineService,
): Promise<readonly EngineTask[]> {
  const tasks = await api.list("/tasks", { filters: { service: [id], "_up-to-date": ["true"] } });
  if (service.Spec.Mode.Global === undefined && service.Spec.Mode.GlobalJob === undefined)
    return tasks;
  const nodes = await api.list("/nodes");
  const up = new Set(nodes.filter((node) => node.Status.State !== "down").map((node) => node.ID));
  return tasks.filter((task) => up.has(task.NodeID ?? "") || task.Status.State === "complete");
}

/**
 * Returns the error of the most recently failed task. The service's update status names that task
 * but does not include its error.
 */
function formatLatestTaskError(tasks: readonly EngineTask[]): string {
  const failed = tasks
    .filter((task) => task.Status.Err)
    .sort((a, b) => (a.CreatedAt < b.CreatedAt ? 1 : -1));
  return failed[0] === undefined ? "" : `: ${failed[0].Status.Err}`;
}

/**
 * Prints the progress of a job's latest run and returns its state. The run has failed if it is
 * incomplete and no task will be retried.
 */
function reportJobProgress(
  service: EngineService,
  tasks: readonly EngineTask[],
  report: (label: string, text: string) => void,
): "running" | "complete" | "failed" {
  const run = service.JobStatus?.JobIteration?.Index ?? 0;
  const runTasks = tasks.filter((task) => (task.JobIteration?.Index ?? 0) === run);
  const complete = runTasks.filter((task) => task.Status.State === "complete").length;
  const isGlobal = service.Spec.Mode.GlobalJob !== undefined;
  const slots = newestBySlot(runTasks);
  const hasGivenUp = (task: EngineTask): boolean =>
    task.DesiredState === "shutdown" && ["failed", "rejected"].includes(task.Status.State);
  const desired = isGlobal
    ? Math.max(slots.length, 1)
    : (service.Spec.Mode.ReplicatedJob?.TotalCompletions ?? 1);
  report("job progress", `${complete} out of ${desired} complete`);
  if (complete < desired)
    return complete + slots.filter(hasGivenUp).length >= desired ? "failed" : "running";
  report("job", "complete");
  return "complete";
}

/** Returns the newest task of each slot, or of each node for a global service. */
function newestBySlot(tasks: readonly EngineTask[]): readonly EngineTask[] {
  const slots = new Map<string, EngineTask>();
  for (const task of tasks) {
    const slot = task.Slot ? String(task.Slot).padStart(9, "0") : (task.NodeID ?? "");
    const other = slots.get(slot);
    if (other === undefined || other.CreatedAt < task.CreatedAt) slots.set(slot, task);
  }
  return [...slots].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, task]) => task);
}

function isBlocked({ Status }: EngineTask): boolean {
  return Status.State === "pending" && Boolean(Status.Err);
}

/** Waits for a service to converge, as the `--detach` and `--quiet` flags direct. */
export async function waitUnlessDetached(
  { api, flags, terminal }: Pick<DockerCommandContext, "api" | "flags" | "terminal">,
  id: string,
  options?: AwaitOptions,
): Promise<number> {
  if (flags.bool("detach")) return 0;
  const progress = flags.bool("quiet") ? { ...terminal, print: () => undefined } : terminal;
  return waitForServiceConvergence(api, id, progress, options);
}
