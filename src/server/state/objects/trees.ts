import { CowTree } from "../../../lib/util/collections/cow-tree.ts";
import { dedupeEqualValues } from "../../../lib/util/dedupe-values.ts";
import { decodeMsgpack, encodeMsgpack } from "../../../lib/util/encoding/msgpack.ts";
import { measureIndexEntry, measureObjectRow } from "../size.ts";
import type { SnapshotChunkWriter } from "../snapshot-writer.ts";
import { createRowWriter, type SnapshotTable } from "../tables/table.ts";
import { AssignmentHistory } from "../workloads/assignment-history.ts";
import { findRowNamespace } from "../workloads/namespaces.ts";
import { ResourceHistory } from "../workloads/resource-history.ts";
import { decodeObjectRecord } from "./record.ts";
import type { ObjectRows, ObjectTable, ObjectTableName } from "./table.ts";
import { OBJECT_TABLE_NAMES, OBJECT_TABLES } from "./tables.ts";

interface EncodedField {
  readonly name: string;
  readonly nameBytes: Uint8Array;
  value: unknown;
  valueBytes: Uint8Array;
}

/**
 * The MessagePack type byte that `encodeMsgpack` uses for objects. A two-byte field count follows
 * it.
 */
const MAP_16 = 0xde;

type Row = ObjectRows[ObjectTableName];

/** Separates the parts of a key. No name contains it. */
const SEPARATOR = "\0";
const NOTHING = { names: [], keys: [] } as const;
const joinKey = (...parts: readonly string[]): string => parts.join(SEPARATOR);

/** Stores the rows of the object tables and their secondary indexes. */
export class ObjectTableStore implements SnapshotTable {
  readonly record = 14;
  readonly rows = Object.fromEntries(
    OBJECT_TABLE_NAMES.map((table) => [table, new CowTree<Row>(undefined, measureObjectRow)]),
  ) as unknown as {
    readonly [T in ObjectTableName]: CowTree<ObjectRows[T]>;
  };
  /** Maps a table and unique value to a row ID. */
  readonly names = new CowTree<string>(undefined, measureIndexEntry);
  /**
   * The secondary index, keyed by table, group, value and row ID. Its values are row IDs rather
   * than rows, so most row updates do not modify the index.
   */
  readonly groups = new CowTree<string>(undefined, measureIndexEntry);
  /** The size of each Kubernetes namespace's rows, in bytes. */
  readonly namespaceBytes = new CowTree<number>();
  readonly history = new AssignmentHistory(this.rows.nodes);
  readonly resourceHistory = new ResourceHistory();
  /**
   * The last task loaded from a snapshot. Consecutive tasks usually have the same spec, so they can
   * share one object.
   */
  #loaded: Row | undefined;

  get trees(): readonly CowTree<unknown>[] {
    return [
      ...Object.values(this.rows),
      this.names,
      this.groups,
      this.namespaceBytes,
    ] as CowTree<unknown>[];
  }

  /** Freezes the tables and returns a writer that emits each row with its table name. */
  freeze(): (to: SnapshotChunkWriter) => Iterable<unknown> {
    const tables = OBJECT_TABLE_NAMES.map((table) => {
      const encoder = new RowEncoder(table);
      return createRowWriter((this.rows[table] as CowTree<Row>).freeze(), (to, _, row) =>
        to.addEncoded(this.record, encoder.encode(row)),
      );
    });
    return function* (to) {
      for (const write of tables) yield* write(to);
    };
  }

  load(body: Uint8Array): void {
    const [table, row] = decodeObjectRecord(decodeMsgpack(body));
    if (table === "tasks") this.#loaded = dedupeEqualValues(row, this.#loaded);
    this.put(table, row);
  }

  /** Stores a row and updates its indexes. Returns the row that it replaces. */
  put(table: ObjectTableName, row: Row): Row | undefined {
    const before = (this.rows[table] as CowTree<Row>).set(row.id, row);
    if (before !== undefined) this.#countBytes(table, before, -1);
    this.#countBytes(table, row, 1);
    const { unique, groups } = getObjectTable(table);
    const names = unique?.(row) ?? [];
    const groupEntries = groups?.(row) ?? [];
    if (
      before !== undefined &&
      isSame(names, unique?.(before)) &&
      isSameGroups(groupEntries, groups?.(before))
    )
      return before;
    const keys = groupEntries.map(([group, of]) => joinKey(table, group, of, row.id));
    if (before !== undefined) this.#unindex(table, before, { names, keys });
    for (const name of names) this.names.set(joinKey(table, name), row.id);
    for (const key of keys) this.groups.set(key, row.id);
    return before;
  }

  remove(table: ObjectTableName, id: string): Row | undefined {
    const before = (this.rows[table] as CowTree<Row>).delete(id);
    if (before === undefined) return undefined;
    this.#unindex(table, before);
    this.#countBytes(table, before, -1);
    return before;
  }

  #countBytes(table: ObjectTableName, row: Row, sign: 1 | -1): void {
    const namespace = findRowNamespace(table, row);
    if (namespace === undefined) return;
    const bytes = (this.namespaceBytes.get(namespace) ?? 0) + sign * measureObjectRow(row.id, row);
    if (bytes === 0) this.namespaceBytes.delete(namespace);
    else this.namespaceBytes.set(namespace, bytes);
  }

  /** Returns the ID of the row with this name, secret or other unique value. */
  findId(table: ObjectTableName, name: string): string | undefined {
    return this.names.get(joinKey(table, name));
  }

  /** Removes a row's index entries, except those in `retained`, which are about to be rewritten. */
  #unindex(
    table: ObjectTableName,
    row: Row,
    retained: { readonly names: readonly string[]; readonly keys: readonly string[] } = NOTHING,
  ): void {
    const { unique, groups } = getObjectTable(table);
    for (const name of unique?.(row) ?? []) {
      const key = joinKey(table, name);
      // Delete the name only if it still maps to this row, because another row in the same batch
      // may already have taken it.
      if (!retained.names.includes(name) && this.names.get(key) === row.id) this.names.delete(key);
    }
    for (const [group, of] of groups?.(row) ?? []) {
      const key = joinKey(table, group, of, row.id);
      if (!retained.keys.includes(key)) this.groups.delete(key);
    }
  }
}

/**
 * Returns a table's definition with its row type widened. Callers must pass it only rows of that
 * table.
 */
export function getObjectTable(table: ObjectTableName): ObjectTable<Row> {
  return OBJECT_TABLES[table] as ObjectTable<Row>;
}

function isSame(texts: readonly string[], others: readonly string[] = []): boolean {
  return texts.length === others.length && texts.every((text, at) => text === others[at]);
}

function isSameGroups(
  groups: readonly (readonly string[])[],
  others: readonly (readonly string[])[] = [],
): boolean {
  return groups.length === others.length && groups.every((group, at) => isSame(group, others[at]));
}

interface Grouped<T extends ObjectTableName> {
  readonly rows: { get(id: string): ObjectRows[T] | undefined };
  readonly groups: { entries(from?: string): Iterable<readonly [string, string]> };
}

/** Returns the rows in a group, ordered by ID. */
export function listRowsByIndexGroup<T extends ObjectTableName>(
  { rows, groups }: Grouped<T>,
  ...[table, group, of, limit]: readonly [table: T, group: string, of: string, limit?: number]
): readonly ObjectRows[T][] {
  const prefix = joinKey(table, group, of, "");
  const found: ObjectRows[T][] = [];
  for (const [key, id] of groups.entries(prefix)) {
    if (!key.startsWith(prefix) || found.length === limit) break;
    const row = rows.get(id);
    if (row !== undefined) found.push(row);
  }
  return found;
}

/** Returns the key of a unique value in the `names` index. */
export function buildNameIndexKey(table: ObjectTableName, name: string): string {
  return joinKey(table, name);
}

/** Returns the prefix of a group's keys in the `groups` index. */
export function buildGroupKeyPrefix(table: ObjectTableName, group: string, of: string): string {
  return joinKey(table, group, of, "");
}

/**
 * Produces the same bytes as `encodeMsgpack([table, row])` for consecutive rows, re-encoding only
 * the fields that differ from the previous row.
 */
export class RowEncoder {
  readonly #head: Buffer;
  readonly #fields: EncodedField[] = [];

  constructor(table: string) {
    this.#head = Buffer.concat([
      encodeMsgpack([table, null]).subarray(0, -1),
      Buffer.of(MAP_16, 0, 0),
    ]);
  }

  /** Returns the encoded row in chunks, which are valid until the next call. */
  encode(row: object): readonly Uint8Array[] {
    const chunks: Uint8Array[] = [this.#head];
    let count = 0;
    for (const name in row) {
      const { nameBytes, valueBytes } = this.#encodeField(count++, name, row[name as keyof object]);
      chunks.push(nameBytes, valueBytes);
    }
    this.#head.writeUInt16BE(count, this.#head.length - 2);
    return chunks;
  }

  #encodeField(at: number, name: string, value: unknown): EncodedField {
    let field = this.#fields[at];
    if (field?.name !== name) {
      field = { name, nameBytes: encodeMsgpack(name), value, valueBytes: encodeMsgpack(value) };
      this.#fields[at] = field;
    } else if (!Object.is(field.value, value)) {
      field.value = value;
      field.valueBytes = encodeMsgpack(value);
    }
    return field;
  }
}
