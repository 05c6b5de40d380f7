import type { CowTree, FrozenTree } from "../../../lib/util/collections/cow-tree.ts";
import { normalizeUuid } from "../../../lib/util/uuid.ts";
import type { AclPolicyRow, AclRows, AclTable } from "../../../model/index.ts";
import { createIndexedResult, type IndexedResult } from "../indexed.ts";
import { buildGroupKeyPrefix, listRowsByIndexGroup } from "../objects/trees.ts";
import { collectRows, type PageScan, selectRows } from "../page-scan.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { WatchSet } from "../watch.ts";

/** Reads tokens, policies, roles, auth methods and binding rules. */
export class AclReader {
  readonly #source: TableReadContext;

  constructor(source: TableReadContext) {
    this.#source = source;
  }

  /** Returns the row with this ID. UUIDs are matched case-insensitively. */
  get<T extends AclTable>(
    table: T,
    id: string,
    watch?: WatchSet,
  ): IndexedResult<AclRows[T] | undefined> {
    const { rows, groups } = this.#source.tables.objects;
    const row =
      rows[table].get(id) ??
      rows[table].get(normalizeUuid(id)) ??
      listRowsByIndexGroup<T>(
        { rows: rows[table], groups },
        table,
        "accessor",
        normalizeUuid(id),
      )[0];
    return this.#indexed(table, watch, row as AclRows[T] | undefined);
  }

  /** Looks up a row by name, or a token by its secret. */
  getByName<T extends AclTable>(
    table: T,
    name: string,
    watch?: WatchSet,
  ): IndexedResult<AclRows[T] | undefined> {
    const id = this.#source.tables.objects.findId(table, name);
    return id === undefined ? this.#indexed(table, watch, undefined) : this.get(table, id, watch);
  }

  /** Returns all rows of a table, ordered by ID. */
  list<T extends AclTable>(
    table: T,
    watch?: WatchSet,
    scan?: PageScan,
  ): IndexedResult<readonly AclRows[T][]> {
    return this.#indexed(table, watch, collectRows(this.#getRows(table), "", scan));
  }

  /** Like `linkedTo`, but with the table's index. */
  listLinked<T extends AclTable>(
    link: { readonly table: T; readonly group: "policy" | "role" | "method"; readonly id: string },
    watch?: WatchSet,
    scan?: PageScan,
  ): IndexedResult<readonly AclRows[T][]> {
    const { table, group, id } = link;
    const rows = this.#getRows(table);
    const { groups } = this.#source.tables.objects;
    const linked = selectRows(groups, buildGroupKeyPrefix(table, group, id), scan, {
      select: (rowId) => rows.get(rowId),
    });
    return this.#indexed(table, watch, linked);
  }

  /** Returns the rows that reference this policy, role or auth method. */
  linkedTo<T extends AclTable>(
    table: T,
    group: "policy" | "role" | "method",
    id: string,
    limit = Number.POSITIVE_INFINITY,
  ): readonly AclRows[T][] {
    const { rows, groups } = this.#source.tables.objects;
    return listRowsByIndexGroup<T>({ rows: rows[table], groups }, table, group, id, limit);
  }

  policies(ids: readonly { readonly id: string }[]): readonly AclPolicyRow[] {
    const { aclPolicies } = this.#source.tables.objects.rows;
    return ids.map(({ id }) => aclPolicies.get(id)).filter((policy) => policy !== undefined);
  }

  /** Returns a snapshot of a table in constant time, for comparison with a later one. */
  freeze<T extends AclTable>(table: T): FrozenTree<AclRows[T]> {
    return this.#getRows(table).freeze();
  }

  /** Returns the index of the last change to a table. */
  getTableIndex(table: AclTable): number {
    return this.#indexOf(table);
  }

  /** Index of the last ACL bootstrap, or 0 if no management token was ever created. */
  get bootstrapIndex(): number {
    return this.#source.tables.indexes.rows.get(WATCH_TOPICS.aclBootstrap) ?? 0;
  }

  #getRows<T extends AclTable>(table: T): CowTree<AclRows[T]> {
    return this.#source.tables.objects.rows[table] as unknown as CowTree<AclRows[T]>;
  }

  #indexOf(table: AclTable): number {
    return this.#source.tables.indexes.rows.get(WATCH_TOPICS.objects(table)) ?? 0;
  }

  #indexed<T>(table: AclTable, watch: WatchSet | undefined, value: T): IndexedResult<T> {
    watchTopics(this.#source, watch, WATCH_TOPICS.objects(table));
    return createIndexedResult(this.#indexOf(table), value);
  }
}
