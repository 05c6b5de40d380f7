import {
  type CacheControl,
  type CachedMethod,
  DEFAULT_QUERY_WAIT_MS,
  type MethodRequest,
  type MethodResponse,
  type ReadOptions,
} from "../../model/index.ts";
import { CacheEntry, type CacheEntryOptions } from "./cache-entry.ts";
import { CACHE_ENTRIES_MAX, CACHE_MAX_BYTES, CACHE_TTL_MS } from "./limits.ts";

/** Interval between scans for expired cache entries. */
const CACHE_SWEEP_INTERVAL_MS = 10 * 60_000;

interface CacheResult<T> {
  readonly response: T;
  readonly hit: boolean;
  readonly ageMs: number;
}

/**
 * The agent's LRU cache of read responses. An entry is refreshed in the background and expires
 * three days after its last use.
 */
export class ReadCache implements Disposable {
  readonly #options: CacheEntryOptions;
  /** Ordered from least to most recently used. */
  readonly #entries = new Map<string, CacheEntry>();
  #bytes = 0;
  #sweep: Disposable | undefined;

  constructor(options: CacheEntryOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#entries.size;
  }

  /**
   * Returns the response, whether it was a cache hit, and its age. Rejects with the backend's
   * error.
   */
  async get<M extends CachedMethod>(
    method: M,
    request: MethodRequest<M>,
    freshness: CacheControl,
    onCancel: (cancel: () => void) => void,
  ): Promise<CacheResult<MethodResponse<M>>> {
    const { minIndex, waitMs } = getBlockingOptions(request);
    const authorized = this.#withEffectiveToken(request);
    let entry = this.#getOrCreateEntry(method, authorized);
    if (entry.needsReauthorization && !isTooOld(entry, freshness)) {
      await entry.reauthorize();
      // Look up the entry again, because it may have been evicted during reauthorization.
      entry = this.#getOrCreateEntry(method, authorized);
    }
    if (
      entry.response !== undefined &&
      entry.hasChangedSince(minIndex) &&
      !isTooOld(entry, freshness)
    )
      return toCacheResult(entry, true);
    try {
      await entry.next(entry.refreshed ? minIndex : 0, waitMs, onCancel);
    } catch (error) {
      if (
        entry.response === undefined ||
        freshness.staleIfErrorMs === 0 ||
        entry.ageMs > freshness.staleIfErrorMs
      )
        throw error;
      return toCacheResult(entry, true);
    }
    return toCacheResult(entry, false);
  }

  [Symbol.dispose](): void {
    this.#sweep?.[Symbol.dispose]();
    for (const entry of this.#entries.values()) entry.close();
    this.#entries.clear();
  }

  /**
   * Adds the default ACL token to a request that has no token, so that the cache key and background
   * refreshes use that token.
   */
  #withEffectiveToken<R extends object>(request: R): R {
    const { options } = request as { readonly options?: ReadOptions };
    const { acl } = this.#options;
    return acl === undefined || options?.token !== ""
      ? request
      : { ...request, options: { ...options, token: acl.defaultToken() } };
  }

  #getOrCreateEntry<M extends CachedMethod>(method: M, request: MethodRequest<M>): CacheEntry<M> {
    const key = buildCacheKey(method, request);
    // The key includes the method, so the cast is safe.
    const cachedEntry = this.#entries.get(key) as CacheEntry<M> | undefined;
    const entry =
      cachedEntry ??
      new CacheEntry(method, request, this.#options, (growth) => this.#resized(growth));
    if (cachedEntry === undefined) {
      // Evict before inserting, so that the new entry is not evicted itself.
      this.#bytes += entry.bytes;
      this.#evictDownTo(CACHE_ENTRIES_MAX - 1);
    }
    this.#entries.delete(key);
    this.#entries.set(key, entry as unknown as CacheEntry);
    entry.usedAt = this.#options.clock.now();
    this.#sweep ??= this.#options.clock.after(CACHE_SWEEP_INTERVAL_MS, () => this.#evictExpired());
    return entry;
  }

  #resized(growthBytes: number): void {
    this.#bytes += growthBytes;
    this.#evictDownTo(CACHE_ENTRIES_MAX);
  }

  /**
   * Evicts least recently used entries until the cache is within its entry and memory limits. Skips
   * entries that a caller is waiting for.
   */
  #evictDownTo(maxEntries: number): void {
    for (const [key, entry] of this.#entries) {
      if (this.#entries.size <= maxEntries && this.#bytes <= CACHE_MAX_BYTES) return;
      if (!entry.waitedFor) this.#evict(key, entry);
    }
  }

  #evict(key: string, entry: CacheEntry): void {
    this.#entries.delete(key);
    this.#bytes -= entry.bytes;
    entry.close();
  }

  #evictExpired(): void {
    const oldest = this.#options.clock.now() - CACHE_TTL_MS;
    for (const [key, entry] of this.#entries) {
      if (entry.usedAt > oldest) break;
      if (!entry.waitedFor) this.#evict(key, entry);
    }
    this.#sweep =
      this.#entries.size === 0
        ? undefined
        : this.#options.clock.after(CACHE_SWEEP_INTERVAL_MS, () => this.#evictExpired());
  }
}

/**
 * Reports whether an entry is too old for the client. Always returns false for an entry that is
 * refreshed in the background.
 */
function isTooOld(
  entry: CacheEntry<CachedMethod>,
  { maxAgeMs, mustRevalidate }: CacheControl,
): boolean {
  return !entry.refreshed && (mustRevalidate || (maxAgeMs !== undefined && entry.ageMs > maxAgeMs));
}

function toCacheResult<M extends CachedMethod>(
  entry: CacheEntry<M>,
  hit: boolean,
): CacheResult<MethodResponse<M>> {
  // The entry's query has completed at this point, so the cast is safe. `undefined` is the valid
  // response for a prepared query that does not exist.
  return { response: entry.response as MethodResponse<M>, hit, ageMs: entry.ageMs };
}

/** Builds the cache key, which excludes the blocking and consistency options. */
function buildCacheKey(method: CachedMethod, request: object): string {
  const { options } = request as { readonly options?: ReadOptions };
  const keyOptions = options && {
    datacenter: options.datacenter,
    token: options.token,
    filter: options.filter,
  };
  return `${method} ${JSON.stringify({ ...request, options: keyOptions })}`;
}

function getBlockingOptions(request: object): {
  readonly minIndex: number;
  readonly waitMs: number;
} {
  const { options } = request as { readonly options?: ReadOptions };
  return { minIndex: options?.minIndex ?? 0, waitMs: options?.maxWaitMs || DEFAULT_QUERY_WAIT_MS };
}
