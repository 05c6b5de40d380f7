import { integerSchema, stringSchema, validateListedFields } from "../../../lib/util/schema.ts";
import type { ConfigEntryRow, ServerLossRow } from "../../../model/index.ts";
import { WORKLOAD_TABLE_DEFINITIONS } from "../workloads/tables.ts";
import { ACL_TABLES } from "./acl.ts";
import { NOTIFICATION_TABLES } from "./notifications.ts";
import type { ObjectRows, ObjectTable, ObjectTableName } from "./table.ts";

/** All object tables, in snapshot order. */
export const OBJECT_TABLES: { readonly [T in ObjectTableName]: ObjectTable<ObjectRows[T]> } = {
  ...WORKLOAD_TABLE_DEFINITIONS,
  ...ACL_TABLES,
  ...NOTIFICATION_TABLES,
  configEntries: {
    since: 3,
    schema: validateListedFields<ConfigEntryRow>({
      kind: stringSchema,
      name: stringSchema,
      fields: stringSchema,
    }),
  },
  serverLosses: {
    since: 9,
    schema: validateListedFields<ServerLossRow>({ voters: integerSchema }),
  },
};
export const OBJECT_TABLE_NAMES = Object.keys(OBJECT_TABLES) as readonly ObjectTableName[];
