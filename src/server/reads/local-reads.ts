import {
  type LocalStateReader,
  MAX_SMALL_LOOKUP_ROWS,
  type ReadMeta,
  type ReadMethodName,
  type ReadOptions,
} from "../../model/index.ts";
import type { AclEnforcer } from "../access/access.ts";
import type { PreparedQueryExecutor } from "../endpoints/query-execute.ts";
import { READ_HANDLERS } from "../endpoints/reads.ts";
import { PageScan, type StateStore, WatchSet } from "../state/index.ts";
import type { ReadRouter } from "./reads.ts";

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
