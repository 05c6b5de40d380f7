// The lists that an agent can hold, and update with the differences that a server sends.
import { compareStrings } from "../../lib/util/sort-steps.ts";
import type { ReadMethodValue } from "../backend.ts";
import type { ServiceWithNode } from "../catalog.ts";
import type { MethodName, MethodRequest } from "../methods.ts";

/** Shows a result, or one of its pages, as a sequence of distinct rows. */
export interface ListFormat<Value = unknown, Row = unknown> {
  toRows(value: Value): readonly Row[];
  fromRows(rows: readonly Row[]): Value;
  /**
   * Returns a value that no other row of the list has, and that a server's next read returns again
   * unless the row has changed.
   */
  getAnchor(row: Row): unknown;
  /** Reports whether a request must get the whole list. */
  readonly excludes?: (request: never) => boolean;
}

function defineRows<Row>(
  getAnchor: (row: Row) => unknown = (row) => row,
): ListFormat<readonly Row[], Row> {
  return { toRows: (rows) => rows, fromRows: (rows) => rows, getAnchor };
}

const STORED_ROWS = defineRows<unknown>();
/** Each read joins an instance with its node again. */
const JOINED_ROWS = defineRows<ServiceWithNode>(({ service }) => service);

type ServiceTags = ReadMethodValue<"Catalog.Services">;

const SERVICE_NAMES: ListFormat<ServiceTags, readonly [string, readonly string[]]> = {
  toRows: (services) => Object.entries(services).sort(([a], [b]) => compareStrings(a, b)),
  fromRows: (rows) => Object.fromEntries(rows),
  getAnchor: ([name]) => name,
};

/** The ACL filter and the filter expression of each of these methods judge every row by itself. */
export const LIST_FORMATS = {
  "KV.List": STORED_ROWS,
  "KV.Keys": STORED_ROWS,
  "Catalog.Nodes": STORED_ROWS,
  "Catalog.Services": SERVICE_NAMES,
  "Catalog.ServiceNodes": JOINED_ROWS,
  "Health.Node": STORED_ROWS,
  "Health.Checks": {
    ...STORED_ROWS,
    // Only a scan of all checks finds their index with the nodes' metadata.
    excludes: ({ nodeMeta }: MethodRequest<"Health.Checks">) => Object.keys(nodeMeta).length > 0,
  },
  "Health.State": STORED_ROWS,
  "Health.ServiceNodes": JOINED_ROWS,
  "Internal.Services": JOINED_ROWS,
  "Coordinate.ListNodes": STORED_ROWS,
} as const satisfies { readonly [M in MethodName]?: ListFormat };

export type ListMethodName = keyof typeof LIST_FORMATS;
export type ListRequest = MethodRequest<ListMethodName>;

export function isListMethod(method: MethodName): method is ListMethodName {
  return Object.hasOwn(LIST_FORMATS, method);
}

/** Reports whether a server can answer a request with differences. */
export function hasDifferences(method: ListMethodName, request: ListRequest): boolean {
  // The order by distance changes without the list, and a range is cut after the ACLs' filter.
  if ("near" in request && request.near !== "") return false;
  if ("range" in request && request.range !== undefined) return false;
  const { excludes }: ListFormat = LIST_FORMATS[method];
  return excludes?.(request as never) !== true;
}

/**
 * Identifies the rows that a request asks for, before ACLs and its filter expression select some.
 */
export function getListName(method: ListMethodName, request: ListRequest): string {
  const { options: _, ...fields } = request;
  return method + JSON.stringify(fields);
}
