import type { ByteString } from "../../lib/util/byte-string.ts";
import type {
  AutopilotConfig,
  CatalogNode,
  Check,
  KvEntry,
  NodeCoordinate,
  PreparedQuery,
  ServiceInstance,
  Session,
} from "../../model/index.ts";
import type { ObjectRows, ObjectTableName } from "./objects/table.ts";
import {
  END_RECORD_TYPE,
  HEADER_RECORD_TYPE,
  SNAPSHOT_FORMAT_VERSION,
  SnapshotRecordReader,
} from "./snapshot-format.ts";
import { SnapshotChunkWriter } from "./snapshot-writer.ts";
import { getNodeIndexName } from "./tables/node-index.ts";
import { StateTables, type TableName } from "./tables/tables.ts";
import { WATCH_TOPICS } from "./topics.ts";

interface CatalogRows {
  readonly nodes: CatalogNode;
  readonly services: ServiceInstance;
  readonly checks: Check;
  readonly sessions: Session;
  readonly queries: PreparedQuery;
  readonly coordinates: NodeCoordinate;
  readonly autopilot: AutopilotConfig;
}

const INDEX_NAMES: { readonly [T in keyof CatalogRows]: TableName } = {
  nodes: "nodes",
  services: "services",
  checks: "checks",
  sessions: "sessions",
  queries: "prepared-queries",
  coordinates: "coordinates",
  autopilot: "autopilot-config",
};

/**
 * Encodes a snapshot from rows in any order, without building the tables. The builder derives the
 * blocking query indexes from the rows. The caller can raise those indexes to account for deleted
 * rows.
 */
export class SnapshotBuilder {
  /** Empty tables, used only to look up each table's record type number. */
  readonly #tables = new StateTables();
  readonly #writer = new SnapshotChunkWriter();
  readonly #indexes = new Map<string, number>();

  /** `index` is the index of the last command that the snapshot includes. */
  constructor(index: number) {
    this.#writer.add(HEADER_RECORD_TYPE, { format: SNAPSHOT_FORMAT_VERSION, index, ahead: 0 });
  }

  addKey(entry: KvEntry): void {
    this.#writer.addKv(this.#tables.kv.record, entry);
    this.raiseIndex("kvs", entry.modifyIndex);
  }

  addTombstone(key: ByteString, index: number): void {
    this.#writer.add(this.#tables.tombstones.record, [key, index]);
    this.raiseIndex("tombstones", index);
  }

  addRow<T extends keyof CatalogRows>(table: T, row: CatalogRows[T]): void {
    this.#writer.add(this.#tables[table].record, row);
    const stored: CatalogRows[keyof CatalogRows] = row;
    if (!("modifyIndex" in stored)) return;
    this.raiseIndex(INDEX_NAMES[table], stored.modifyIndex);
    if (table === "sessions" || !("node" in stored)) return;
    const part = table === "checks" ? "node-checks" : "node";
    this.raiseIndex(getNodeIndexName(part, stored.node), stored.modifyIndex);
  }

  addObject<T extends ObjectTableName>(table: T, row: ObjectRows[T]): void {
    this.#writer.add(this.#tables.objects.record, [table, row]);
    this.raiseObjectIndex(table, row.modifyIndex);
  }

  raiseIndex(name: string, index: number): void {
    if (index > (this.#indexes.get(name) ?? 0)) this.#indexes.set(name, index);
  }

  raiseObjectIndex(table: ObjectTableName, index: number): void {
    this.raiseIndex(WATCH_TOPICS.objects(table), index);
  }

  markAclBootstrapped(index: number): void {
    this.raiseIndex(WATCH_TOPICS.aclBootstrap, index);
  }

  /** Returns the bytes that were encoded since the last call. */
  take(): Uint8Array {
    return this.#writer.take();
  }

  /** Ends the snapshot and returns its remaining bytes. */
  finish(): Uint8Array {
    for (const entry of this.#indexes) this.#writer.add(this.#tables.indexes.record, entry);
    this.#writer.add(END_RECORD_TYPE, { records: this.#writer.records });
    return this.take();
  }
}

/** Copies a valid snapshot. At its end, adds the entry that `getEntry` then returns, if any. */
export async function* appendKeyToSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  getEntry: () => KvEntry | undefined,
): AsyncGenerator<Uint8Array> {
  const reader = new SnapshotRecordReader();
  const writer = new SnapshotChunkWriter();
  for await (const chunk of chunks) {
    for (const { number, body } of reader.push(chunk)) {
      if (number !== END_RECORD_TYPE) {
        writer.addEncoded(number, [body]);
        continue;
      }
      const entry = getEntry();
      if (entry !== undefined) writer.addKv(new StateTables().kv.record, entry);
      writer.add(END_RECORD_TYPE, { records: writer.records });
    }
    yield writer.take();
  }
}
