import { list, object, oneOf, plain, type Shape, text, whole, wrong } from "../../../lib/util/shape.ts";
import type { ObjectRows, ObjectTableName } from "./table.ts";
import { OBJECT_TABLE_NAMES, OBJECT_TABLES } from "./tables.ts";

type Row = ObjectRows[ObjectTableName];
const cells: Shape<readonly unknown[]> = list(plain);

/** A row from its record in a snapshot: table and row. */
export function objectRecord(value: unknown): readonly [ObjectTableName, Row] {
  const [name, given] = cells(value, "object");
  const table = oneOf<ObjectTableName>(...OBJECT_TABLE_NAMES)(name, "object.table");
  const found = rowShape(table, given, table);
  for (const field of ["createIndex", "modifyIndex", "createdAt", "updatedAt"]) whole(found[field], `${table}.${field}`);
  return [table, found as unknown as Row];
}

/** A row of this table as it came. */
export function rowShape(table: ObjectTableName, value: unknown, path: string): Readonly<Record<string, unknown>> {
  const given = object(value, path);
  const id = text(given["id"], `${path}.id`);
  if (id === "") return wrong("an id", `${path}.id`);
  OBJECT_TABLES[table].shape(given, path);
  return Object.assign(given, { id }); // the same text, as a flat string: it is the key of a tree
}
