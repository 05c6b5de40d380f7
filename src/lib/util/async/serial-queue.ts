import pLimit from "p-limit";
import { KvorumError } from "../errors.ts";

/** Runs tasks one at a time in FIFO order. */
export class SerialQueue {
  readonly #limit = pLimit(1);
  readonly #capacity: number;

  /** `capacity` is the maximum number of queued tasks, including the running one. */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get isBusy(): boolean {
    return this.#length > 0;
  }

  get #length(): number {
    return this.#limit.activeCount + this.#limit.pendingCount;
  }

  /**
   * Queues a task and returns its result. Rejects with code `too-many-requests` if the queue is
   * full.
   */
  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.#length >= this.#capacity)
      throw new KvorumError("too-many-requests", "Too many requests are waiting");
    return this.#limit(task);
  }
}
