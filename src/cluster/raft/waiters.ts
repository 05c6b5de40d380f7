import type { Clock } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { LogIndex } from "../../lib/util/ids.ts";

interface Waiter {
  readonly index: LogIndex;
  readonly resolve: (index: LogIndex) => void;
  readonly reject: (error: KvorumError) => void;
  timer: Disposable | undefined;
}

/** Tracks callers waiting for a log index to be reached. */
export class IndexWaiters {
  readonly #clock: Clock;
  readonly #waiting = new Set<Waiter>();
  #closeError: KvorumError | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Waits for `index`. Rejects with code `timeout` after `timeoutMs`, if set. */
  add(index: LogIndex, timeoutMs: number | undefined): Promise<LogIndex> {
    if (this.#closeError !== undefined) return Promise.reject(this.#closeError);
    return new Promise((resolve, reject) => {
      const waiter: Waiter = { index, resolve, reject, timer: undefined };
      this.#waiting.add(waiter);
      if (timeoutMs === undefined) return;
      waiter.timer = this.#clock.after(timeoutMs, () => {
        this.#waiting.delete(waiter);
        reject(new KvorumError("timeout", `Index ${index} was not applied within ${timeoutMs} ms`));
      });
    });
  }

  applied(upTo: LogIndex): void {
    if (this.#waiting.size === 0) return;
    for (const waiter of this.#waiting)
      if (waiter.index <= upTo) this.#end(waiter, () => waiter.resolve(waiter.index));
  }

  /** Rejects all current and future waits. */
  close(error: KvorumError): void {
    this.#closeError = error;
    for (const waiter of this.#waiting) this.#end(waiter, () => waiter.reject(error));
  }

  #end(waiter: Waiter, settle: () => void): void {
    this.#waiting.delete(waiter);
    waiter.timer?.[Symbol.dispose]();
    settle();
  }
}
