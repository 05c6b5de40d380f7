import type { SavePoint } from "../../../lib/util/collections/cow-tree.ts";
import { HISTORY_TABLE, RETENTION_RULES_TABLE } from "../history/tables.ts";
import { WRITER_NAMES_TABLE } from "../history/writer-names.ts";
import { ObjectTableStore } from "../objects/trees.ts";
import { ReceiptTable } from "../receipts/table.ts";
import {
  AUTOPILOT_TABLE,
  CATALOG_TOMBSTONES_TABLE,
  CHECKS_TABLE,
  COORDINATES_TABLE,
  KV_TABLE,
  NODES_TABLE,
  QUERIES_TABLE,
  SERVICES_TABLE,
  SESSIONS_TABLE,
} from "./definitions.ts";
import { KEY_TIMERS_TABLE } from "./kv-timers.ts";
import { LOST_SERVICES_TABLE } from "./lost-services.ts";
import { MAINTENANCE_TABLE } from "./maintenance-table.ts";
import { IndexTable, type SnapshotTable, Table } from "./table.ts";

/** The tables whose last modification index is tracked for table-wide blocking queries. */
export type TableName =
  | "kvs"
  | "tombstones"
  | "sessions"
  | "nodes"
  | "services"
  | "checks"
  | "prepared-queries"
  | "coordinates"
  | "autopilot-config";

/** All tables of the state, in snapshot order. */
export class StateTables {
  /** Maps a table name, or a key such as `service.<name>`, to the index of its last change. */
  readonly indexes = new IndexTable(2);
  readonly nodes = new Table(NODES_TABLE);
  readonly services = new Table(SERVICES_TABLE);
  readonly checks = new Table(CHECKS_TABLE);
  readonly sessions = new Table(SESSIONS_TABLE);
  readonly queries = new Table(QUERIES_TABLE);
  readonly coordinates = new Table(COORDINATES_TABLE);
  readonly autopilot = new Table(AUTOPILOT_TABLE);
  /** Maps a deleted key or prefix to the index of the deletion. */
  readonly tombstones = new IndexTable(10, { weighed: true });
  /** Maps a key prefix to the index of the last deletion under it whose tombstone was compacted. */
  readonly prefixIndexes = new IndexTable(15, { weighed: true });
  readonly keyTimers = new Table(KEY_TIMERS_TABLE);
  readonly removals = new Table(CATALOG_TOMBSTONES_TABLE);
  readonly lostServices = new Table(LOST_SERVICES_TABLE);
  readonly maintenance = new Table(MAINTENANCE_TABLE);
  /** The orchestrator and ACL tables (see `objects/`). */
  readonly objects = new ObjectTableStore();
  readonly retention = new Table(RETENTION_RULES_TABLE);
  readonly history = new Table(HISTORY_TABLE);
  readonly writerNames = new Table(WRITER_NAMES_TABLE);
  readonly receipts = new ReceiptTable();
  readonly kv = new Table(KV_TABLE);
  readonly #trees = this.stored.flatMap(([, { trees }]) => trees);

  /** All tables with their names. */
  get stored(): readonly (readonly [string, SnapshotTable])[] {
    return Object.entries(this);
  }

  /** Estimated memory of all rows, indexes and tombstones. */
  get sizeBytes(): number {
    let bytes = 0;
    for (const tree of this.#trees) bytes += tree.bytes;
    return bytes;
  }

  save(): readonly SavePoint<unknown>[] {
    return this.#trees.map((tree) => tree.save());
  }

  rollBack(points: readonly SavePoint<unknown>[]): void {
    this.#trees.forEach((tree, at) => {
      const point = points[at];
      if (point !== undefined) tree.rollBack(point);
    });
  }

  /** Returns the highest last-change index among these tables, or 0. */
  indexOf(...tables: readonly TableName[]): number {
    return Math.max(0, ...tables.map((table) => this.indexes.rows.get(table) ?? 0));
  }
}
