import type { Clock } from "../interfaces.ts";

/** An interruptible sleep for a control loop. */
export class InterruptibleSleeper {
  readonly #clock: Clock;
  #called = false;
  #resume: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Interrupts the current `sleep` call. If no call is in progress, the next call returns
   * immediately.
   */
  readonly call = (): void => {
    this.#called = true;
    this.#resume?.();
  };

  /**
   * Sleeps until woken, until `ms` have passed or until `signal` aborts. Returns immediately if a
   * wake-up is pending.
   */
  async sleep(ms: number, signal?: AbortSignal): Promise<void> {
    if (!this.#called && signal?.aborted !== true) {
      signal?.addEventListener("abort", this.call);
      await new Promise<void>((resolve) => {
        const timer =
          ms === Number.POSITIVE_INFINITY ? undefined : this.#clock.after(Math.max(0, ms), resolve);
        this.#resume = () => {
          timer?.[Symbol.dispose]();
          resolve();
        };
      });
      signal?.removeEventListener("abort", this.call);
      this.#resume = undefined;
    }
    this.#called = false;
  }
}
