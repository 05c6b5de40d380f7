import { diffTrees } from "../../lib/util/cow-diff.ts";
import { CowTree, type FrozenTree } from "../../lib/util/cow-tree.ts";
import type { SwarmRows } from "../../model/index.ts";
import type { SwarmStateView } from "../../server/state/index.ts";

const OWNED_TABLES = ["services", "secrets", "configs", "volumes", "endpoints", "routes"] as const;
export type OwnedTable = (typeof OWNED_TABLES)[number];
type OwnedRow = SwarmRows[OwnedTable];

/** Returns the differences of a table between two views. Without `before`, every row is new. */
export function diffRows<Row>(
  before: FrozenTree<Row> | undefined,
  after: FrozenTree<Row>,
): ReturnType<typeof diffTrees<Row>> {
  return diffTrees(before ?? new CowTree<Row>().freeze(), after);
}

/** Indexes the rows that Kubernetes objects own by table and namespace. */
export class OwnedRowIndex {
  readonly #rows = new Map<string, Map<string, OwnedRow>>();

  /** Applies the changes between two views, and returns the namespaces that they affect. */
  update(previous: SwarmStateView | undefined, view: SwarmStateView): ReadonlySet<string> {
    const namespaces = new Set<string>();
    for (const table of OWNED_TABLES) {
      for (const { key, before, after } of diffRows<OwnedRow>(previous?.[table], view[table])) {
        const { Owner, Namespace = "" } = (after ?? before)?.spec ?? {};
        if (Owner?.FrontEnd !== "kubernetes") continue;
        const group = `${table}/${Namespace}`;
        const rows = this.#rows.get(group) ?? new Map<string, OwnedRow>();
        if (after === undefined) rows.delete(key);
        else rows.set(key, after);
        if (rows.size === 0) this.#rows.delete(group);
        else this.#rows.set(group, rows);
        namespaces.add(Namespace);
      }
    }
    return namespaces;
  }

  list<T extends OwnedTable>(table: T, namespace: string): readonly SwarmRows[T][] {
    return [...(this.#rows.get(`${table}/${namespace}`)?.values() ?? [])] as SwarmRows[T][];
  }
}
