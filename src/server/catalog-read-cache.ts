import { V8_SPREAD_WORKAROUND } from "../lib/util/stable-shape.ts";
import type { MethodName, ReadOptions } from "../model/index.ts";
import { MAX_READ_CACHE_ENTRIES, MAX_READ_CACHE_ROWS } from "./limits.ts";
import { type IndexedResult, type StateStore, WatchSet } from "./state/index.ts";

/**
 * The catalog reads whose results are cached. Many clients repeat or block on identical reads, and
 * the catalog changes far less often than KV data.
 */
const CACHEABLE_METHODS: ReadonlySet<MethodName> = new Set<MethodName>([
  "Catalog.Nodes",
  "Catalog.Services",
  "Catalog.ServiceNodes",
  "Health.Checks",
  "Health.State",
  "Health.ServiceNodes",
  "Health.Instances",
  "Internal.Nodes",
  "Internal.Services",
]);

/** Approximate memory of one cached row with its JSON text. */
const ROW_BYTES = 1024;

interface ReadCall {
  readonly method: MethodName;
  readonly request: object;
  readonly options: ReadOptions;
}

interface CacheEntry {
  readonly found: IndexedResult<unknown>;
  readonly watch: WatchSet;
  /** The number of rows that this entry counts toward the cache's size limit. */
  readonly rows: number;
}

/**
 * Caches read results so that identical requests share one lookup and one serialized response. The
 * cache is cleared by any command that may change more than KV data.
 */
export class CatalogReadCache {
  readonly #state: StateStore;
  readonly #entries = new Map<string, CacheEntry>();
  #rows = 0;
  #generation = -1;
  #catalogIndex = -1;

  constructor(state: StateStore) {
    this.#state = state;
  }

  /**
   * Wraps a read so that identical requests share its result. Returns `read` unchanged if the
   * method is not cacheable.
   */
  share<T>(
    { method, request, options }: ReadCall,
    read: (watch?: WatchSet) => IndexedResult<T>,
  ): (watch?: WatchSet) => IndexedResult<T> {
    if (!CACHEABLE_METHODS.has(method)) return read;
    const key = `${method} ${JSON.stringify({ ...V8_SPREAD_WORKAROUND, ...request, options: { filter: options.filter } })}`;
    return (watch) => {
      const entry = this.#getOrLoad(key, read);
      watch?.join(entry.watch);
      // The cast is safe because the cache key includes the method.
      return entry.found as IndexedResult<T>;
    };
  }

  #getOrLoad(key: string, read: (watch: WatchSet) => IndexedResult<unknown>): CacheEntry {
    const { generation, catalogIndex } = this.#state;
    if (generation !== this.#generation || catalogIndex !== this.#catalogIndex) {
      this.#entries.clear();
      this.#rows = 0;
      this.#generation = generation;
      this.#catalogIndex = catalogIndex;
    }
    const cached = this.#entries.get(key);
    if (cached !== undefined) return cached;
    const watch = new WatchSet();
    const found = read(watch);
    // Count the cache key toward the size limit, because it contains the filter expression, which
    // can be large.
    const entry = {
      found,
      watch,
      rows: countRows(found.value) + Math.floor(key.length / ROW_BYTES),
    };
    this.#evict(entry.rows);
    this.#entries.set(key, entry);
    this.#rows += entry.rows;
    return entry;
  }

  /**
   * Evicts the oldest entries to make space for `rows` more rows. A result that exceeds the limit
   * is still cached as the only entry, because many clients may be waiting for it.
   */
  #evict(rows: number): void {
    for (const [key, oldest] of this.#entries) {
      if (this.#entries.size < MAX_READ_CACHE_ENTRIES && this.#rows + rows <= MAX_READ_CACHE_ROWS)
        return;
      this.#entries.delete(key);
      this.#rows -= oldest.rows;
    }
  }
}

function countRows(value: unknown): number {
  if (Array.isArray(value)) return value.length;
  return typeof value === "object" && value !== null ? Object.keys(value).length : 1;
}
