import type { MonotonicMs } from "../../lib/platform/index.ts";
import { Listeners } from "../../lib/util/listeners.ts";
import { MAX_CACHED_LOOKUPS, SHORT_CACHE_TTL_MS } from "./limits.ts";
import type { LookupResult } from "./lookups.ts";
import { CacheAdmissionFilter } from "./response-cache.ts";

/** A cached lookup of local state. */
export interface CachedLookup {
  readonly found: LookupResult;
  /** Calls `changed` once, when the data changes or the entry is evicted. */
  watch(changed: () => void): Disposable;
}

interface Entry extends CachedLookup {
  readonly createdAt: MonotonicMs;
  evict(): void;
}

/**
 * Caches lookup results until the data changes. Entries expire after at most one second, because
 * a change of permissions triggers no watch.
 */
export class LookupCache {
  readonly #entries = new Map<string, Entry>();
  readonly #repeats = new CacheAdmissionFilter();

  get(key: string, now: MonotonicMs): CachedLookup | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined || now - entry.createdAt < SHORT_CACHE_TTL_MS) return entry;
    entry.evict();
    return undefined;
  }

  /**
   * Caches a result if its key was requested recently and the cache has space. This method starts
   * `watch` immediately, so it must be called in the same event-loop tick as the read. Returns a
   * function that subscribes to changes.
   */
  put(
    key: string,
    found: LookupResult,
    now: MonotonicMs,
    watch: CachedLookup["watch"],
  ): CachedLookup["watch"] {
    if (!this.#repeats.isRepeat(key, now, SHORT_CACHE_TTL_MS) || !this.#makeSpace(now))
      return watch;
    const listeners = new Listeners<void>();
    const entry: Entry = {
      found,
      createdAt: now,
      watch: (changed) => listeners.add(changed),
      evict: () => {
        if (this.#entries.get(key) === entry) this.#entries.delete(key);
        armed[Symbol.dispose]();
        listeners.emitAndClear();
      },
    };
    const armed = watch(() => entry.evict());
    this.#entries.set(key, entry);
    return entry.watch;
  }

  #makeSpace(now: MonotonicMs): boolean {
    // Evict expired results even if the cache is not full, because they can be large.
    for (const oldest of this.#entries.values()) {
      if (now - oldest.createdAt < SHORT_CACHE_TTL_MS) break;
      oldest.evict();
    }
    return this.#entries.size < MAX_CACHED_LOOKUPS;
  }

  clear(): void {
    for (const entry of [...this.#entries.values()]) entry.evict();
  }
}
