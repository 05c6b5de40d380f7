import {
  MAX_SMALL_LOOKUP_ROWS,
  type MethodRequest,
  type ReadMeta,
  type ReadOptions,
} from "../../model/index.ts";
import type { AclEnforcer } from "../access/access.ts";
import type { LocalQueryExecution, PreparedQueryExecutor } from "../endpoints/query-execute.ts";
import { READ_HANDLERS, type ReadMethodName, type ReadMethodValue } from "../endpoints/reads.ts";
import { PageScan, type StateStore, WatchSet } from "../state/index.ts";
import type { ReadRouter } from "./reads.ts";

/** The result of a read from local state. */
interface LocalReadResult<M extends ReadMethodName> {
  readonly value: ReadMethodValue<M>;
  readonly meta: ReadMeta;
  /**
   * Calls `changed` once when the data changes or the state is replaced. Must be called in the same
   * tick as the read.
   */
  watch(changed: () => void): Disposable;
}

/**
 * Synchronous stale reads for high-throughput callers in this process. Ignores the request's filter
 * and wait options.
 */
export interface LocalStateReader {
  /** Returns `undefined` if the read would take too long for one step, or may not be served. */
  read<M extends ReadMethodName>(
    method: M,
    request: MethodRequest<M>,
  ): LocalReadResult<M> | undefined;
  /** Calls `changed` once when the tables of a list change, without reading the whole list. */
  watchList<M extends ReadMethodName>(
    method: M,
    request: MethodRequest<M>,
    changed: () => void,
  ): Disposable;
  /** Reports whether a stale read of the catalog may use the state, or a cache of it, right now. */
  canServeCatalog(maxStaleMs: number): boolean;
  /** The time since the last leader contact is the maximum value if there has been none. */
  contact(): Omit<ReadMeta, "index">;
  /**
   * Executes a prepared query. Returns `undefined` if it needs to fail over to another datacenter
   * or cannot be read locally. Throws an error with code `not-found`.
   */
  execute(request: MethodRequest<"Query.Execute">): LocalQueryExecution | undefined;
  /**
   * True if ACLs are enabled. A token's permissions can then change the result of a read even if
   * the data is unchanged.
   */
  readonly isGuarded: boolean;
}

interface LocalReadsOptions {
  readonly state: StateStore;
  readonly access: AclEnforcer;
}

/** Creates the local state reader. */
export function createLocalStateReader(
  { state, access }: LocalReadsOptions,
  router: Pick<ReadRouter, "contact" | "canServe">,
  executions: PreparedQueryExecutor,
): LocalStateReader {
  const contact = (): Omit<ReadMeta, "index"> => router.contact();
  // The caller falls back to an RPC, which waits for new tokens and compiles large policies.
  const isReady = (method: ReadMethodName, request: { readonly options: ReadOptions }): boolean =>
    router.canServe(method, request.options) &&
    !access.lacksToken(request) &&
    access.prepare(request) === undefined;
  return {
    read(method, request) {
      if (!isReady(method, request)) return undefined;
      const watch = new WatchSet();
      const scan = PageScan.probeRows(MAX_SMALL_LOOKUP_ROWS);
      const guarded = access.guard(method, request, (watchSet) =>
        READ_HANDLERS[method](state, request, watchSet, scan),
      );
      const { value, index, shown, filteredByAcls } = guarded(watch);
      if (scan.next !== undefined) return undefined;
      const meta = { index: shown ?? index, ...contact() };
      return {
        value,
        meta: filteredByAcls ? { ...meta, filteredByAcls } : meta,
        watch: (changed) => watch.wait(changed),
      };
    },
    watchList(method, request, changed) {
      const watch = new WatchSet();
      READ_HANDLERS[method](state, request, watch, PageScan.probeRows(1));
      return watch.wait(changed);
    },
    contact,
    canServeCatalog: (maxStaleMs) =>
      router.canServe("Catalog.Nodes", { consistency: "stale", maxStaleMs, token: "" }),
    isGuarded: access.settings.enabled,
    execute: (request) =>
      isReady("Query.Resolve", request) ? executions.now(request, contact()) : undefined,
  };
}
