import {
  booleanSchema,
  integerSchema,
  list,
  record,
  type Schema,
  stringSchema,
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
import { NOTIFICATION_LOG_VERSION } from "./notifications.ts";
import { packSharedFields, unpackSharedFields } from "./shared.ts";
import type { ObjectRows, ObjectTableName } from "./table.ts";
import {
  applyObjectBatch,
  applyTaskStatusReports,
  createChangeSchema,
  type ObjectBatch,
} from "./write.ts";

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
    packedSince: 1,
    body: (body: unknown, path: string) => swarmWrite.body(unpackSharedFields(body, path), path),
  },
  "acl.write": defineWriteCommand<AclTable>(18, [
    "aclTokens",
    "aclPolicies",
    "aclRoles",
    "aclAuthMethods",
    "aclBindingRules",
  ]),
  "config.write": { ...defineWriteCommand(22, ["configEntries"]), since: 3 },
  "notify.write": {
    ...defineWriteCommand(23, ["receivers", "silences", "notices"]),
    since: NOTIFICATION_LOG_VERSION,
  },
  /**
   * Applies task status reports from nodes. These have their own compact command because they make
   * up most of the orchestrator's writes and change only a few fields of each task.
   */
  "swarm.report": defineCommand({
    number: 19,
    since: 1,
    neverHalfDone: true,
    body: record<{ readonly reports: readonly TaskReport[]; readonly at: number }>({
      reports: list(reportSchema),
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
