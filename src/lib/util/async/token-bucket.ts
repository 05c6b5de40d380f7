/** A monotonic clock in milliseconds. */
interface Clock {
  now(): number;
}

/** A rate limit: the average tokens per second (`Infinity` for unlimited) and the burst size. */
export interface RateLimit {
  readonly perSecond: number;
  readonly burst: number;
}

/** A token bucket rate limiter. */
export class TokenBucket {
  readonly #clock: Clock;
  #rate: RateLimit;
  #tokens: number;
  #filledAt: number;

  constructor(rate: RateLimit, clock: Clock) {
    this.#clock = clock;
    this.#rate = rate;
    this.#tokens = rate.burst;
    this.#filledAt = clock.now();
  }

  /** Changes the rate. Accumulated tokens are kept, up to the new burst size. */
  setRate(rate: RateLimit): void {
    this.#refill();
    this.#rate = rate;
    this.#tokens = Math.min(this.#tokens, rate.burst);
  }

  /** Takes one token. Returns false if none is available. */
  take(): boolean {
    if (this.#rate.perSecond === Number.POSITIVE_INFINITY) return true;
    this.#refill();
    if (this.#tokens < 1) return false;
    this.#tokens -= 1;
    return true;
  }

  /**
   * Deducts tokens without checking that they are available, so the balance can become negative.
   */
  spend(tokens: number): void {
    this.#refill();
    this.#tokens -= tokens;
  }

  /** Milliseconds until a token is available, or 0 if one is available now. */
  get waitMs(): number {
    this.#refill();
    return this.#tokens >= 1 ? 0 : Math.ceil(((1 - this.#tokens) / this.#rate.perSecond) * 1000);
  }

  /** Whether the bucket has refilled completely. */
  get isFull(): boolean {
    this.#refill();
    return this.#tokens >= this.#rate.burst;
  }

  #refill(): void {
    const now = this.#clock.now();
    const { perSecond, burst } = this.#rate;
    if (perSecond !== Number.POSITIVE_INFINITY)
      this.#tokens = Math.min(burst, this.#tokens + ((now - this.#filledAt) / 1000) * perSecond);
    this.#filledAt = now;
  }
}
