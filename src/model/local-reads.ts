import type { MethodRequest, MethodResponse, MethodsWith } from "./methods.ts";
import type { ReadMeta, ReadResponse } from "./options.ts";

/** The methods that read replicated state and return an index. */
export type ReadMethodName = MethodsWith<{ by: "state" }>;
export type ReadMethodValue<M extends ReadMethodName> =
  MethodResponse<M> extends ReadResponse<infer V> ? V : never;

/** The result of a read from local state. */
export interface LocalReadResult<M extends ReadMethodName> {
  readonly value: ReadMethodValue<M>;
  readonly meta: ReadMeta;
  /**
   * Calls `changed` once when the data changes or the state is replaced. Must be called in the same
   * tick as the read.
   */
  watch(changed: () => void): Disposable;
}

/** The result of executing a prepared query synchronously against local state. */
export interface LocalQueryExecution {
  readonly execution: MethodResponse<"Query.Execute">;
  /**
   * True if the instances are unordered and the caller must shuffle them. False if the instances
   * are sorted by network distance. Changes in network distance do not trigger `watch`.
   */
  readonly needsShuffle: boolean;
  /**
   * Calls `changed` once when the query or its results change. Must be called in the same tick as
   * the read.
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
  watchList?<M extends ReadMethodName>(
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
  readonly isGuarded?: boolean;
}
