import type { IndexedResult } from "./indexed.ts";
import type { StateStore } from "./store.ts";
import type { WatchSet } from "./watch.ts";

/** Selects one page of a large list. */
export interface PagePosition {
  /** The frozen state from which all pages of the list are read. */
  readonly view: StateStore;
  /** The `next` of the previous page, or an empty string for the first page. */
  readonly from: string;
}

/**
 * Runs a read, including its ACL checks and filter. Without `page`, it reads the current state and
 * returns either the whole value or, for a large list, only the index and `next`.
 */
export type StateRead<T> = (watch?: WatchSet, page?: PagePosition) => IndexedResult<T>;
