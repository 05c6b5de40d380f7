import { KvorumError } from "./errors.ts";

/** Runs tasks one after the other, in the order they came. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  readonly #most: number;

  /** `most`: tasks that may wait, the running one included. */
  constructor(most: number) {
    this.#most = most;
  }

  /** Rejects as the task does, and with `too-many-requests` when too many wait already. */
  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.#waiting >= this.#most) throw new KvorumError("too-many-requests", "Too many requests are waiting");
    this.#waiting++;
    const turn = this.#last.then(task);
    this.#last = turn.catch(() => undefined); // whoever asked hears of it; the next one goes on
    try {
      return await turn;
    } finally {
      this.#waiting--;
    }
  }
}
