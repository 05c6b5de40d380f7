import type { Clock } from "../../lib/platform/index.ts";
import { MAX_SMALL_LOOKUP_ROWS } from "../../model/index.ts";
import { SHORT_CACHE_TTL_MS } from "./limits.ts";

/** Just under a second, which is the shortest common retry interval of DNS clients. */
const FIRST_RETRY_DELAY_MS = 900;

interface ReadResult<T> {
  readonly value: T;
  /** Sequence number, assigned when the read starts. */
  readonly sequence: number;
  readonly isLarge: boolean;
}

interface SharedRead<T> {
  /** Cleared with the entry, which a discarded hash table can keep alive (see `IdTable`). */
  result: Promise<ReadResult<T>> | undefined;
  readonly retryDelayMs: number;
  /** Monotonic time from which a query repeats the read. Infinite once there is a result. */
  retryAt: number;
}

/**
 * Shares stale reads among DNS queries. Queries that arrive during a read share the next one,
 * because the agent may have returned newer data since it started. A large result is instead cached
 * for a short time, so that a large service is not read again for every query. A late read is
 * repeated with exponential backoff, because its server may have stopped responding.
 */
export class SharedLookups<T> {
  readonly #clock: Clock;
  readonly #countRows: (result: T) => number;
  readonly #entries = new Map<string, SharedRead<T>>();
  readonly #timers = new Set<Disposable>();
  #lastSequence = 0;

  constructor(clock: Clock, countRows: (result: T) => number) {
    this.#clock = clock;
    this.#countRows = countRows;
  }

  async get(key: string, load: () => Promise<T>): Promise<T> {
    const sequenceAtStart = this.#lastSequence;
    for (;;) {
      const { value, sequence, isLarge } = await this.#joinOrStart(key, load);
      if (isLarge || sequence > sequenceAtStart) return value;
    }
  }

  #joinOrStart(key: string, load: () => Promise<T>): Promise<ReadResult<T>> {
    const known = this.#entries.get(key);
    const now = this.#clock.now();
    if (known?.result !== undefined && now < known.retryAt) return known.result;
    const sequence = ++this.#lastSequence;
    const read = load().then((value) => {
      return { value, sequence, isLarge: this.#countRows(value) > MAX_SMALL_LOOKUP_ROWS };
    });
    const loading = known?.result === undefined ? read : Promise.race([known.result, read]);
    const retryDelayMs = known === undefined ? FIRST_RETRY_DELAY_MS : 2 * known.retryDelayMs;
    const entry: SharedRead<T> = { result: loading, retryDelayMs, retryAt: now + retryDelayMs };
    this.#entries.set(key, entry);
    const forget = (): void => {
      if (this.#entries.get(key) === entry) this.#entries.delete(key);
      entry.result = undefined;
    };
    loading.then(({ isLarge }) => {
      const isCurrent = this.#entries.get(key) === entry;
      if (!isCurrent || !isLarge) return forget();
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
