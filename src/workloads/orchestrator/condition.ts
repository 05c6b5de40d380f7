import type { Clock } from "../../lib/platform/index.ts";

/** A condition variable on which RPC calls wait for a state change. */
export class Condition {
  readonly #clock: Clock;
  readonly #waiters = new Set<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  /** Resolves once `isMet` returns true after a notification, or after the timeout. */
  async wait(isMet: () => boolean, timeoutMs: number): Promise<void> {
    if (!isMet()) await this.next(timeoutMs, isMet);
  }

  /** Resolves at the next notification at which `isMet` returns true, or after the timeout. */
  next(timeoutMs: number, isMet: () => boolean = () => true): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        timer[Symbol.dispose]();
        this.#waiters.delete(check);
        resolve();
      };
      const check = (): void => (isMet() ? finish() : undefined);
      const timer = this.#clock.after(timeoutMs, finish);
      this.#waiters.add(check);
    });
  }

  notify(): void {
    for (const check of [...this.#waiters]) check();
  }
}
