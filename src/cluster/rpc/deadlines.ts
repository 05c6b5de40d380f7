import type { Clock } from "../../lib/platform/index.ts";
import { Heap, type HeapItem } from "../../lib/util/collections/heap.ts";
import { MAX_DEADLINES_PER_TICK } from "./limits.ts";

/** A scheduled callback, created by `Deadlines.add`. */
export interface Deadline extends HeapItem {
  /** Monotonic milliseconds. */
  readonly at: number;
  readonly run: () => void;
}

/**
 * Schedules many deadlines on a single timer using a heap, so that thousands of blocking queries do
 * not need a timer each. No deadline fires early.
 */
export class DeadlineScheduler implements Disposable {
  readonly #clock: Clock;
  readonly #heap = new Heap<Deadline>((a, b) => a.at < b.at);
  #timer: Disposable | undefined;
  #timerAt = Number.POSITIVE_INFINITY;
  #closed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#heap.size;
  }

  add(afterMs: number, run: () => void): Deadline {
    return this.#addAt(this.#clock.now() + Math.max(0, afterMs), run);
  }

  /** Schedules a callback for the next multiple of `periodMs`, so that many share one wakeup. */
  addAtNextPeriod(periodMs: number, run: () => void): Deadline {
    return this.#addAt((Math.floor(this.#clock.now() / periodMs) + 1) * periodMs, run);
  }

  /** Cancels a deadline. Does nothing if it has already fired. */
  cancel(deadline: Deadline): void {
    this.#heap.remove(deadline);
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#timer?.[Symbol.dispose]();
    while (this.#heap.pop() !== undefined);
  }

  #addAt(at: number, run: () => void): Deadline {
    const deadline: Deadline = { at, run, heapAt: -1 };
    this.#heap.add(deadline);
    if (at < this.#timerAt) this.#arm();
    return deadline;
  }

  #arm(): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    this.#timerAt = Number.POSITIVE_INFINITY;
    const next = this.#heap.peek();
    if (next === undefined || this.#closed) return;
    this.#timerAt = next.at;
    // System timers may fire slightly early, so round up to a whole millisecond.
    this.#timer = this.#clock.after(Math.ceil(Math.max(0, next.at - this.#clock.now())), () =>
      this.#fire(),
    );
  }

  #fire(): void {
    this.#timer = undefined;
    // The deadlines that the callbacks add arm no timer until all have run.
    this.#timerAt = Number.NEGATIVE_INFINITY;
    const now = this.#clock.now();
    try {
      for (let count = 0; count < MAX_DEADLINES_PER_TICK; count++) {
        const next = this.#heap.peek();
        if (next === undefined || next.at > now) break;
        this.#heap.remove(next);
        next.run();
      }
    } finally {
      this.#arm();
    }
  }
}
