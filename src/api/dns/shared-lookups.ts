import type { Clock } from "../../lib/platform/index.ts";
import { MAX_SMALL_LOOKUP_ROWS } from "../../model/index.ts";
import { SHORT_CACHE_TTL_MS } from "./limits.ts";

/** Just under a second, which is the shortest common retry interval of DNS clients. */
const FIRST_RETRY_DELAY_MS = 900;

interface SharedRead<T> {
  /** Cleared with the entry, which a discarded hash table can keep alive (see `IdTable`). */
  result: Promise<T> | undefined;
  readonly retryDelayMs: number;
  /** Monotonic time from which a query repeats the read. Infinite once there is a result. */
  retryAt: number;
}

/**
 * Shares stale reads among DNS queries. Identical reads that overlap become one, and a large result
 * is reused for a short time, so that a large service is not read again for every query. A late
 * read is repeated with exponential backoff, because its server may have stopped responding.
 */
export class SharedLookups<T> {
  readonly #clock: Clock;
  readonly #countRows: (result: T) => number;
  readonly #entries = new Map<string, SharedRead<T>>();
  readonly #timers = new Set<Disposable>();

  constructor(clock: Clock, countRows: (result: T) => number) {
    this.#clock = clock;
    this.#countRows = countRows;
  }

  get(key: string, load: () => Promise<T>): Promise<T> {
    const known = this.#entries.get(key);
    const now = this.#clock.now();
    if (known?.result !== undefined && now < known.retryAt) return known.result;
    const loading = known?.result === undefined ? load() : Promise.race([known.result, load()]);
    const retryDelayMs = known === undefined ? FIRST_RETRY_DELAY_MS : 2 * known.retryDelayMs;
    const entry: SharedRead<T> = { result: loading, retryDelayMs, retryAt: now + retryDelayMs };
    this.#entries.set(key, entry);
    const forget = (): void => {
      if (this.#entries.get(key) === entry) this.#entries.delete(key);
      entry.result = undefined;
    };
    loading.then((result) => {
      const isCurrent = this.#entries.get(key) === entry;
      if (!isCurrent || this.#countRows(result) <= MAX_SMALL_LOOKUP_ROWS) return forget();
      entry.retryAt = Number.POSITIVE_INFINITY;
      const timer = this.#clock.after(SHORT_CACHE_TTL_MS, () => {
        this.#timers.delete(timer);
        forget();
      });
      this.#timers.add(timer);
    }, forget);
    return loading;
  }

  clear(): void {
    this.#entries.clear();
    for (const timer of this.#timers) timer[Symbol.dispose]();
    this.#timers.clear();
  }
}
