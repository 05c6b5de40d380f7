// Carries a client's changes to a pod over to its task.
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { type Pod, parseTime } from "../../../model/kubernetes/index.ts";
import {
  getTaskLabels,
  isTaskReady,
  listTaskGates,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { isTaskLive, isTaskTerminal, omitStoreMetadata } from "../plan/index.ts";
import { MAX_TERMINATION_GRACE_SECONDS } from "./limits.ts";
import { listPodGates } from "./pod-tasks.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { secondsToNanos } from "./translate/units.ts";

const DELETION_COST_ANNOTATION = "controller.kubernetes.io/pod-deletion-cost";

/**
 * Copies a pod's labels, gates, deletion cost and deadline to its task. Annotations
 * can be large, so they are copied only if a file of the task shows them.
 */
export function syncTaskMetadata(pass: ReconcileContext, pod: Pod, task: TaskRow): void {
  const { labels = {}, annotations = {} } = pod.metadata;
  const shown = (task.spec.Volumes ?? []).flatMap(({ Files = [] }) =>
    Files.flatMap(({ Metadata }) => Metadata ?? []),
  );
  const deletionCost = Number.parseInt(annotations[DELETION_COST_ANNOTATION] ?? "", 10) || 0;
  const deadlineAt = findEditedDeadline(pod, task);
  const hasNewDeadline = deadlineAt !== undefined && deadlineAt !== task.deadlineAt;
  // A revision that was translated without gates keeps running without them.
  const gates = task.spec.Gates?.filter((gate) => listPodGates(pod).includes(gate)) ?? [];
  const changesReadiness = isTaskReady(task) !== isTaskReady({ ...task, gates });
  const changes = {
    ...(!deepEqual(gates, listTaskGates(task)) && { gates }),
    ...(changesReadiness && { status: { ...task.status, readyChangedAt: pass.now } }),
    ...(hasNewDeadline && { deadlineAt }),
    ...(deletionCost !== (task.deletionCost ?? 0) && { deletionCost }),
    ...(!deepEqual(labels, getTaskLabels(task)) && { labels }),
    ...(shown.includes("annotations") &&
      !deepEqual(annotations, task.annotations) && { annotations }),
  };
  if (Object.keys(changes).length === 0) return;
  const changed = { ...task, ...changes };
  putTask(pass, task, shown.length > 0 || hasNewDeadline ? markEdited(changed) : changed);
}

/** Returns the end of a started pod's `activeDeadlineSeconds`, if a client has changed them. */
function findEditedDeadline({ metadata, spec, status }: Pod, task: TaskRow): number | undefined {
  const { activeDeadlineSeconds: seconds } = spec;
  if (!seconds || status?.startTime === undefined || (metadata.generation ?? 1) === 1)
    return undefined;
  const isEdited =
    task.deadlineAt !== undefined || secondsToNanos(seconds) !== task.spec.ActiveDeadline;
  return isEdited ? parseTime(status.startTime) + seconds * 1000 : undefined;
}

/** Makes the servers send a task to its node again. */
function markEdited(task: TaskRow): TaskRow {
  return { ...task, edits: (task.edits ?? 0) + 1 };
}

/**
 * Returns the task with the grace period that the pod's deletion asked for, or the same task if it
 * needs no change. Even a forced deletion leaves the containers a second to react to their signal.
 */
export function withDeletionGrace(task: TaskRow, { metadata, spec }: Pod): TaskRow {
  const { deletionGracePeriodSeconds: seconds = spec.terminationGracePeriodSeconds } = metadata;
  const isDefault =
    seconds === spec.terminationGracePeriodSeconds && task.stopGraceMs === undefined;
  const stopGraceMs = Math.min(Math.max(seconds, 1), MAX_TERMINATION_GRACE_SECONDS) * 1000;
  const isSettled = isDefault || isTaskTerminal(task) || task.stopGraceMs === stopGraceMs;
  return isSettled ? task : markEdited({ ...task, stopGraceMs });
}

export function putTask(pass: ReconcileContext, stored: TaskRow, changed: TaskRow): void {
  if (changed !== stored)
    pass.write({ table: "tasks", seen: stored.modifyIndex, put: omitStoreMetadata(changed) });
}

export function isForced({ metadata, spec }: Pod): boolean {
  return metadata.deletionGracePeriodSeconds === 0 && spec.terminationGracePeriodSeconds > 0;
}

/** Returns the task of a deleted standalone pod, told to stop without a replacement. */
export function stopForDeletion(task: TaskRow, pod: Pod, now: number): TaskRow {
  if (!isTaskLive(task)) return withDeletionGrace(task, pod);
  const reason = {
    kind: "stopped",
    at: now,
    by: "policy",
    message: "the pod was deleted",
  } as const;
  return withDeletionGrace({ ...task, desiredState: "shutdown", reason }, pod);
}
