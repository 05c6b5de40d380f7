import type { SavePoint } from "../../../lib/util/cow-tree.ts";
import { ObjectTrees } from "../objects/trees.ts";
import { AUTOPILOT, CHECKS, COORDINATES, KV, NODES, QUERIES, REMOVALS, SERVICES, SESSIONS } from "./definitions.ts";
import { IndexTable, type Stored, Table } from "./table.ts";

/** Names of the tables whose last change is kept, as a blocking query on a whole table compares with it. */
export type TableName = "kvs" | "tombstones" | "sessions" | "nodes" | "services" | "checks" | "prepared-queries" | "coordinates" | "autopilot-config";

/** All of the state, in the order in which a snapshot has it. */
export class Tables {
  /** Table, or `service.` and a name → index of the last change. */
  readonly indexes = new IndexTable(2);
  readonly nodes = new Table(NODES);
  readonly services = new Table(SERVICES);
  readonly checks = new Table(CHECKS);
  readonly sessions = new Table(SESSIONS);
  readonly queries = new Table(QUERIES);
  readonly coordinates = new Table(COORDINATES);
  readonly autopilot = new Table(AUTOPILOT);
  /** Key or prefix that was deleted → index of the deletion. */
  readonly tombstones = new IndexTable(10, { weighed: true });
  readonly removals = new Table(REMOVALS);
  /** The generic tables (`objects`). */
  readonly objects = new ObjectTrees();
  readonly kv = new Table(KV);
  readonly #trees = this.stored.flatMap(([, { trees }]) => trees);

  /** Each with its name. */
  get stored(): readonly (readonly [string, Stored])[] {
    return Object.entries(this);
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

  /** The greatest of the last changes of these tables; 0 when there was none. */
  indexOf(...tables: readonly TableName[]): number {
    return Math.max(0, ...tables.map((table) => this.indexes.rows.get(table) ?? 0));
  }
}
