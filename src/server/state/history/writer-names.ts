// Durable history stores each name of a writer once, for as long as a change refers to it.
import type { CowTree } from "../../../lib/util/collections/cow-tree.ts";
import { integerSchema, record, stringSchema } from "../../../lib/util/schema.ts";
import { getTokenName, type KeyEvent } from "../../../model/index.ts";
import type { ObjectTableStore } from "../objects/trees.ts";
import type { Table, TableDefinition } from "../tables/table.ts";

const ACCESSOR_ID_LENGTH = 36;

/** The name that a token had from one index on, in the history of one prefix. */
export interface WriterNameRow {
  /** The rule's prefix, the accessor ID and the index, so that later names sort after it. */
  readonly id: string;
  readonly name: string;
  /** The number of history rows that have this name. */
  readonly uses: number;
}

type Write = Pick<KeyEvent, "writer" | "index">;

export const WRITER_NAMES_TABLE: TableDefinition<WriterNameRow> = {
  record: 23,
  stored: record<WriterNameRow>({ id: stringSchema, name: stringSchema, uses: integerSchema }),
  key: ({ id }) => id,
};

/** Returns the present name of a stamp's writer, or `undefined` unless that is a stored token. */
export function findCurrentName({ rows }: ObjectTableStore, writer: string): string | undefined {
  const token = writer === "" ? undefined : rows.aclTokens.get(getAccessorId(writer));
  return token && getTokenName(token);
}

/** Returns the row with the name that the writer had at the time of a write under `prefix`. */
export function findNameRow(
  rows: CowTree<WriterNameRow>,
  prefix: string,
  { writer, index }: Write,
): WriterNameRow | undefined {
  if (writer.length < ACCESSOR_ID_LENGTH) return undefined;
  const id = rows.below(buildId(prefix, { writer, index: index + 1 }));
  return id?.startsWith(prefix + getAccessorId(writer)) ? rows.get(id) : undefined;
}

/** Counts a new history row. A token that has just been deleted keeps its last recorded name. */
export function retainName(
  names: Table<WriterNameRow>,
  prefix: string,
  write: Write,
  name: string | undefined,
): void {
  const last = findNameRow(names.rows, prefix, write);
  if (last !== undefined && last.name === (name ?? last.name))
    names.put({ id: last.id, name: last.name, uses: last.uses + 1 });
  else if (name !== undefined) names.put({ id: buildId(prefix, write), name, uses: 1 });
}

/** Counts the removal of a history row, and deletes a name that is no longer used. */
export function releaseName(names: Table<WriterNameRow>, prefix: string, write: Write): void {
  const row = findNameRow(names.rows, prefix, write);
  if (row === undefined) return;
  if (row.uses > 1) names.put({ id: row.id, name: row.name, uses: row.uses - 1 });
  else names.remove(row.id);
}

function buildId(prefix: string, { writer, index }: Write): string {
  return [prefix, getAccessorId(writer), index.toString(16).padStart(14, "0")].join("");
}

function getAccessorId(writer: string): string {
  return writer.slice(0, ACCESSOR_ID_LENGTH);
}
