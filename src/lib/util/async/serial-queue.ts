import { KvorumError } from "../errors.ts";

/** Runs tasks one at a time in FIFO order. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  readonly #capacity: number;

  /** `capacity` is the maximum number of queued tasks, including the running one. */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get isBusy(): boolean {
    return this.#waiting > 0;
  }

  /**
   * Queues a task and returns its result. Rejects with code `too-many-requests` if the queue is
   * full.
   */
  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.#waiting >= this.#capacity)
      throw new KvorumError("too-many-requests", "Too many requests are waiting");
    this.#waiting++;
    const result = this.#last.then(task);
    // The caller receives the error, and the next task still runs.
    this.#last = result.catch(() => undefined);
    try {
      return await result;
    } finally {
      this.#waiting--;
    }
  }
}
