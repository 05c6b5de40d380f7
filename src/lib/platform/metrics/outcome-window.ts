import type { Clock } from "../interfaces.ts";

export const OUTCOME_INTERVAL_MS = 5_000;
const RETENTION_MS = 5 * 60_000;
/** An interval is bad if this share of its attempts has failed. */
const BAD_SHARE = 0.1;
/** Four bad intervals of six take at least 15 s, which outlasts a restart or a failover. */
const JUDGED_INTERVALS = 6;
const BAD_INTERVALS = 4;
const RECOVERY_INTERVALS = 2;
/** A failure expires if no attempt has followed it for this long. */
const EVIDENCE_LIFETIME_MS = 60_000;
/** The time that a verdict covers if every interval has an attempt. */
export const VERDICT_SPAN_MS: number = JUDGED_INTERVALS * OUTCOME_INTERVAL_MS;

interface OutcomeCounts {
  readonly total: number;
  readonly failed: number;
}

interface Interval {
  readonly startedAt: number;
  total: number;
  failed: number;
}

/**
 * Decides whether an operation keeps failing. Only intervals with attempts count, so a pause of
 * this process or a single burst of failures does not decide the verdict.
 */
export class OutcomeWindow<Cause> {
  readonly #clock: Clock;
  #intervals: Interval[] = [];
  #cause: Cause | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The cause of the latest failure. */
  get cause(): Cause | undefined {
    return this.#cause;
  }

  /** Records a failure, or a success if `cause` is `undefined`. */
  record(cause: Cause | undefined): void {
    const now = this.#clock.now();
    let interval = this.#intervals.at(-1);
    if (interval === undefined || now - interval.startedAt >= OUTCOME_INTERVAL_MS) {
      interval = { startedAt: now - (now % OUTCOME_INTERVAL_MS), total: 0, failed: 0 };
      this.#intervals = [...this.#listSince(RETENTION_MS), interval];
    }
    interval.total += 1;
    if (cause === undefined) return;
    interval.failed += 1;
    this.#cause = cause;
  }

  count(): OutcomeCounts {
    return sum(this.#listSince(RETENTION_MS));
  }

  /** Counts the attempts in the intervals that decide the verdict. */
  countJudged(): OutcomeCounts {
    return sum(this.#intervals.slice(-JUDGED_INTERVALS));
  }

  /** Reports whether the current or the previous interval has an attempt. */
  get isActive(): boolean {
    return this.#listSince(2 * OUTCOME_INTERVAL_MS).length > 0;
  }

  /** Returns `degraded` if attempts keep failing, and `failing` if at least half of them do. */
  judge(): "ok" | "degraded" | "failing" {
    const isCurrent = this.#listSince(EVIDENCE_LIFETIME_MS).slice(-RECOVERY_INTERVALS).some(isBad);
    const bad = this.#intervals.slice(-JUDGED_INTERVALS).filter(isBad);
    if (!isCurrent || bad.length < BAD_INTERVALS) return "ok";
    // The first bad interval may include the time before the fault.
    const { total, failed } = sum(bad.slice(1));
    return 2 * failed >= total ? "failing" : "degraded";
  }

  #listSince(ageMs: number): readonly Interval[] {
    const cutoff = this.#clock.now() - ageMs;
    return this.#intervals.filter(({ startedAt }) => startedAt > cutoff);
  }
}

function isBad({ total, failed }: Interval): boolean {
  return failed / total >= BAD_SHARE;
}

function sum(intervals: readonly Interval[]): OutcomeCounts {
  return {
    total: intervals.reduce((count, { total }) => count + total, 0),
    failed: intervals.reduce((count, { failed }) => count + failed, 0),
  };
}
