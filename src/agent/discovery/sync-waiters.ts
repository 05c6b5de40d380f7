import type { Clock } from "../../lib/platform/index.ts";

/** Longer than an election, so that a registration is visible even if the leader has just failed. */
const MAX_SILENCE_MS = 2_000;

/**
 * Lets callers wait for passes of the catalog sync while the servers answer. After a wait times
 * out, no caller waits until they answer again.
 */
export class SyncWaiters implements Disposable {
  readonly #clock: Pick<Clock, "now" | "after">;
  /** The waits for the running pass and for the next. All callers of a pass share its promise. */
  #passes: { readonly ended: Promise<void>; readonly end: () => void }[] = [];
  #timer: Disposable | undefined;
  #heardAt = 0;
  #areServersSilent = false;

  constructor(clock: Pick<Clock, "now" | "after">) {
    this.#clock = clock;
  }

  get areServersSilent(): boolean {
    return this.#areServersSilent;
  }

  /** Resolves when the running pass has ended, or with `includesNext`, the one after it. */
  wait(includesNext: boolean): Promise<void> {
    if (this.#timer === undefined) {
      this.#heardAt = this.#clock.now();
      this.#watchSilence();
    }
    const position = includesNext ? 1 : 0;
    for (;;) {
      const pass = this.#passes[position];
      if (pass !== undefined) return pass.ended;
      let end = (): void => {};
      const ended = new Promise<void>((resolve) => (end = resolve));
      this.#passes.push({ ended, end });
    }
  }

  /** Records that a server has responded. */
  recordAnswer(): void {
    this.#heardAt = this.#clock.now();
    this.#areServersSilent = false;
  }

  /** Records that no server could be asked. */
  recordSilence(): void {
    this.#areServersSilent = true;
  }

  /** Ends the waits for a pass, whatever its outcome, and all others unless a pass follows it. */
  endPass(hasSuccessor: boolean): void {
    this.#passes.shift()?.end();
    if (!hasSuccessor || this.#passes.length === 0) this[Symbol.dispose]();
  }

  /** Ends all waits. */
  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    for (const { end } of this.#passes.splice(0)) end();
  }

  #watchSilence(): void {
    const leftMs = this.#heardAt + MAX_SILENCE_MS - this.#clock.now();
    this.#areServersSilent = leftMs <= 0;
    if (this.#areServersSilent) this[Symbol.dispose]();
    else this.#timer = this.#clock.after(Math.ceil(leftMs), () => this.#watchSilence());
  }
}
