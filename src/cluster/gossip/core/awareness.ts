/**
 * Lifeguard's local health score (§III). 0 is healthy; higher scores make this node wait longer
 * before suspecting others.
 */
export class LocalHealthAwareness {
  readonly #max: number;
  #score = 0;

  constructor(max: number) {
    this.#max = max;
  }

  get score(): number {
    return this.#score;
  }

  /** Adjusts the score, clamped to [0, max - 1]. */
  change(delta: number): void {
    this.#score = Math.min(Math.max(this.#score + delta, 0), this.#max - 1);
  }

  /** Scales an interval by the health score. */
  scaled(ms: number): number {
    return ms * (this.#score + 1);
  }
}
