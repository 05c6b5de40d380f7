import pMap from "p-map";

interface ConcurrencyLimiterOptions {
  /** Maximum number of concurrent jobs. */
  readonly count: number;
  /**
   * A job that runs longer than this is assumed to be blocked rather than busy, and releases its
   * slot.
   */
  readonly maxWaitMs: number;
  readonly clock: { after(ms: number, run: () => void): Disposable };
}

/** Runs the jobs of one client of the limiter. */
export type LimitedJobRunner = <T>(work: () => Promise<T>) => Promise<T>;

/**
 * A concurrency limiter that queues excess jobs. A job that runs longer than `maxWaitMs` loses its
 * slot, so that a hung job cannot block the queue. After that happens, the next job from the same
 * client runs without waiting for a slot.
 */
export class ConcurrencyLimiter {
  readonly #options: ConcurrencyLimiterOptions;
  #free: number;
  readonly #waiting: (() => void)[] = [];

  constructor(options: ConcurrencyLimiterOptions) {
    this.#options = options;
    this.#free = options.count;
  }

  /**
   * Creates a job runner for one client of the limiter. If a job fails, its slot is released and
   * the error propagates to the caller.
   */
  owner(): LimitedJobRunner {
    let slow = false;
    return async (work) => {
      const slot = slow ? undefined : await this.#acquire();
      const timer = this.#options.clock.after(this.#options.maxWaitMs, () => {
        slow = true;
        slot?.[Symbol.dispose]();
      });
      slow = false;
      try {
        return await work();
      } finally {
        timer[Symbol.dispose]();
        slot?.[Symbol.dispose]();
      }
    };
  }

  async #acquire(): Promise<Disposable> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    let held = true;
    return {
      [Symbol.dispose]: () => {
        if (held) this.#release();
        held = false;
      },
    };
  }

  #release(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#free++;
    else next();
  }
}

/**
 * Runs `work` for each item with bounded concurrency, starting them in order. Returns the results
 * in input order, or rejects with the first error and starts no further item.
 */
export function mapConcurrently<T, R>(
  items: readonly T[],
  concurrency: number,
  work: (item: T) => Promise<R>,
): Promise<readonly R[]> {
  return pMap(items, (item) => work(item), { concurrency });
}
