import type { AnyKubeObject, Kind } from "../../../model/kubernetes/index.ts";
import { CLUSTER_COLUMNS } from "./cluster.ts";
import { createFieldCell, defineColumn, NAME_COLUMN, type TableColumn } from "./columns.ts";
import { NETWORKING_COLUMNS } from "./networking.ts";
import { WORKLOAD_COLUMNS } from "./workloads.ts";

const COLUMNS = { ...WORKLOAD_COLUMNS, ...NETWORKING_COLUMNS, ...CLUSTER_COLUMNS };
const DEFAULT_COLUMNS = [
  NAME_COLUMN,
  defineColumn("Created At", createFieldCell("metadata.creationTimestamp")),
];

/**
 * Builds the table that `kubectl get` prints. `embed` returns the value for each row's `object`
 * field.
 */
export function buildTable<T extends AnyKubeObject>(
  kind: Kind,
  objects: readonly T[],
  { now, embed }: { readonly now: number; readonly embed: (object: T) => object | null },
): object {
  const columns = (COLUMNS[kind] ?? DEFAULT_COLUMNS) as readonly TableColumn<AnyKubeObject>[];
  return {
    columnDefinitions: columns.map(({ name, isWide }) => ({
      name,
      type: "string",
      format: name === "Name" ? "name" : "",
      description: "",
      priority: isWide ? 1 : 0,
    })),
    rows: objects.map((object) => ({
      cells: columns.map(({ cell }) => cell(object, now)),
      object: embed(object),
    })),
  };
}
