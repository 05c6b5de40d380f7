import { CowTree, type TreeView } from "../../../lib/util/cow-tree.ts";
import { decodeMsgpack } from "../../../lib/util/msgpack.ts";
import { list, plain, type Shape, text, whole } from "../../../lib/util/shape.ts";
import type { ChunkWriter } from "../snapshot-writer.ts";

/** A part of the state as snapshots and restores see it. */
export interface Stored {
  /** The number of its rows in snapshots, for ever: a new table takes the next one (`records.ts`). */
  readonly record: number;
  readonly trees: readonly CowTree<unknown>[];
  /** Holds the rows as they are now. Each step of what it gives writes one. */
  freeze(): (to: ChunkWriter) => Iterable<unknown>;
  /** Puts the row of a record. Throws `KvorumError` with code `corrupt` that names the table when it is none. */
  load(body: Uint8Array, name: string): void;
}

export interface RowCodec<Row> {
  readonly write: (to: ChunkWriter, row: Row) => void;
  /** Throws `KvorumError` with code `corrupt`. */
  readonly read: (body: Uint8Array) => Row;
}

/** All that the state has to know of a table. Writing with all derived trees, snapshots and restores follow from it. */
export interface TableDefinition<Row, By extends string = never> {
  readonly record: number;
  /** How a row stands in a snapshot: as MessagePack of this shape, or in a form of its own. */
  readonly stored: Shape<Row> | RowCodec<Row>;
  readonly key: (row: Row) => string;
  /** By what else rows are found: for each such tree the keys at which a row stands in it. */
  readonly by?: { readonly [B in By]: (row: Row) => readonly string[] };
  /** For `maxUnder`. */
  readonly weigh?: (row: Row) => number;
}

interface Derived<Row> {
  readonly tree: CowTree<Row>;
  readonly keys: (row: Row) => readonly string[];
}

/** Rows by their key, and by whatever else they are looked for. */
export class Table<Row, By extends string = never> implements Stored {
  readonly record: number;
  readonly rows: CowTree<Row>;
  readonly by: { readonly [B in By]: CowTree<Row> };
  readonly #definition: TableDefinition<Row, By>;
  readonly #derived: readonly Derived<Row>[];

  constructor(definition: TableDefinition<Row, By>) {
    this.#definition = definition;
    this.record = definition.record;
    this.rows = new CowTree<Row>(definition.weigh);
    const keys = Object.entries(definition.by ?? {}) as [By, Derived<Row>["keys"]][];
    const derived = keys.map(([name, keysOf]) => [name, { tree: new CowTree<Row>(), keys: keysOf }] as const);
    this.#derived = derived.map(([, one]) => one);
    this.by = Object.fromEntries(derived.map(([name, { tree }]) => [name, tree])) as { readonly [B in By]: CowTree<Row> };
  }

  get trees(): readonly CowTree<unknown>[] {
    return [this.rows, ...this.#derived.map(({ tree }) => tree)] as CowTree<unknown>[];
  }

  /** Gives the row that this one replaces. */
  put(row: Row): Row | undefined {
    const before = this.rows.set(this.#definition.key(row), row);
    for (const { tree, keys } of this.#derived) {
      const now = keys(row);
      if (before !== undefined) for (const key of keys(before)) if (!now.includes(key)) tree.delete(key);
      for (const key of now) tree.set(key, row);
    }
    return before;
  }

  /** Gives the row that stood there. */
  remove(key: string): Row | undefined {
    const before = this.rows.delete(key);
    if (before !== undefined) for (const { tree, keys } of this.#derived) for (const at of keys(before)) tree.delete(at);
    return before;
  }

  freeze(): (to: ChunkWriter) => Iterable<unknown> {
    const { stored } = this.#definition;
    const rows = this.rows.freeze();
    return typeof stored === "function" ? written(rows, (to, _, row) => to.add(this.record, row)) : written(rows, (to, _, row) => stored.write(to, row));
  }

  load(body: Uint8Array, name: string): void {
    const { stored } = this.#definition;
    this.put(typeof stored === "function" ? stored(decodeMsgpack(body), name) : stored.read(body));
  }
}

const cells: Shape<readonly unknown[]> = list(plain);

/** Indexes by name. */
export class IndexTable implements Stored {
  readonly record: number;
  readonly rows: CowTree<number>;

  /** `weighed`: for `maxUnder`. */
  constructor(record: number, { weighed = false }: { readonly weighed?: boolean } = {}) {
    this.record = record;
    this.rows = new CowTree<number>(weighed ? (index) => index : undefined);
  }

  get trees(): readonly CowTree<unknown>[] {
    return [this.rows] as unknown as readonly CowTree<unknown>[];
  }

  freeze(): (to: ChunkWriter) => Iterable<unknown> {
    return written(this.rows.freeze(), (to, name, index) => to.add(this.record, [name, index]));
  }

  load(body: Uint8Array, name: string): void {
    const [key, index] = cells(decodeMsgpack(body), name);
    this.rows.set(text(key, `${name}.key`), whole(index, `${name}.index`));
  }
}

/** One row a step, so that whoever steps can stop between any two. */
export function written<V>(tree: TreeView<V>, write: (to: ChunkWriter, key: string, row: V) => void): (to: ChunkWriter) => Iterable<unknown> {
  return function* (to) {
    for (const [key, row] of tree.entries()) {
      write(to, key, row);
      yield;
    }
  };
}
