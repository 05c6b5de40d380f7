import { type Clock, type RandomSource, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { getBackoffMs } from "../../../lib/util/async/backoff.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { Listeners } from "../../../lib/util/listeners.ts";
import type { FetchedAnswer } from "../../../model/index.ts";

/**
 * The pause after a failure doubles from the fourth one, and has up to 100% jitter, as in Consul.
 */
const RETRY_DELAY_MS = 250;
const RETRIES_BEFORE_BACKOFF = 3;
const MAX_RETRY_DELAY_MS = 60_000;
/** Blocking queries that bring no change start at most this often. */
const MIN_QUERY_INTERVAL_MS = 1_000;

export interface CachedQueryOptions {
  readonly clock: Clock;
  readonly random: RandomSource;
  /** Whether blocking queries keep the answer current. */
  readonly isFollowed: boolean;
  /** Reads from the servers. It blocks unless `minIndex` is 0. */
  readonly read: (minIndex: number, signal: AbortSignal) => Promise<FetchedAnswer<unknown>>;
  readonly onAnswer: (answer: FetchedAnswer<unknown>) => void;
  readonly onRefusal: () => void;
}

/** Fetches the answer to one question with `?cached`, and keeps it current if that is possible. */
export class CachedQuery implements Disposable {
  /** Emits after each response, and after a refusal. */
  readonly updates = new Listeners<void>();
  answer: FetchedAnswer<unknown> | undefined;
  /** Set if the servers have refused the token since the last answer. */
  refusal: KvorumError | undefined;
  /** The time of the last read that did not block, which has checked the token. */
  fetchedAt = Number.NEGATIVE_INFINITY;
  readonly #options: CachedQueryOptions;
  /** Since when the answer may be outdated. */
  #outdatedAt: number | undefined;
  /** The highest index that a restore has since lowered. */
  #discardedIndex = 0;
  #fetch: Promise<void> | undefined;
  #run = new AbortController();
  #isClosed = false;

  constructor(options: CachedQueryOptions) {
    this.#options = options;
  }

  get ageMs(): number {
    return this.#outdatedAt === undefined ? 0 : this.#options.clock.now() - this.#outdatedAt;
  }

  get #index(): number {
    return this.answer?.meta?.index ?? 0;
  }

  /** Reports whether the answer differs from the one that a client got with `minIndex`. */
  hasChangedSince(minIndex: number): boolean {
    if (minIndex === 0 || this.#index > minIndex) return true;
    return this.#index < minIndex && minIndex <= this.#discardedIndex;
  }

  /** Reads the answer now, or joins such a read. */
  fetch(): Promise<void> {
    if (this.#fetch !== undefined) return this.#fetch;
    // The running blocking query could end with the permissions that the token had at its start.
    this.#run.abort();
    this.#run = new AbortController();
    const { signal } = this.#run;
    this.fetchedAt = this.#options.clock.now();
    this.#fetch = this.#read(0, signal).finally(() => {
      this.#fetch = undefined;
      if (this.#options.isFollowed && !this.#isClosed)
        runInBackground(this.#follow(signal), crashOnBug);
    });
    return this.#fetch;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#run.abort();
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#options;
    for (let failures = 0; this.answer !== undefined && !signal.aborted; ) {
      const startedAt = clock.now();
      // After a failure, a read that does not block shows at once that the servers are back.
      const minIndex = this.#outdatedAt === undefined ? this.#index : 0;
      let pauseMs = 0;
      try {
        await this.#read(minIndex, signal);
        failures = 0;
        if (this.#index === minIndex) pauseMs = startedAt + MIN_QUERY_INTERVAL_MS - clock.now();
      } catch (error) {
        crashOnBug(error);
        const doublings = ++failures - RETRIES_BEFORE_BACKOFF;
        pauseMs = getBackoffMs(doublings, RETRY_DELAY_MS, MAX_RETRY_DELAY_MS);
        pauseMs += random.int(pauseMs);
      }
      if (pauseMs > 0) await sleepUnlessAborted(clock, pauseMs, signal);
    }
  }

  async #read(minIndex: number, signal: AbortSignal): Promise<void> {
    const { clock, isFollowed, read, onAnswer, onRefusal } = this.#options;
    try {
      const answer = await read(minIndex, signal);
      if (signal.aborted) return;
      const previousIndex = this.#index;
      this.answer = answer;
      this.refusal = undefined;
      if (this.#index < previousIndex)
        this.#discardedIndex = Math.max(this.#discardedIndex, previousIndex);
      this.#outdatedAt = isFollowed ? undefined : clock.now();
      onAnswer(answer);
      this.updates.emit();
    } catch (error) {
      if (signal.aborted) throw error;
      this.#outdatedAt ??= clock.now();
      if (!(error instanceof KvorumError) || error.code !== "permission-denied") throw error;
      this.answer = undefined;
      this.refusal = error;
      onRefusal();
      this.updates.emit();
      throw error;
    }
  }
}
