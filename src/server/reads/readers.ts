import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import { FilterCache } from "../../model/filter/index.ts";
import {
  isPagedMethod,
  type MethodRequest,
  type ReadMethodName,
  type ReadMethodValue,
  type ReadOptions,
  RPC_METHODS,
} from "../../model/index.ts";
import type { AuthorizationContext } from "../access/authorization.ts";
import type { ServerContext } from "../context.ts";
import { READ_HANDLERS } from "../endpoints/reads.ts";
import { compileFilterAndPagination, supportsFilterOrPagination } from "../endpoints/select.ts";
import { PageScan, type StateRead } from "../state/index.ts";
import { CatalogReadCache } from "./catalog-read-cache.ts";
import { shareVisiblePages, type UnguardedRead } from "./visible-pages.ts";

/** Combines a method's handler with ACLs, filters, pagination and the catalog read cache. */
export class ReaderFactory {
  readonly #deps: Pick<ServerContext, "state" | "access">;
  readonly #filters = new FilterCache();
  readonly #shared: CatalogReadCache;

  constructor(deps: Pick<ServerContext, "state" | "access">, hasOpenLists: () => boolean) {
    this.#deps = deps;
    this.#shared = new CatalogReadCache(deps.state, hasOpenLists);
  }

  /**
   * Creates the function that runs a read. `filteredByAcls` is computed without the filter
   * expression. Otherwise a caller could use filters to probe the contents of hidden rows.
   */
  create<M extends ReadMethodName>(
    method: M,
    request: MethodRequest<M>,
    options: ReadOptions,
  ): StateRead<ReadMethodValue<M>> {
    const { state } = this.#deps;
    const handler = READ_HANDLERS[method];
    const isPaged = isPagedMethod(method);
    const found: UnguardedRead<ReadMethodValue<M>> = (watch, page, requester) => {
      if (!isPaged) return handler(state, request, watch, undefined, requester);
      const scan = page === undefined ? PageScan.probe() : PageScan.page(page.from);
      const result = handler(page?.view ?? state, request, watch, scan, requester);
      if (scan.next === undefined) return result;
      return { ...result, next: scan.next, isFullyVisible: isFullyVisible(request, requester) };
    };
    const read = this.#withAclAndSelection(method, request, options, found);
    if (options.filter === "" || !this.#deps.access.appliesTo(request)) return read;
    const unfiltered = { ...options, filter: "" };
    const readAll = this.create(method, { ...request, options: unfiltered }, unfiltered);
    return (watch, page) => ({
      ...read(watch, page),
      filteredByAcls: readAll(undefined, page).filteredByAcls === true,
    });
  }

  /**
   * Wraps a read with ACL filtering, expression filtering and pagination. The read cache is shared
   * by all tokens, so with ACLs enabled, pagination is applied after the cache lookup.
   */
  #withAclAndSelection<M extends ReadMethodName>(
    method: M,
    request: MethodRequest<M>,
    options: ReadOptions,
    found: UnguardedRead<ReadMethodValue<M>>,
  ): StateRead<ReadMethodValue<M>> {
    const { access } = this.#deps;
    const select = (read: typeof found): typeof found =>
      supportsFilterOrPagination(method)
        ? withSelection(read, () => compileFilterAndPagination(method, request, this.#filters))
        : read;
    if (method !== "Health.Instances") {
      // Reads with different filters share the unfiltered rows.
      const all =
        options.filter === ""
          ? found
          : this.#shared.share({ method, request, options: { ...options, filter: "" } }, found);
      const selected = this.#shared.share({ method, request, options }, select(all));
      return RPC_METHODS[method].isCachedOnServer && access.appliesTo(request)
        ? shareVisiblePages(selected, (read) => access.guard(method, request, read))
        : access.guard(method, request, selected);
    }
    const { nodeMeta } = request as MethodRequest<"Health.Instances">;
    const all = this.#shared.share(
      { method, request: { nodeMeta }, options: { ...options, filter: "" } },
      found,
    );
    return access.appliesTo(request)
      ? select(access.guard(method, request, all))
      : this.#shared.share({ method, request, options }, select(all));
  }
}

/** Returns true if the request lists keys and the caller may write, and so read, all of them. */
function isFullyVisible(request: object, requester: AuthorizationContext | undefined): boolean {
  const { prefix } = request as Partial<MethodRequest<"KV.List">>;
  return prefix !== undefined && requester?.authorizer.allowsWriteUnder(prefix) === true;
}

/**
 * Applies a selection to a read. Compiles it lazily, so that only the server that executes the read
 * validates the filter.
 */
function withSelection<T>(
  read: StateRead<T>,
  compile: () => ((value: T, isPart: boolean) => T) | undefined,
): StateRead<T> {
  let compiled: { readonly select: ReturnType<typeof compile> } | undefined;
  return (watch, page) => {
    compiled ??= { select: compile() };
    const found = read(watch, page);
    return compiled.select === undefined
      ? found
      : {
          ...V8_SPREAD_WORKAROUND,
          ...found,
          value: compiled.select(found.value, page !== undefined),
        };
  };
}
