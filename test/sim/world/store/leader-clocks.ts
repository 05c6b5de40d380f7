/** Below this difference between clock rates, no key may expire early (guarantees.md#expiry). */
const TOLERATED_DRIFT = 0.005;

interface Tenure {
  /** Terms are ordered only within one epoch of the log. */
  readonly epoch?: string | undefined;
  readonly term: number;
  readonly rate: number;
  readonly fromMs: number;
}

/** Records the clock rate of each leader, in order to bound how early a key can expire. */
export class LeaderClocks {
  readonly #tenures: Tenure[] = [];

  record(tenure: Tenure): void {
    const last = this.#tenures.at(-1);
    if (last === undefined || tenure.epoch !== last.epoch || tenure.term > last.term)
      this.#tenures.push(tenure);
  }

  /**
   * Returns the allowance of a key that was written at `writtenMs`. A follower extrapolates its
   * leader's expiry clock, so a faster one can gain on it throughout that leader's tenure.
   */
  getAllowanceMs(writtenMs: number): number {
    let allowanceMs = 0;
    for (const [at, { rate, fromMs }] of this.#tenures.entries()) {
      const successors = this.#tenures.slice(at + 1);
      const toMs = successors[0]?.fromMs;
      if (toMs === undefined || toMs < writtenMs) continue;
      const drift = Math.max(...successors.map((successor) => successor.rate)) / rate - 1;
      if (drift >= TOLERATED_DRIFT) allowanceMs += drift * (toMs - fromMs);
    }
    return allowanceMs;
  }
}
