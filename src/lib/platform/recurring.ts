import { passBugs } from "../util/assert.ts";
import type { Clock } from "./ports.ts";

export interface RecurringOptions {
  readonly clock: Pick<Clock, "after">;
  readonly run: () => Promise<void> | void;
  /** Milliseconds from the end of a run to the beginning of the next. */
  readonly pauseMs: () => number;
  /** Hears of a run that failed. The next one comes all the same. */
  readonly failed: (error: unknown) => void;
}

/** Does something again and again, one run at a time, from the first call of `next` until it is disposed. A fault in Kvorum itself stops the process. */
export class Recurring implements Disposable {
  readonly #with: RecurringOptions;
  #timer: Disposable | undefined;
  #running = false;
  #stopped = false;
  /** When the run that is under way is to be followed by another one. */
  #nextMs: number | undefined;

  constructor(options: RecurringOptions) {
    this.#with = options;
  }

  /** The next run begins in so many milliseconds, whenever it was due; where one is under way, so long after its end. */
  next(ms: number): void {
    if (this.#stopped) return;
    if (this.#running) {
      this.#nextMs = ms;
      return;
    }
    this.#timer?.[Symbol.dispose]();
    this.#timer = this.#with.clock.after(ms, () => void this.#run());
  }

  [Symbol.dispose](): void {
    this.#stopped = true;
    this.#timer?.[Symbol.dispose]();
  }

  /** Nobody waits for it: what `failed` or `pauseMs` throws stops the process. */
  async #run(): Promise<void> {
    this.#running = true;
    this.#nextMs = undefined;
    try {
      await this.#with.run();
    } catch (error) {
      passBugs(error);
      if (!this.#stopped) this.#with.failed(error);
    }
    this.#running = false;
    this.next(this.#nextMs ?? this.#with.pauseMs());
  }
}
