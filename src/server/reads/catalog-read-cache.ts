import { estimateSizeBySampling } from "../../lib/util/estimate-size.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import {
  type CallerOptions,
  HAS_OWN_CACHE,
  type MethodName,
  type ReadOptions,
  RPC_METHODS,
} from "../../model/index.ts";
import { MAX_READ_CACHE_BYTES, MAX_READ_CACHE_ENTRIES } from "../limits.ts";
import {
  type IndexedResult,
  type PagePosition,
  type StateRead,
  type StateStore,
  WatchSet,
} from "../state/index.ts";

interface ReadCall {
  readonly method: MethodName;
  readonly request: object;
  readonly options: ReadOptions & CallerOptions;
}

interface CacheEntry {
  readonly found: IndexedResult<unknown>;
  readonly watch: WatchSet;
  readonly isPage: boolean;
  /** The estimated size of the entry, including the encodings that live as long as it does. */
  readonly bytes: number;
}

/**
 * Caches read results and pages so that identical requests share one lookup and one serialized
 * response. Any command that may change more than KV data invalidates the results. A page belongs
 * to a frozen view, so it stays valid for the large reads that are still running.
 */
export class CatalogReadCache {
  readonly #state: StateStore;
  readonly #hasOpenLists: () => boolean;
  readonly #entries = new Map<string, CacheEntry>();
  #bytes = 0;
  #generation = -1;
  #catalogIndex = -1;

  constructor(state: StateStore, hasOpenLists: () => boolean = () => false) {
    this.#hasOpenLists = hasOpenLists;
    this.#state = state;
  }

  /**
   * Wraps a read so that identical requests share its result. Returns `read` unchanged if the
   * method is not cacheable, or if a second copy would only displace other callers' results.
   */
  share<T>({ method, request, options }: ReadCall, read: StateRead<T>): StateRead<T> {
    if (!RPC_METHODS[method].isCachedOnServer || options[HAS_OWN_CACHE]) return read;
    const key = `${method} ${JSON.stringify({ ...V8_SPREAD_WORKAROUND, ...request, options: { filter: options.filter } })}`;
    return (watch, page) => {
      const entry = this.#getOrLoad(page === undefined ? key : getPageKey(key, page), read, page);
      watch?.join(entry.watch);
      // The cast is safe because the cache key includes the method.
      return entry.found as IndexedResult<T>;
    };
  }

  #dropOutdated(): void {
    const { generation, catalogIndex } = this.#state;
    if (generation === this.#generation && catalogIndex === this.#catalogIndex) return;
    this.#generation = generation;
    this.#catalogIndex = catalogIndex;
    const keepsPages = this.#hasOpenLists();
    for (const [key, { isPage, bytes }] of this.#entries) {
      if (isPage && keepsPages) continue;
      this.#entries.delete(key);
      this.#bytes -= bytes;
    }
  }

  #getOrLoad(key: string, read: StateRead<unknown>, page: PagePosition | undefined): CacheEntry {
    this.#dropOutdated();
    const cached = this.#entries.get(key);
    if (cached !== undefined) return cached;
    const watch = new WatchSet();
    // A page is not watched, because a watch would keep its view in memory.
    const found = read(page === undefined ? watch : undefined, page);
    // Count the cache key toward the size limit, because it contains the filter expression, which
    // can be large.
    const bytes = 2 * key.length + estimateSizeBySampling(found.value);
    const entry = { found, watch, bytes, isPage: page !== undefined };
    if (entry.bytes > MAX_READ_CACHE_BYTES) return entry;
    this.#evict(entry.bytes);
    this.#entries.set(key, entry);
    this.#bytes += entry.bytes;
    return entry;
  }

  /** Evicts the oldest entries to make space for one of this size. */
  #evict(bytes: number): void {
    for (const [key, oldest] of this.#entries) {
      if (
        this.#entries.size < MAX_READ_CACHE_ENTRIES &&
        this.#bytes + bytes <= MAX_READ_CACHE_BYTES
      )
        return;
      this.#entries.delete(key);
      this.#bytes -= oldest.bytes;
    }
  }
}

function getPageKey(requestKey: string, { view, from }: PagePosition): string {
  return `${requestKey} ${view.generation} ${view.catalogIndex} ${from}`;
}
