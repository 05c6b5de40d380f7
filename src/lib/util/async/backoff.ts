/** Returns `minMs`, doubled once for each of `doublings`, but at most `maxMs`. */
export function getBackoffMs(doublings: number, minMs: number, maxMs: number): number {
  return Math.min(minMs * 2 ** Math.max(0, doublings), maxMs);
}

/** The delays between the attempts of one retry loop, which double from `minMs` to `maxMs`. */
export class Backoff {
  readonly #minMs: number;
  readonly #maxMs: number;
  #failures = 0;

  constructor(minMs: number, maxMs: number) {
    this.#minMs = minMs;
    this.#maxMs = maxMs;
  }

  /** Records a failure and returns the delay before the next attempt. */
  nextMs(): number {
    return getBackoffMs(this.#failures++, this.#minMs, this.#maxMs);
  }

  reset(): void {
    this.#failures = 0;
  }
}
