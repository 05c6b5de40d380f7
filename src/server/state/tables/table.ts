import { CowTree, type TreeView } from "../../../lib/util/collections/cow-tree.ts";
import { decodeMsgpack } from "../../../lib/util/encoding/msgpack.ts";
import {
  integerSchema,
  list,
  type Schema,
  stringSchema,
  unknownSchema,
} from "../../../lib/util/schema.ts";
import { measureIndexEntry, measureRow } from "../size.ts";
import type { SnapshotChunkWriter } from "../snapshot-writer.ts";

/** The interface through which snapshots and restores access a table. */
export interface SnapshotTable {
  /**
   * The table's record type number in snapshots. Numbers must never be reused, so a new table takes
   * the next free number.
   */
  readonly record: number;
  readonly trees: readonly CowTree<unknown>[];
  /** Freezes the current rows and returns a generator function that writes one row per step. */
  freeze(): (to: SnapshotChunkWriter) => Iterable<unknown>;
  /**
   * Loads a row from a snapshot record. Throws `KvorumError` with code `corrupt`, naming the table,
   * if it is invalid.
   */
  load(body: Uint8Array, name: string): void;
}

interface RowCodec<Row> {
  readonly write: (to: SnapshotChunkWriter, row: Row) => void;
  /** Throws `KvorumError` with code `corrupt`. */
  readonly read: (body: Uint8Array) => Row;
}

/** The definition of a table, from which index maintenance, snapshots and restores are derived. */
export interface TableDefinition<Row, By extends string = never> {
  readonly record: number;
  /** The snapshot encoding of a row: a schema for MessagePack, or a custom codec. */
  readonly stored: Schema<Row> | RowCodec<Row>;
  readonly key: (row: Row) => string;
  /** The secondary indexes. Each function returns a row's keys in that index. */
  readonly by?: { readonly [B in By]: (row: Row) => readonly string[] };
  /**
   * An index that does not count toward the quota, so that a store or a snapshot that has filled it
   * without this index still fits.
   */
  readonly unmeasured?: By;
  /**
   * Returns the number to aggregate for a row. The tree's `maxUnder` method returns the maximum of
   * these numbers under a key prefix.
   */
  readonly weigh?: (row: Row) => number;
  /** Estimates the memory of a row and its primary key. Defaults to `measureRow`. */
  readonly measure?: (key: string, row: Row) => number;
}

interface SecondaryIndex<Row> {
  readonly tree: CowTree<Row>;
  readonly keys: (row: Row) => readonly string[];
  readonly measure: (key: string) => number;
}

/** A table with a primary key and secondary indexes. */
export class Table<Row, By extends string = never> implements SnapshotTable {
  readonly record: number;
  readonly rows: CowTree<Row>;
  readonly by: { readonly [B in By]: CowTree<Row> };
  readonly #definition: TableDefinition<Row, By>;
  readonly #secondaryIndexes: readonly SecondaryIndex<Row>[];

  constructor(definition: TableDefinition<Row, By>) {
    this.#definition = definition;
    this.record = definition.record;
    this.rows = new CowTree<Row>(definition.weigh, definition.measure ?? measureRow);
    const keys = Object.entries(definition.by ?? {}) as [By, SecondaryIndex<Row>["keys"]][];
    const derived = keys.map(([name, getKeys]) => {
      const measure = name === definition.unmeasured ? () => 0 : measureIndexEntry;
      return [
        name,
        { tree: new CowTree<Row>(undefined, measure), keys: getKeys, measure },
      ] as const;
    });
    this.#secondaryIndexes = derived.map(([, one]) => one);
    this.by = Object.fromEntries(derived.map(([name, { tree }]) => [name, tree])) as {
      readonly [B in By]: CowTree<Row>;
    };
  }

  get trees(): readonly CowTree<unknown>[] {
    return [this.rows, ...this.#secondaryIndexes.map(({ tree }) => tree)] as CowTree<unknown>[];
  }

  /** Stores a row and returns the one it replaces. */
  put(row: Row): Row | undefined {
    const before = this.rows.set(this.#definition.key(row), row);
    for (const { tree, keys } of this.#secondaryIndexes) {
      const now = keys(row);
      if (before !== undefined)
        for (const key of keys(before)) if (!now.includes(key)) tree.delete(key);
      for (const key of now) tree.set(key, row);
    }
    return before;
  }

  getKey(row: Row): string {
    return this.#definition.key(row);
  }

  /** Returns the memory that a row and its index entries use when stored, or 0 for no row. */
  measure(row: Row | undefined): number {
    if (row === undefined) return 0;
    const { key, measure = measureRow } = this.#definition;
    let bytes = measure(key(row), row);
    for (const index of this.#secondaryIndexes)
      for (const at of index.keys(row)) bytes += index.measure(at);
    return bytes;
  }

  /** Deletes a row and returns it. */
  remove(key: string): Row | undefined {
    const before = this.rows.delete(key);
    if (before !== undefined)
      for (const { tree, keys } of this.#secondaryIndexes)
        for (const at of keys(before)) tree.delete(at);
    return before;
  }

  freeze(): (to: SnapshotChunkWriter) => Iterable<unknown> {
    const { stored } = this.#definition;
    const rows = this.rows.freeze();
    return typeof stored === "function"
      ? createRowWriter(rows, (to, _, row) => to.add(this.record, row))
      : createRowWriter(rows, (to, _, row) => stored.write(to, row));
  }

  load(body: Uint8Array, name: string): void {
    const { stored } = this.#definition;
    this.put(typeof stored === "function" ? stored(decodeMsgpack(body), name) : stored.read(body));
  }
}

const cells: Schema<readonly unknown[]> = list(unknownSchema);

/** Maps names to the Raft index of their last change. */
export class IndexTable implements SnapshotTable {
  readonly record: number;
  readonly rows: CowTree<number>;

  /**
   * If `weighed` is set, the tree supports `maxUnder`, which returns the highest index under a key
   * prefix.
   */
  constructor(record: number, { weighed = false }: { readonly weighed?: boolean } = {}) {
    this.record = record;
    this.rows = new CowTree<number>(weighed ? (index) => index : undefined, measureIndexEntry);
  }

  get trees(): readonly CowTree<unknown>[] {
    return [this.rows] as unknown as readonly CowTree<unknown>[];
  }

  freeze(): (to: SnapshotChunkWriter) => Iterable<unknown> {
    return createRowWriter(this.rows.freeze(), (to, name, index) =>
      to.add(this.record, [name, index]),
    );
  }

  load(body: Uint8Array, name: string): void {
    const [key, index] = cells(decodeMsgpack(body), name);
    this.rows.set(stringSchema(key, `${name}.key`), integerSchema(index, `${name}.index`));
  }
}

/**
 * Returns a generator function that writes one row per step, so that the caller can pause between
 * rows.
 */
export function createRowWriter<V>(
  tree: TreeView<V>,
  write: (to: SnapshotChunkWriter, key: string, row: V) => void,
): (to: SnapshotChunkWriter) => Iterable<unknown> {
  return function* (to) {
    for (const [key, row] of tree.entries()) {
      write(to, key, row);
      yield;
    }
  };
}
