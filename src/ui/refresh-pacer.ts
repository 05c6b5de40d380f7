/** A query then occupies the agent and the servers for at most a quarter of the time. */
const PAUSE_PER_COST = 3;
const MAX_PAUSE_MS = 10_000;

/** Lengthens the pause between the refreshes of a query whose responses take long to compute. */
export class RefreshPacer {
  #costMs = 0;

  /**
   * Records how long a refresh took, and returns the minimum pause after it. The duration of a
   * blocking query includes its wait, so it can only lower the estimate.
   */
  recordRefresh(elapsedMs: number, wasBlocking: boolean): number {
    // One slow response may have had another cause, such as an election.
    const confirmedMs = Math.min(this.#costMs, elapsedMs);
    this.#costMs = wasBlocking ? confirmedMs : elapsedMs;
    return Math.min(PAUSE_PER_COST * confirmedMs, MAX_PAUSE_MS);
  }
}
