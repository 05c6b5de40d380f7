import { CowTree } from "../../../lib/util/cow-tree.ts";
import { decodeMsgpack } from "../../../lib/util/msgpack.ts";
import { shareEqual } from "../../../lib/util/share-equal.ts";
import type { ChunkWriter } from "../snapshot-writer.ts";
import { type Stored, written } from "../tables/table.ts";
import { AssignmentHistory } from "./assignment-history.ts";
import { objectRecord } from "./record.ts";
import { RowEncoder } from "./row-encoder.ts";
import type { ObjectRows, ObjectTable, ObjectTableName } from "./table.ts";
import { OBJECT_TABLE_NAMES, OBJECT_TABLES } from "./tables.ts";

type Row = ObjectRows[ObjectTableName];

/** Between the parts of a key; no name contains it. */
const SEPARATOR = "\0";
const NOTHING = { names: [], keys: [] } as const;
const keyOf = (...parts: readonly string[]): string => parts.join(SEPARATOR);

/** The rows of the generic tables, and how they are found by something else than their ids. */
export class ObjectTrees implements Stored {
  readonly record = 14;
  readonly rows = Object.fromEntries(OBJECT_TABLE_NAMES.map((table) => [table, new CowTree<Row>()])) as unknown as {
    readonly [T in ObjectTableName]: CowTree<ObjectRows[T]>;
  };
  /** By table, unique text → id. */
  readonly names = new CowTree<string>();
  /** By table, group, which one, id → id. Not the row: most changes of a row leave its groups alone, and so this tree. */
  readonly groups = new CowTree<string>();
  readonly history = new AssignmentHistory(this.rows.nodes);
  /** The task that was loaded last: the next one mostly has the same specification. */
  #loaded: Row | undefined;

  get trees(): readonly CowTree<unknown>[] {
    return [...Object.values(this.rows), this.names, this.groups] as CowTree<unknown>[];
  }

  /** Each row with its table's name. */
  freeze(): (to: ChunkWriter) => Iterable<unknown> {
    const tables = OBJECT_TABLE_NAMES.map((table) => {
      const encoder = new RowEncoder(table);
      return written((this.rows[table] as CowTree<Row>).freeze(), (to, _, row) => to.addPieces(this.record, encoder.encode(row)));
    });
    return function* (to) {
      for (const write of tables) yield* write(to);
    };
  }

  load(body: Uint8Array): void {
    const [table, row] = objectRecord(decodeMsgpack(body));
    if (table === "tasks") this.#loaded = shareEqual(row, this.#loaded);
    this.put(table, row);
  }

  /** Puts a row and what is derived from it. Gives the one that it replaces. */
  put(table: ObjectTableName, row: Row): Row | undefined {
    const before = (this.rows[table] as CowTree<Row>).set(row.id, row);
    const { unique, groups } = definitionOf(table);
    const names = unique?.(row) ?? [];
    const places = groups?.(row) ?? [];
    if (before !== undefined && isSame(names, unique?.(before)) && isSameGroups(places, groups?.(before))) return before;
    const keys = places.map(([group, of]) => keyOf(table, group, of, row.id));
    if (before !== undefined) this.#forget(table, before, { names, keys });
    for (const name of names) this.names.set(keyOf(table, name), row.id);
    for (const key of keys) this.groups.set(key, row.id);
    return before;
  }

  remove(table: ObjectTableName, id: string): Row | undefined {
    const before = (this.rows[table] as CowTree<Row>).delete(id);
    if (before !== undefined) this.#forget(table, before);
    return before;
  }

  /** The row that has this name, secret or other unique text. */
  idOf(table: ObjectTableName, name: string): string | undefined {
    return this.names.get(keyOf(table, name));
  }

  /** Takes a row out of all that is derived from it, but for what `kept` names: that is about to be written anew. */
  #forget(table: ObjectTableName, row: Row, kept: { readonly names: readonly string[]; readonly keys: readonly string[] } = NOTHING): void {
    const { unique, groups } = definitionOf(table);
    for (const name of unique?.(row) ?? []) {
      const key = keyOf(table, name);
      // In a batch another row may have taken the name already.
      if (!kept.names.includes(name) && this.names.get(key) === row.id) this.names.delete(key);
    }
    for (const [group, of] of groups?.(row) ?? []) {
      const key = keyOf(table, group, of, row.id);
      if (!kept.keys.includes(key)) this.groups.delete(key);
    }
  }
}

/** Each table's own functions take its own rows; which table it is, is not known here. */
export function definitionOf(table: ObjectTableName): ObjectTable<Row> {
  return OBJECT_TABLES[table] as ObjectTable<Row>;
}

function isSame(texts: readonly string[], others: readonly string[] = []): boolean {
  return texts.length === others.length && texts.every((text, at) => text === others[at]);
}

function isSameGroups(groups: readonly (readonly string[])[], others: readonly (readonly string[])[] = []): boolean {
  return groups.length === others.length && groups.every((group, at) => isSame(group, others[at]));
}

interface Grouped<T extends ObjectTableName> {
  readonly rows: { get(id: string): ObjectRows[T] | undefined };
  readonly groups: { entries(from?: string): Iterable<readonly [string, string]> };
}

/** Rows of a group, in the order of their ids. */
export function membersOf<T extends ObjectTableName>(
  { rows, groups }: Grouped<T>,
  ...[table, group, of]: readonly [table: T, group: string, of: string]
): readonly ObjectRows[T][] {
  const prefix = keyOf(table, group, of, "");
  const found: ObjectRows[T][] = [];
  for (const [key, id] of groups.entries(prefix)) {
    if (!key.startsWith(prefix)) break;
    const row = rows.get(id);
    if (row !== undefined) found.push(row);
  }
  return found;
}

/** Where a unique text stands in `names`. */
export function nameKey(table: ObjectTableName, name: string): string {
  return keyOf(table, name);
}
