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

export interface TableOptions<T> {
  /** Unix time in milliseconds. */
  readonly now: number;
  /** Returns the value for a row's `object` field. */
  readonly embed: (object: T) => object | null;
}

/** Builds the table that `kubectl get` prints. */
export function buildTable<T extends AnyKubeObject>(
  kind: Kind,
  objects: readonly T[],
  options: TableOptions<T>,
): object {
  const rows = objects.map((object) => buildTableRow(kind, object, options));
  return { columnDefinitions: listColumnDefinitions(kind), rows };
}

export function listColumnDefinitions(kind: Kind): readonly object[] {
  return getColumns(kind).map(({ name, isWide }) => ({
    name,
    type: "string",
    format: name === "Name" ? "name" : "",
    description: "",
    priority: isWide ? 1 : 0,
  }));
}

export function buildTableRow<T extends AnyKubeObject>(
  kind: Kind,
  object: T,
  { now, embed }: TableOptions<T>,
): object {
  return { cells: getColumns(kind).map(({ cell }) => cell(object, now)), object: embed(object) };
}

function getColumns(kind: Kind): readonly TableColumn<AnyKubeObject>[] {
  return (COLUMNS[kind] ?? DEFAULT_COLUMNS) as readonly TableColumn<AnyKubeObject>[];
}
