import { Timer } from "./dial/index.ts";

/** A signal that is given after so long, or earlier when another one is. Disposing ends the wait. */
export class Deadline implements Disposable {
  readonly #controller = new AbortController();
  readonly #timer: Timer;
  readonly #outer: AbortSignal | undefined;

  constructor(ms: number, outer: AbortSignal | undefined) {
    this.#timer = new Timer(ms, this.#give);
    this.#outer = outer;
    if (outer?.aborted === true) this.#give();
    else outer?.addEventListener("abort", this.#give, { once: true });
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#outer?.removeEventListener("abort", this.#give);
  }

  readonly #give = (): void => this.#controller.abort();
}
