// Applies the log entries of the orchestrator's planner.
import {
  expectObject,
  integerSchema,
  list,
  oneOf,
  record,
  type Schema,
  stringSchema,
  validateListedFields,
} from "../../../lib/util/schema.ts";
import {
  type TaskDecision,
  WORKLOAD_TABLES,
  type WorkloadChange,
} from "../../../model/workload/index.ts";
import { applyChange, createChangeSchema, findBatchConflicts } from "../objects/write.ts";
import type { WriteTx } from "../tx.ts";

export interface PlanEntry {
  /** The epoch of the state that the planner read. */
  readonly epoch: string;
  readonly changes: readonly (WorkloadChange | TaskDecision)[];
  /** Divides `changes` into consecutive steps, by giving the number of changes in each. */
  readonly stepSizes: readonly number[];
  /** Unix time in milliseconds. */
  readonly at: number;
}

const changeSchema = createChangeSchema(...WORKLOAD_TABLES);
const decisionSchema = record<TaskDecision>({
  table: oneOf("tasks"),
  seen: integerSchema,
  decide: validateListedFields({ id: stringSchema, desiredState: stringSchema as Schema<never> }),
});

export const planEntrySchema = record<PlanEntry>({
  epoch: stringSchema,
  changes: list((value, path) =>
    "decide" in expectObject(value, path) ? decisionSchema(value, path) : changeSchema(value, path),
  ),
  stepSizes: list(integerSchema),
  at: integerSchema,
});

/**
 * Applies each step of a plan atomically, and returns for each step whether it was applied. A step
 * is skipped if one of its changes conflicts, or if the plan was made in another epoch.
 */
export function applyPlan(
  tx: WriteTx,
  { epoch, changes, stepSizes, at }: PlanEntry,
): readonly boolean[] {
  if (tx.hasLeftEpoch(epoch)) return stepSizes.map(() => false);
  const { objects } = tx.tables;
  objects.history.advance(at);
  let end = 0;
  return stepSizes.map((size) => {
    end += size;
    const step = changes
      .slice(end - size, end)
      .map((change) => ("decide" in change ? mergeDecision(tx, change) : change));
    if (!step.every((change) => change !== undefined)) return false;
    if (findBatchConflicts(objects, step).length > 0) return false;
    for (const change of step) applyChange(tx, change, at);
    return true;
  });
}

/** Returns the write that adds a decision to the stored task, or `undefined` on a conflict. */
function mergeDecision(tx: WriteTx, { seen, decide }: TaskDecision): WorkloadChange | undefined {
  const task = tx.tables.objects.rows.tasks.get(decide.id);
  if (task === undefined || (task.editIndex ?? 0) > seen) return undefined;
  return { table: "tasks", seen: task.modifyIndex, put: { ...task, ...decide } };
}
