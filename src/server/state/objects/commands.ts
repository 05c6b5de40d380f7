import { flag, having, list, record, type Shape, text, whole } from "../../../lib/util/shape.ts";
import { type AclTable, type ChangeOf, SWARM_TABLES, type SwarmTable, type TaskReport, type Written } from "../../../model/index.ts";
import { type CommandDefinition, command } from "../command.ts";
import type { Outcome } from "../outcome.ts";
import { withoutShared, withShared } from "./shared.ts";
import type { ObjectRows, ObjectTableName } from "./table.ts";
import { applyObjects, applyReports, changeShape, type ObjectBatch } from "./write.ts";

/** Changes of generic tables; `at`: milliseconds since 1970. `whole`: all of them or none. */
interface Batch<T extends ObjectTableName> {
  readonly changes: readonly ChangeOf<Pick<ObjectRows, T>>[];
  readonly whole: boolean;
  readonly at: number;
}

const reportShape = record<TaskReport>({ taskId: text, seen: whole, status: having({ state: text as Shape<never> }) });

const swarmWrite = writing<SwarmTable>(17, SWARM_TABLES);

export const OBJECT_COMMANDS = {
  "swarm.write": { ...swarmWrite, pack: withShared, packedSince: 1, body: (body: unknown, path: string) => swarmWrite.body(withoutShared(body, path), path) },
  "acl.write": writing<AclTable>(18, ["aclTokens", "aclPolicies", "aclRoles", "aclAuthMethods", "aclBindingRules"]),
  /** What nodes tell of their tasks: these are most of what the orchestrator writes, and change little of each row. */
  "swarm.report": command({
    number: 19,
    since: 1,
    neverHalfDone: true,
    body: record<{ readonly reports: readonly TaskReport[]; readonly at: number }>({ reports: list(reportShape), at: whole }),
    apply: (tx, body): Outcome<Written> => ({ kind: "done", value: applyReports(tx, body) }),
  }),
};

function writing<T extends ObjectTableName>(number: number, tables: readonly T[]): CommandDefinition<Batch<T>, Outcome<Written>> {
  const body = record<Batch<T>>({ changes: list(changeShape<T>(...tables)), whole: flag, at: whole });
  return command({ number, since: 1, neverHalfDone: true, body, apply: (tx, batch) => ({ kind: "done", value: applyObjects(tx, batch as ObjectBatch) }) });
}
