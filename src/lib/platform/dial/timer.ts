/** Node fires a timer immediately if its delay exceeds this, which is about 25 days. */
const MAX_DELAY_MS = 2 ** 31 - 1;

/** A one-shot timer for a delay of any length. Disposing cancels it. Use it for all timeouts. */
export class Timer implements Disposable {
  readonly #run: () => void;
  #handle: NodeJS.Timeout;

  constructor(delayMs: number, run: () => void) {
    this.#run = run;
    this.#handle = this.#schedule(delayMs);
  }

  /** Lets the process exit while the timer is pending. */
  unref(): this {
    this.#handle.unref();
    return this;
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#handle);
  }

  #schedule(delayMs: number): NodeJS.Timeout {
    if (delayMs <= MAX_DELAY_MS) return setTimeout(this.#run, Math.max(0, delayMs));
    return setTimeout(() => {
      const hasRef = this.#handle.hasRef();
      this.#handle = this.#schedule(delayMs - MAX_DELAY_MS);
      if (!hasRef) this.unref();
    }, MAX_DELAY_MS);
  }
}

/**
 * Like `AbortSignal.timeout`, for a delay of any length. Node's own signal never fires if it is
 * passed to `AbortSignal.any` and a garbage collection happens first.
 */
export function createTimeoutSignal(delayMs: number): AbortSignal {
  const controller = new AbortController();
  new Timer(delayMs, () =>
    controller.abort(new DOMException("The operation timed out", "TimeoutError")),
  ).unref();
  return controller.signal;
}
