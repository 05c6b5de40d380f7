import type { Clock } from "../../lib/platform/index.ts";
import { MAX_SMALL_LOOKUP_ROWS, SHORT_CACHE_TTL_MS } from "./limits.ts";

/**
 * Shares stale reads among DNS queries. Identical reads that overlap become one, and a large result
 * is reused for a short time, so that a large service is not read again for every query.
 */
export class SharedLookups<T> {
  readonly #clock: Clock;
  readonly #countRows: (result: T) => number;
  readonly #entries = new Map<string, Promise<T>>();
  readonly #timers = new Set<Disposable>();

  constructor(clock: Clock, countRows: (result: T) => number) {
    this.#clock = clock;
    this.#countRows = countRows;
  }

  get(key: string, load: () => Promise<T>): Promise<T> {
    const known = this.#entries.get(key);
    if (known !== undefined) return known;
    const loading = load();
    this.#entries.set(key, loading);
    const forget = (): void => {
      if (this.#entries.get(key) === loading) this.#entries.delete(key);
    };
    loading.then((result) => {
      const isCurrent = this.#entries.get(key) === loading;
      if (!isCurrent || this.#countRows(result) <= MAX_SMALL_LOOKUP_ROWS) return forget();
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
