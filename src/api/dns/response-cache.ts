import type { MonotonicMs } from "../../lib/platform/index.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import { CacheAdmissionFilter } from "./cache-admission.ts";
import type { EncodedReply } from "./encode.ts";
import {
  MAX_CACHED_RESPONSES,
  MAX_HITS_PER_SHUFFLED_COPY,
  MAX_RESPONSE_CACHE_BYTES,
  MIN_SHUFFLED_COPIES,
  SHORT_CACHE_TTL_MS,
} from "./limits.ts";
import type { ResponseDependencyTracker } from "./response-dependencies.ts";

export interface CachedDnsResponse extends EncodedReply {
  /** Whether the query was a reverse lookup. */
  readonly reverse: boolean;
}

interface Variant extends CachedDnsResponse {
  uses: number;
}

interface Entry {
  readonly createdAt: MonotonicMs;
  readonly ttlMs: number;
  /**
   * Shuffled variants of the response. Each query gets a random variant, and each variant is served
   * a limited number of times.
   */
  readonly variants: (Variant | undefined)[];
  bytes: number;
  armed: Disposable | undefined;
}

/** Estimated overhead per message for its key, entry and watches. */
const ENTRY_BYTES = 512;
/** Estimated overhead per variant, apart from its message. */
const VARIANT_BYTES = 32;

/**
 * Cache of encoded responses. A response is cached only if the same query arrives twice within the
 * cache TTL. An entry is evicted when it expires or when its source data changes. A full cache
 * accepts no new entries until its oldest entry is one second old, which prevents thrashing when
 * the working set exceeds the capacity.
 */
export class ResponseCache {
  readonly #entries = new Map<string, Entry>();
  readonly #repeats = new CacheAdmissionFilter();
  #bytes = 0;

  get size(): number {
    return this.#entries.size;
  }

  /**
   * Returns a cached response, whose message ID the caller must overwrite. Returns `undefined` on a
   * cache miss or when the variant is due to be reshuffled. `chance` is a random non-negative
   * integer that selects the variant.
   */
  get(key: string, now: MonotonicMs, chance: number): CachedDnsResponse | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    if (now - entry.createdAt >= entry.ttlMs) {
      this.#evict(key, entry);
      return undefined;
    }
    const order = entry.variants[chance % entry.variants.length];
    if (order === undefined || order.uses === 0) return undefined;
    order.uses -= 1;
    return order;
  }

  /**
   * Caches a response for up to `ttlMs`. `chance` must be the random value passed to `get`.
   */
  put(
    key: string,
    answer: CachedDnsResponse,
    options: {
      readonly sources: ResponseDependencyTracker;
      readonly shuffledCount: number;
      readonly now: MonotonicMs;
      readonly chance: number;
      readonly ttlMs: number;
    },
  ): void {
    const { message } = answer;
    const { shuffledCount, now, chance } = options;
    const known = this.#entries.get(key);
    if (known === undefined && !this.#repeats.isRepeat(key, now, options.ttlMs)) return;
    if (!this.#makeSpace(message.length + ENTRY_BYTES + key.length, now)) return;
    const entry = known ?? this.#createEntry(key, options);
    const at = chance % entry.variants.length;
    const before = entry.variants[at]?.message.length ?? 0;
    entry.variants[at] = {
      ...V8_SPREAD_WORKAROUND,
      ...answer,
      uses: shuffledCount > 1 ? MAX_HITS_PER_SHUFFLED_COPY : Number.POSITIVE_INFINITY,
    };
    entry.bytes += message.length - before;
    this.#bytes += message.length - before;
  }

  clear(): void {
    for (const [key, entry] of this.#entries) this.#evict(key, entry);
  }

  #makeSpace(bytes: number, now: MonotonicMs): boolean {
    for (const [oldest, entry] of this.#entries) {
      if (
        this.#bytes + bytes <= MAX_RESPONSE_CACHE_BYTES &&
        this.#entries.size < MAX_CACHED_RESPONSES
      )
        return true;
      if (now - entry.createdAt < SHORT_CACHE_TTL_MS) return false;
      this.#evict(oldest, entry);
    }
    return true;
  }

  #createEntry(
    key: string,
    { sources, shuffledCount, now, ttlMs }: Omit<Parameters<ResponseCache["put"]>[2], "chance">,
  ): Entry {
    const variantCount = countVariants(shuffledCount);
    const bytes = key.length + ENTRY_BYTES + variantCount * VARIANT_BYTES;
    const entry: Entry = {
      createdAt: now,
      ttlMs,
      variants: new Array(variantCount),
      bytes,
      armed: undefined,
    };
    entry.armed = sources.arm(() => this.#evict(key, entry));
    this.#entries.set(key, entry);
    this.#bytes += bytes;
    return entry;
  }

  #evict(key: string, entry: Entry): void {
    entry.armed?.[Symbol.dispose]();
    if (this.#entries.get(key) !== entry) return;
    this.#entries.delete(key);
    this.#bytes -= entry.bytes;
  }
}

/** Returns a multiple of the number of instances, so that each is first in as many variants. */
function countVariants(shuffledCount: number): number {
  if (shuffledCount <= 1) return 1;
  return Math.ceil(MIN_SHUFFLED_COPIES / shuffledCount) * shuffledCount;
}
