import {
  expectObject,
  integerSchema,
  list,
  oneOf,
  type Schema,
  stringSchema,
  throwSchemaError,
  unknownSchema,
} from "../../../lib/util/schema.ts";
import type { ObjectRows, ObjectTableName } from "./table.ts";
import { OBJECT_TABLE_NAMES, OBJECT_TABLES } from "./tables.ts";

type Row = ObjectRows[ObjectTableName];
const cells: Schema<readonly unknown[]> = list(unknownSchema);

/** Decodes a snapshot record into its table name and row. */
export function decodeObjectRecord(value: unknown): readonly [ObjectTableName, Row] {
  const [name, raw] = cells(value, "object");
  const table = oneOf<ObjectTableName>(...OBJECT_TABLE_NAMES)(name, "object.table");
  const found = decodeObjectRow(table, raw, table);
  for (const field of ["createIndex", "modifyIndex", "createdAt", "updatedAt"])
    integerSchema(found[field], `${table}.${field}`);
  return [table, found as unknown as Row];
}

/** Validates a decoded row of the given table. */
export function decodeObjectRow(
  table: ObjectTableName,
  value: unknown,
  path: string,
): Readonly<Record<string, unknown>> {
  const raw = expectObject(value, path);
  const id = stringSchema(raw["id"], `${path}.id`);
  if (id === "") return throwSchemaError("an id", `${path}.id`);
  OBJECT_TABLES[table].schema(raw, path);
  // store a flat copy of the string, because it is used as a tree key
  return Object.assign(raw, { id });
}
