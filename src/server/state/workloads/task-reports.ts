import { dedupeEqualValues } from "../../../lib/util/dedupe-values.ts";
import { V8_SPREAD_WORKAROUND } from "../../../lib/util/stable-shape.ts";
import type { BatchWriteConflict, BatchWriteResult } from "../../../model/index.ts";
import {
  isEndedState,
  TASK_STATES,
  type TaskReport,
  type TaskRow,
  type TaskStatus,
} from "../../../model/workload/index.ts";
import { recordChange } from "../objects/write.ts";
import type { WriteTx } from "../tx.ts";

export interface ReportBatch {
  readonly reports: readonly TaskReport[];
  /** Unix time in milliseconds. */
  readonly at: number;
  /**
   * The epoch in which the leader read the tasks. Entries before log version 10 lack it, and their
   * reports conflict with any write to the task.
   */
  readonly epoch?: string | undefined;
}

/** Applies task status reports. Outdated reports are skipped and reported as conflicts. */
export function applyTaskStatusReports(
  tx: WriteTx,
  { reports, at, epoch }: ReportBatch,
): BatchWriteResult {
  const conflicts: BatchWriteConflict[] = [];
  const { tasks } = tx.tables.objects.rows;
  tx.tables.objects.history.advance(at);
  let previous: TaskStatus | undefined;
  reports.forEach((report, position) => {
    const task = tasks.get(report.taskId);
    if (task !== undefined && isApplicable(tx, task, report, epoch)) {
      previous = dedupeEqualValues(report.status, previous);
      const row: TaskRow = {
        ...V8_SPREAD_WORKAROUND,
        ...task,
        status: previous,
        modifyIndex: tx.index,
        updatedAt: at,
      };
      tasks.set(task.id, row); // a status change affects no index
      recordChange(tx, "tasks", task, row);
    } else conflicts.push({ at: position, why: task === undefined ? "missing" : "stale" });
  });
  return { index: tx.index, conflicts };
}

function isApplicable(
  tx: WriteTx,
  task: TaskRow,
  { seen, status }: TaskReport,
  epoch: string | undefined,
): boolean {
  if (epoch !== undefined && tx.hasLeftEpoch(epoch)) return false;
  if (task.modifyIndex === seen) return true;
  // A report conflicts with another report, but not with a change to the task's other fields.
  if (epoch === undefined || task.modifyIndex !== task.editIndex) return false;
  const { state } = task.status;
  return !isEndedState(state) && TASK_STATES.indexOf(status.state) >= TASK_STATES.indexOf(state);
}
