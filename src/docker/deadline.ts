import { KvorumError } from "../base/errors.ts";
import type { Clock } from "../platform/index.ts";

/** A signal that is given after so long, or when the outer one is. Disposing ends the wait. */
export class Deadline implements Disposable {
  onDispose: (() => void) | undefined;
  readonly #controller = new AbortController();
  readonly #timer: Disposable;
  readonly #outer: AbortSignal | undefined;
  readonly #ms: number;
  #late = false;
  #cancelledWith: KvorumError | undefined;

  constructor(clock: Clock, ms: number, outer: AbortSignal | undefined) {
    this.#ms = ms;
    this.#outer = outer;
    this.#timer = clock.after(ms, () => {
      this.#late = true;
      this.#controller.abort();
    });
    if (outer?.aborted === true) this.#controller.abort();
    else outer?.addEventListener("abort", this.#give, { once: true });
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Aborts the signal now, and makes `explain` return `error`. */
  cancel(error: KvorumError): void {
    this.#cancelledWith = error;
    this.#controller.abort();
  }

  /** The error as the caller should see it: `timeout` when this deadline was the cause. */
  explain(error: unknown, what: string): unknown {
    if (!this.#late) return this.#cancelledWith ?? error;
    return new KvorumError("timeout", `The engine did not answer within ${this.#ms / 1000} s: ${what}`, { cause: error });
  }

  [Symbol.dispose](): void {
    this.onDispose?.();
    this.#timer[Symbol.dispose]();
    this.#outer?.removeEventListener("abort", this.#give);
  }

  readonly #give = (): void => this.#controller.abort();
}
