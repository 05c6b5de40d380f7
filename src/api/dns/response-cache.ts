import type { MonotonicMs } from "../../lib/platform/index.ts";
import { CacheAdmissionFilter } from "../../lib/util/collections/admission-filter.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import type { EncodedReply } from "./encode.ts";
import { LABEL_MAX_BYTES, SHORT_CACHE_TTL_MS } from "./limits.ts";
import type { ResponseDependencyTracker } from "./response-dependencies.ts";

/** Maximum entry count and total size of the response cache. */
const MAX_CACHED_RESPONSES = 16_384;
const MAX_RESPONSE_CACHE_BYTES = 16 * 1024 * 1024;
/** Responses to queries larger than this are not cached. */
const MAX_CACHEABLE_QUERY_BYTES = 512;
/**
 * Minimum number of shuffled copies that are cached for each response. Each copy is reshuffled
 * after it has been served `MAX_HITS_PER_SHUFFLED_COPY` times.
 */
const MIN_SHUFFLED_COPIES = 8;
const MAX_HITS_PER_SHUFFLED_COPY = 64;
/**
 * A response cache key and the offset at which the question name ends. The offset is used to copy
 * the letter case of the queried name into a cached response.
 */
interface ResponseCacheKey {
  readonly key: string;
  /** Offset of the first byte after the name. */
  readonly nameEnd: number;
}

const NAME_OFFSET = 12;
const ID_BYTES = 2;
const folded = Buffer.alloc(MAX_CACHEABLE_QUERY_BYTES);

export interface CachedDnsResponse extends EncodedReply {
  /** Whether the query was a reverse lookup. */
  readonly reverse: boolean;
  /** Whether the response was built from answers of the agent's store. */
  readonly usesAnswers: boolean;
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

/**
 * Returns the cache key of a query, or `undefined` if the query is not cacheable. The key is the
 * message without its ID. The name is lowercased, because resolvers randomize its case (0x20). The
 * key also includes the number of trailing lowercase labels in the name, because a cached response
 * may contain compression pointers to those labels.
 */
export function buildResponseCacheKey(
  bytes: Buffer,
  transport: "udp" | "tcp",
): ResponseCacheKey | undefined {
  if (bytes.length > MAX_CACHEABLE_QUERY_BYTES) return undefined;
  let at = NAME_OFFSET;
  let lowercaseLabels = 0;
  let mixed = false;
  for (let length = bytes[at] ?? NO_LABEL; length !== 0; length = bytes[at] ?? NO_LABEL) {
    if (length > LABEL_MAX_BYTES) return undefined;
    const end = at + length;
    lowercaseLabels += 1;
    for (at += 1; at <= end; at++) {
      if (!isUpperCase(bytes[at])) continue;
      mixed = true;
      lowercaseLabels = 0;
    }
  }
  const nameEnd = at + 1;
  if (!mixed) return { key: transport + bytes.toString("latin1", ID_BYTES), nameEnd };
  bytes.copy(folded);
  for (let byte = NAME_OFFSET; byte < nameEnd; byte++)
    if (isUpperCase(folded[byte])) folded[byte] = (folded[byte] ?? 0) | 0x20;
  return {
    key: `${transport}/${lowercaseLabels}/${folded.toString("latin1", ID_BYTES, bytes.length)}`,
    nameEnd,
  };
}

/** An invalid label length, used as a sentinel when the message ends inside the name. */
const NO_LABEL = LABEL_MAX_BYTES + 1;

/** Returns whether the byte is A to Z. Label length bytes are always below this range. */
function isUpperCase(byte: number | undefined): boolean {
  return byte !== undefined && byte >= 0x41 && byte <= 0x5a;
}
