import type { Clock } from "../../lib/platform/index.ts";
import { IdTable } from "../../lib/util/collections/id-table.ts";
import type { Answer, Answers, LastAnswer, Question } from "../../model/index.ts";
import { LAST_ANSWER_DELAY_MS, MAX_LAST_ANSWER_AGE_MS } from "./limits.ts";
import type { DnsSettings } from "./settings.ts";

/**
 * How long a lookup may take before its last answer is served during an outage, which lasts from a
 * failed lookup to the next successful one.
 */
const OUTAGE_ANSWER_DELAY_MS = 100;
/** Minimum interval between two searches for late lookups. */
const LATE_LOOKUP_SWEEP_MS = 50;
/** An outage also ends after this long without a failure. */
const OUTAGE_MEMORY_MS = 30_000;
/** Minimum interval between the retries of a lookup in an outage. */
const OUTAGE_RETRY_INTERVAL_MS = 1_000;

export type LookupOutcome<T> =
  | { readonly kind: "answered"; readonly answer: Answer<T> }
  | { readonly kind: "last"; readonly answer: LastAnswer<T> }
  | { readonly kind: "failed" };

interface RemoteLookup<T> {
  readonly question: Question<T>;
  readonly datacenter: string;
  readonly settings: DnsSettings;
  /** Asks the servers. Resolves with `undefined` if that fails. */
  readonly ask: () => Promise<Answer<T> | undefined>;
}

/** A pending lookup that has a last answer. */
interface Waiter {
  readonly id: number;
  readonly lateAt: number;
  readonly fallBack: () => void;
}

/** Decides when a lookup gets its last answer, because the servers give none (RFC 8767). */
export class OutageFallback implements Disposable {
  readonly #clock: Clock;
  readonly #answers: Pick<Answers, "findLast" | "isOutage">;
  /** When each datacenter last failed a lookup, unless it has answered one since. */
  readonly #failedAt = new Map<string, number>();
  /** Bounded by `MAX_PENDING_QUERIES`. */
  readonly #waiters = new IdTable<Waiter>();
  #lastWaiterId = 0;
  #sweep: { readonly at: number; readonly timer: Disposable } | undefined;

  constructor(clock: Clock, answers: Pick<Answers, "findLast" | "isOutage">) {
    this.#clock = clock;
    this.#answers = answers;
  }

  /** Returns the servers' answer, or the last one if they fail or are late. */
  find<T>(lookup: RemoteLookup<T>): Promise<LookupOutcome<T>> {
    const { datacenter } = lookup;
    const now = this.#clock.now();
    const last = this.#findUsable(lookup);
    const failedAt = this.#failedAt.get(datacenter);
    const isOutage = failedAt !== undefined && now - failedAt < OUTAGE_MEMORY_MS;
    if (last !== undefined && isOutage && now - last.askedAt < OUTAGE_RETRY_INTERVAL_MS)
      return Promise.resolve({ kind: "last", answer: last });
    return new Promise((resolve, reject) => {
      const id = ++this.#lastWaiterId;
      const fallBack = (): void => {
        if (!this.#waiters.delete(id)) return;
        this.#failedAt.set(datacenter, this.#clock.now());
        const answer = this.#findUsable(lookup);
        if (answer !== undefined) resolve({ kind: "last", answer });
      };
      if (last !== undefined) {
        const isUnlikely = isOutage || this.#answers.isOutage();
        const lateAt = now + (isUnlikely ? OUTAGE_ANSWER_DELAY_MS : LAST_ANSWER_DELAY_MS);
        this.#waiters.set(id, { id, lateAt, fallBack });
        this.#scheduleSweep(lateAt);
      }
      lookup.ask().then((answer) => {
        if (answer === undefined) {
          fallBack();
          return resolve({ kind: "failed" });
        }
        this.#waiters.delete(id);
        this.#failedAt.delete(datacenter);
        resolve({ kind: "answered", answer });
      }, reject);
    });
  }

  [Symbol.dispose](): void {
    this.#sweep?.timer[Symbol.dispose]();
  }

  /** Finds late lookups with one timer, because a timer for each would slow down every query. */
  #scheduleSweep(at: number): void {
    if (this.#sweep !== undefined && this.#sweep.at <= at) return;
    const clock = this.#clock;
    this.#sweep?.timer[Symbol.dispose]();
    const timer = clock.after(Math.max(LATE_LOOKUP_SWEEP_MS, at - clock.now()), () => {
      this.#sweep = undefined;
      const now = clock.now();
      for (const waiter of this.#waiters.values()) {
        if (now >= waiter.lateAt) waiter.fallBack();
        else this.#scheduleSweep(waiter.lateAt);
      }
    });
    this.#sweep = { at, timer };
  }

  #findUsable<T>({ question, settings }: RemoteLookup<T>): LastAnswer<T> | undefined {
    const last = this.#answers.findLast(question);
    return last !== undefined && last.stalenessMs < getMaxAgeMs(settings) ? last : undefined;
  }
}

function getMaxAgeMs({ maxStaleMs, useCache, cacheMaxAgeMs }: DnsSettings): number {
  const maxAgeMs = Math.min(maxStaleMs, MAX_LAST_ANSWER_AGE_MS);
  return useCache && cacheMaxAgeMs > 0 ? Math.min(maxAgeMs, cacheMaxAgeMs) : maxAgeMs;
}
