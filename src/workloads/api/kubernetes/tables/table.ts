import type {
  AnyKubeObject,
  CustomResourceDefinition,
} from "../../../../model/kubernetes/index.ts";
import { getCustomColumns } from "../custom/columns.ts";
import type { ServedResource } from "../interfaces.ts";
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

export function listColumnDefinitions(resource: ServedResource): readonly object[] {
  return getColumns(resource).map(({ name, isWide, header }) => ({
    name,
    type: "string",
    format: name === "Name" ? "name" : "",
    description: "",
    ...header,
    priority: isWide ? 1 : 0,
  }));
}

export function buildTableRow<T extends AnyKubeObject>(
  resource: ServedResource,
  object: T,
  { now, embed }: TableOptions<T>,
): object {
  return {
    cells: getColumns(resource).map(({ cell }) => cell(object, now)),
    object: embed(object),
  };
}

/** Returns the headings and cells that `kubectl get` prints for an object, except name and age. */
export function listObjectFacts(
  object: AnyKubeObject,
  definition: CustomResourceDefinition | undefined,
  now: number,
): [heading: string, text: string][] {
  const version = definition?.spec.versions.find(({ name }) =>
    object.apiVersion.endsWith(`/${name}`),
  );
  const columns = version ? getCustomColumns(version) : (COLUMNS[object.kind] ?? []);
  return (columns as readonly TableColumn<AnyKubeObject>[])
    .filter(({ name, isWide }) => !isWide && !["Name", "Age", "Created At"].includes(name))
    .map(({ name, cell }) => [name, String(cell(object, now) ?? "")]);
}

function getColumns({ kind, custom }: ServedResource): readonly TableColumn<AnyKubeObject>[] {
  if (custom !== undefined) return getCustomColumns(custom.version);
  return (COLUMNS[kind] ?? DEFAULT_COLUMNS) as readonly TableColumn<AnyKubeObject>[];
}
