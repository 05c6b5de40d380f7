import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { encodeMessage, explain } from "../../../../model/index.ts";
import {
  type ControlRequest,
  getServiceView,
  getTaskView,
  isTaskNodeUnreachable,
  type JobRun,
  type RunStateChange,
  type ServiceRow,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import {
  getJobSchedule,
  groupBySlot,
  hasSlotExhaustedRestarts,
  isRestartAllowed,
  isTaskLive,
  omitStoreMetadata,
} from "../../plan/index.ts";
import { checkOwner } from "../ownership.ts";
import { findService } from "../references.ts";
import type { Transaction } from "../transaction.ts";
import { applyServiceUpdate } from "./write.ts";

const REASONS = {
  stop: "service-was-stopped",
  start: "service-was-started",
  restart: "service-was-restarted",
} as const;

/**
 * Stops, starts or restarts services. A stopped service is suspended. The tasks that end are marked
 * as resumable, and the planner fills their slots as soon as the service is not suspended.
 */
export function setRunState(
  tx: Transaction,
  { change }: ControlRequest<"Service.SetRunState">,
): void {
  const { action, graceMs } = change;
  const reason = {
    kind: "stopped",
    at: tx.now,
    index: tx.view.index,
    // After `scale`, the next task waits for the service's dependencies again.
    by: action === "restart" ? "user" : "scale",
    ...encodeMessage(explain(REASONS[action])),
  } as const;
  for (const id of change.serviceIds) {
    const service = findService(tx.view, id);
    checkOwner("service", service.spec);
    const tasks = tx.view.tasksOfService(service.id);
    const job = getNextJobRun(service, tasks, action, tx.now);
    const { Suspended: _suspended, ...running } = service.spec;
    const spec = action === "stop" ? { ...running, Suspended: true } : running;
    // The row is written even if it is unchanged, because that is what the `host` rule checks.
    applyServiceUpdate(tx, service, () => ({ ...service, spec, job }));
    for (const task of [...groupBySlot(tasks).values()].flatMap((slot) => select(tx, slot, action)))
      tx.put("tasks", {
        ...omitStoreMetadata(task),
        ...(graceMs !== undefined && { stopGraceMs: graceMs }),
        desiredState: "shutdown",
        isResumable: true,
        reason,
      });
    // As in docker compose, a restart does not wait for dependencies, even after a stop.
    if (action === "restart")
      for (const task of listStoppedTasks(service, tasks))
        tx.put("tasks", { ...omitStoreMetadata(task), reason });
  }
}

/** Returns the last task of each slot of a stopped service, if it has the current spec. */
function listStoppedTasks({ spec }: ServiceRow, tasks: readonly TaskRow[]): readonly TaskRow[] {
  const { isSuspended, taskSpec } = getServiceView(spec);
  return [...groupBySlot(isSuspended ? tasks : []).values()]
    .flatMap((slot) => slot.slice(0, 1))
    .filter(({ isResumable, desiredState }) => isResumable && desiredState === "shutdown")
    .filter((task) => deepEqual(task.spec, taskSpec));
}

/** Returns the tasks of a slot that an action stops, or that would keep the slot from refilling. */
function select(
  tx: Transaction,
  slot: readonly TaskRow[],
  action: RunStateChange["action"],
): readonly TaskRow[] {
  if (hasSlotExhaustedRestarts(slot))
    return slot.filter(({ desiredState }) => desiredState !== "remove").slice(0, 1);
  if (action !== "start") return slot.filter(isTaskLive);
  return slot.slice(0, 1).filter((task) => isTaskLive(task) && isStranded(tx, task));
}

/** Reports whether a replica is unreachable, and its restart policy allows no replacement. */
function isStranded({ view, now }: Transaction, task: TaskRow): boolean {
  if (task.slot === 0 || task.jobIteration !== undefined) return false;
  if (getTaskView(task.spec).restart.kind === "in-place") return false;
  return isTaskNodeUnreachable(task, view.nodes.get(task.nodeId)) && !isRestartAllowed(task, now);
}

/** Begins a new run of a job that is restarted, or started while idle, unless it has a schedule. */
function getNextJobRun(
  service: ServiceRow,
  tasks: readonly TaskRow[],
  action: RunStateChange["action"],
  now: number,
): JobRun | undefined {
  const { job } = service;
  if (job === undefined || action === "stop" || getJobSchedule(service).scheduled) return job;
  const isRunning = action === "start" && tasks.some(isTaskLive);
  return isRunning ? job : { iteration: job.iteration + 1, startedAt: now };
}
