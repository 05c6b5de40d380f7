import { KvorumError } from "../../lib/util/errors.ts";
import {
  checkFilterType,
  type FilterCache,
  FilterError,
  type FilterType,
  nodeDetailsFilterType,
  nodeFilterType,
  serviceFilterType,
  serviceHealthFilterType,
  serviceNodeFilterType,
} from "../../model/filter/index.ts";
import type {
  MethodRequest,
  ReadMethodName,
  ReadMethodValue,
  ReadOptions,
} from "../../model/index.ts";
import { createInstancePaginator } from "./instance-page.ts";

/**
 * Filters or paginates the result of a read. If `isPart` is set, the value is one part of a large
 * list, which can be filtered but not paginated.
 */
type Selection<M extends ReadMethodName> = (
  value: ReadMethodValue<M>,
  isPart: boolean,
) => ReadMethodValue<M>;
type Selector<M extends ReadMethodName> = (
  filters: FilterCache,
  request: MethodRequest<M>,
) => Selection<M> | undefined;

/** The reads that support filters. Other reads ignore them, as in Consul. */
const SELECTORS: { readonly [M in ReadMethodName]?: Selector<M> } = {
  "Catalog.Nodes": (filters, { options }) => compileRowFilter(filters, options, nodeFilterType),
  "Catalog.ServiceNodes": (filters, { options }) =>
    compileRowFilter(filters, options, serviceNodeFilterType),
  "Catalog.NodeServices": (filters, { options }) => {
    const services = compileRowFilter(filters, options, serviceFilterType);
    return services && ((found) => found && { ...found, services: services(found.services) });
  },
  "Health.Node": (filters, { options }) => compileRowFilter(filters, options, checkFilterType),
  "Health.Checks": (filters, { options }) => compileRowFilter(filters, options, checkFilterType),
  "Health.State": (filters, { options }) => compileRowFilter(filters, options, checkFilterType),
  "Health.ServiceNodes": (filters, { options }) =>
    compileRowFilter(filters, options, serviceHealthFilterType),
  "Health.Instances": (filters, request) => {
    const filter = compileRowFilter(filters, request.options, serviceHealthFilterType);
    const paginate = createInstancePaginator(request, filter);
    return (found, isPart) =>
      isPart
        ? { ...found, instances: filter?.(found.instances) ?? found.instances }
        : paginate(found);
  },
  "Internal.Nodes": (filters, { options }) =>
    compileRowFilter(filters, options, nodeDetailsFilterType),
  "Internal.Services": (filters, { options }) =>
    compileRowFilter(filters, options, serviceHealthFilterType),
};

/** Returns true if the read supports filtering or pagination. */
export function supportsFilterOrPagination(method: ReadMethodName): boolean {
  return Object.hasOwn(SELECTORS, method);
}

/**
 * Returns the request's selection function, or `undefined` to select everything. Throws an error
 * with code `internal` with Consul's message if the filter is invalid.
 */
export function compileFilterAndPagination<M extends ReadMethodName>(
  method: M,
  request: MethodRequest<M>,
  filters: FilterCache,
): Selection<M> | undefined {
  try {
    return SELECTORS[method]?.(filters, request);
  } catch (error) {
    if (error instanceof FilterError)
      throw new KvorumError("internal", error.message, { cause: error });
    throw error;
  }
}

function compileRowFilter<T>(
  filters: FilterCache,
  { filter }: ReadOptions,
  kind: FilterType<T>,
): ((rows: readonly T[]) => readonly T[]) | undefined {
  const test = filters.get(filter, kind);
  return test && ((rows) => rows.filter(test));
}
