import type { Clock } from "../interfaces.ts";

/** Aborts its signal after a timeout, or when the parent signal aborts. Dispose it after use. */
export class Deadline implements Disposable {
  readonly #controller = new AbortController();
  readonly #timer: Disposable;
  readonly #parent: AbortSignal | undefined;
  #hasExpired = false;

  constructor(clock: Clock, timeoutMs: number, parent: AbortSignal | undefined) {
    this.#parent = parent;
    this.#timer = clock.after(timeoutMs, () => {
      this.#hasExpired = true;
      this.abort();
    });
    if (parent?.aborted === true) this.abort();
    else parent?.addEventListener("abort", this.abort, { once: true });
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Whether the timeout has elapsed. */
  get hasExpired(): boolean {
    return this.#hasExpired;
  }

  /** Aborts the signal before the timeout. */
  readonly abort = (): void => this.#controller.abort();

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#parent?.removeEventListener("abort", this.abort);
  }
}
