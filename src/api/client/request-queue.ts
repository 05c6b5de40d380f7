/** Requests of one kind that may wait for a connection. Each takes a few kilobytes. */
const MAX_QUEUED_REQUESTS = 100_000;

/** A request left the queue without being sent. */
export class NotSentError extends Error {
  override readonly name = "NotSentError";
}

/** Limits the number of concurrent requests, and starts the others in order of arrival. */
export class RequestQueue {
  readonly #waiting = new Set<() => void>();
  #free: number;
  #isClosed = false;

  constructor(concurrency: number) {
    this.#free = concurrency;
  }

  get hasFreeSlot(): boolean {
    return this.#free > 0;
  }

  /**
   * Runs `send` in its turn. Rejects with `NotSentError` if `signal` aborts before then, or
   * if the queue is full or closed.
   */
  async run<T>(send: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    if (this.hasFreeSlot) this.#free -= 1;
    else await this.#waitForSlot(signal);
    try {
      if (this.#isClosed) throw new NotSentError("the client was disposed of");
      return await send();
    } finally {
      this.#release();
    }
  }

  /** Holds a slot until the result is disposed of, or returns `undefined` if none is free. */
  reserve(): Disposable | undefined {
    if (!this.hasFreeSlot) return undefined;
    this.#free -= 1;
    return { [Symbol.dispose]: () => this.#release() };
  }

  /** Makes each remaining request reject in its turn. */
  close(): void {
    this.#isClosed = true;
  }

  #release(): void {
    const [startNext] = this.#waiting;
    if (startNext === undefined) this.#free += 1;
    else startNext();
  }

  #waitForSlot(signal: AbortSignal | undefined): Promise<void> {
    if (this.#waiting.size >= MAX_QUEUED_REQUESTS)
      throw new NotSentError(
        `the client has ${MAX_QUEUED_REQUESTS} queued requests. Await some before sending more`,
      );
    return new Promise((resolve, reject) => {
      const start = (): void => {
        this.#waiting.delete(start);
        signal?.removeEventListener("abort", cancel);
        resolve();
      };
      const cancel = (): void => {
        this.#waiting.delete(start);
        reject(new NotSentError("context canceled", { cause: signal?.reason }));
      };
      this.#waiting.add(start);
      if (signal?.aborted === true) cancel();
      else signal?.addEventListener("abort", cancel, { once: true });
    });
  }
}
