import { dedupeEqualValues } from "../../../lib/util/dedupe-values.ts";
import {
  booleanSchema,
  expectObject,
  integerSchema,
  list,
  optional,
  record,
  type Schema,
  stringSchema,
  throwSchemaError,
  unknownSchema,
  validateListedFields,
} from "../../../lib/util/schema.ts";
import type { AclTable, BatchWriteResult, TableChange } from "../../../model/index.ts";
import {
  type TaskReport,
  WORKLOAD_TABLES,
  type WorkloadTable,
} from "../../../model/workload/index.ts";
import { type CommandDefinition, defineCommand } from "../command.ts";
import type { CommandOutcome } from "../outcome.ts";
import { applyPlan, type PlanEntry, planEntrySchema } from "../workloads/plan.ts";
import { applyTaskStatusReports, type ReportBatch } from "../workloads/task-reports.ts";
import type { ObjectRows, ObjectTableName } from "./table.ts";
import { applyObjectBatch, createChangeSchema, type ObjectBatch } from "./write.ts";

/**
 * Large fields that are usually identical in all tasks of a service. These fields never hold
 * numbers, so a packed batch can use a number to refer to a shared value.
 */
const SHARED_FIELDS = ["spec", "serviceLabels", "ports"] as const;

/**
 * A batch of changes to object tables. `at` is a Unix time in milliseconds, and `whole` makes the
 * batch atomic.
 */
interface Batch<T extends ObjectTableName> {
  readonly changes: readonly TableChange<Pick<ObjectRows, T>>[];
  readonly whole: boolean;
  readonly at: number;
}

const reportSchema = record<TaskReport>({
  taskId: stringSchema,
  seen: integerSchema,
  status: validateListedFields({ state: stringSchema as Schema<never> }),
});

const swarmWrite = defineWriteCommand<WorkloadTable>(17, WORKLOAD_TABLES);

export const OBJECT_COMMANDS = {
  "swarm.write": {
    ...swarmWrite,
    pack: packSharedFields,
    body: (body: unknown, path: string) => swarmWrite.body(unpackSharedFields(body, path), path),
  },
  "swarm.plan": defineCommand({
    number: 51,
    since: 10,
    neverHalfDone: true,
    pack: packSharedFields<PlanEntry>,
    body: (body, path) => planEntrySchema(unpackSharedFields(body, path), path),
    apply: (tx, plan): CommandOutcome<readonly boolean[]> => ({
      kind: "done",
      value: applyPlan(tx, plan),
    }),
  }),
  "acl.write": defineWriteCommand<AclTable>(18, [
    "aclTokens",
    "aclPolicies",
    "aclRoles",
    "aclAuthMethods",
    "aclBindingRules",
  ]),
  "config.write": { ...defineWriteCommand(22, ["configEntries"]), since: 3 },
  "losses.write": { ...defineWriteCommand(40, ["serverLosses"]), since: 9 },
  "notify.write": {
    ...defineWriteCommand(23, ["receivers", "silences", "notices"]),
    since: 5,
  },
  /**
   * Applies task status reports from nodes. These have their own compact command because they make
   * up most of the orchestrator's writes and change only a few fields of each task.
   */
  "swarm.report": defineCommand({
    number: 19,
    since: 1,
    neverHalfDone: true,
    body: record<ReportBatch>({
      reports: list(reportSchema),
      epoch: optional(stringSchema),
      at: integerSchema,
    }),
    apply: (tx, body): CommandOutcome<BatchWriteResult> => ({
      kind: "done",
      value: applyTaskStatusReports(tx, body),
    }),
  }),
};

function defineWriteCommand<T extends ObjectTableName>(
  number: number,
  tables: readonly T[],
): CommandDefinition<Batch<T>, CommandOutcome<BatchWriteResult>> {
  const body = record<Batch<T>>({
    changes: list(createChangeSchema<T>(...tables)),
    whole: booleanSchema,
    at: integerSchema,
  });
  return defineCommand({
    number,
    since: 1,
    neverHalfDone: true,
    body,
    apply: (tx, batch) => ({ kind: "done", value: applyObjectBatch(tx, batch as ObjectBatch) }),
  });
}

/**
 * Deduplicates a batch for the log. Values shared by tasks are stored once and referenced by index,
 * which speeds up decoding and saves memory.
 */
function packSharedFields<Batch extends { readonly changes: readonly object[] }>(
  batch: Batch,
): object {
  const indexes = new Map<unknown, number>();
  const intern = (value: unknown): number => {
    const index = indexes.get(value) ?? indexes.size;
    indexes.set(value, index);
    return index;
  };
  const changes = batch.changes.map((change) =>
    isTask(change) ? { ...change, put: mapShared({ ...change.put }, intern) } : change,
  );
  return indexes.size === 0 ? batch : { ...batch, changes, shared: [...indexes.keys()] };
}

/**
 * Reverses `packSharedFields` in place on a decoded batch. Tasks that share a value reference the
 * same object.
 */
function unpackSharedFields(batch: unknown, path: string): unknown {
  const { shared, ...rest } = expectObject(batch, path);
  const values = optional(list(unknownSchema))(shared, `${path}.shared`);
  if (values === undefined) return batch;
  const valueAt = (index: unknown): unknown =>
    typeof index === "number"
      ? (values[index] ?? throwSchemaError("a valid list index", `${path}.shared`))
      : index;
  let previous: unknown;
  for (const change of list((item) => item)(rest["changes"], `${path}.changes`)) {
    if (isTask(change)) previous = dedupeEqualValues(mapShared(change.put, valueAt), previous);
  }
  return rest;
}

function isTask(change: unknown): change is { readonly put: Record<string, unknown> } {
  return (
    typeof change === "object" &&
    change !== null &&
    "table" in change &&
    change.table === "tasks" &&
    "put" in change &&
    typeof change.put === "object"
  );
}

function mapShared(
  task: Record<string, unknown>,
  map: (value: unknown) => unknown,
): Record<string, unknown> {
  for (const member of SHARED_FIELDS) task[member] = map(task[member]);
  return task;
}
