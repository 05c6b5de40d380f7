import { normalizeUuid } from "../../../lib/util/uuid.ts";
import type { AclPolicyRow, AclRows, AclTable } from "../../../model/index.ts";
import { type Indexed, indexed } from "../indexed.ts";
import { membersOf } from "../objects/trees.ts";
import { type Reading, TOPIC, watchTopics } from "../reading.ts";
import type { WatchSet } from "../watch.ts";

/** Reads of tokens, policies, roles, auth methods and binding rules. */
export class AclReader {
  readonly #from: Reading;

  constructor(from: Reading) {
    this.#from = from;
  }

  /** Returns the row with this ID. A UUID matches in either case. */
  get<T extends AclTable>(table: T, id: string, watch?: WatchSet): Indexed<AclRows[T] | undefined> {
    const { rows, groups } = this.#from.tables.objects;
    const row =
      rows[table].get(id) ?? rows[table].get(normalizeUuid(id)) ?? membersOf<T>({ rows: rows[table], groups }, table, "accessor", normalizeUuid(id))[0];
    return this.#indexed(table, watch, row as AclRows[T] | undefined);
  }

  /** By its name, or a token by its secret. */
  named<T extends AclTable>(table: T, name: string, watch?: WatchSet): Indexed<AclRows[T] | undefined> {
    const id = this.#from.tables.objects.idOf(table, name);
    return id === undefined ? this.#indexed(table, watch, undefined) : this.get(table, id, watch);
  }

  /** A whole table, in the order of the ids. */
  list<T extends AclTable>(table: T, watch?: WatchSet): Indexed<readonly AclRows[T][]> {
    return this.#indexed(table, watch, this.#from.tables.objects.rows[table].valuesUnder("") as readonly AclRows[T][]);
  }

  /** Rows that name this policy, role or auth method. */
  linkedTo<T extends AclTable>(table: T, group: "policy" | "role" | "method", id: string): readonly AclRows[T][] {
    const { rows, groups } = this.#from.tables.objects;
    return membersOf<T>({ rows: rows[table], groups }, table, group, id);
  }

  policies(ids: readonly { readonly id: string }[]): readonly AclPolicyRow[] {
    const { aclPolicies } = this.#from.tables.objects.rows;
    return ids.map(({ id }) => aclPolicies.get(id)).filter((policy) => policy !== undefined);
  }

  /** Index of the last change of anything that decides what a token may do. */
  get decisionIndex(): number {
    return Math.max(...(["aclTokens", "aclPolicies", "aclRoles"] as const).map((table) => this.#indexOf(table)));
  }

  /** Index at which the first management token was made; 0: there never was one. */
  get bootstrapIndex(): number {
    return this.#from.tables.indexes.rows.get(TOPIC.aclBootstrap) ?? 0;
  }

  #indexOf(table: AclTable): number {
    return this.#from.tables.indexes.rows.get(TOPIC.objects(table)) ?? 0;
  }

  #indexed<T>(table: AclTable, watch: WatchSet | undefined, value: T): Indexed<T> {
    watchTopics(this.#from, watch, TOPIC.objects(table));
    return indexed(this.#indexOf(table), value);
  }
}
