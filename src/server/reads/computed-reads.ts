// Limits the reads that compute their whole result in time slices before they respond.
import { KvorumError } from "../../lib/util/errors.ts";
import { type CancelCallbackRegistrar, createCancelledError } from "../cancel.ts";
import {
  MAX_COMPUTED_READS_PER_KIND,
  MAX_WAITING_COMPUTED_READS,
  READ_STREAM_QUEUE_MS,
} from "../limits.ts";

interface WaitingRead {
  readonly since: number;
  readonly start: () => void;
  readonly reject: (error: KvorumError) => void;
}

interface ReadQueue {
  running: number;
  readonly waiting: Set<WaitingRead>;
}

/**
 * Runs a few reads of each kind at once. All long work takes turns in one time slice, so clients
 * that time out and retry would otherwise take an ever larger share of it.
 */
export class ComputedReadLimiter {
  readonly #clock: { now(): number };
  readonly #queues = new Map<string, ReadQueue>();

  constructor(clock: { now(): number }) {
    this.#clock = clock;
  }

  /**
   * Runs `compute` in its turn, unless the caller cancels before then. Rejects with code
   * `too-many-requests` if the queue is full or the turn comes too late. `compute` must not wait
   * for the network, and `kind` must come from a fixed set.
   */
  async run<T>(
    kind: string,
    onCancel: CancelCallbackRegistrar,
    compute: () => T | Promise<T>,
  ): Promise<T> {
    const queue = this.#queues.get(kind) ?? { running: 0, waiting: new Set() };
    this.#queues.set(kind, queue);
    if (queue.running < MAX_COMPUTED_READS_PER_KIND) queue.running += 1;
    else await this.#waitForSlot(queue, onCancel);
    try {
      return await compute();
    } finally {
      this.#releaseSlot(queue);
    }
  }

  #waitForSlot({ waiting }: ReadQueue, onCancel: CancelCallbackRegistrar): Promise<void> {
    if (waiting.size >= MAX_WAITING_COMPUTED_READS) throw createBusyError();
    return new Promise((start, reject) => {
      const read = { since: this.#clock.now(), start, reject };
      waiting.add(read);
      onCancel?.(() => {
        if (waiting.delete(read)) reject(createCancelledError());
      });
    });
  }

  /** Passes the slot to the oldest read that has not waited too long, and rejects older ones. */
  #releaseSlot(queue: ReadQueue): void {
    for (const read of queue.waiting) {
      queue.waiting.delete(read);
      if (this.#clock.now() - read.since < READ_STREAM_QUEUE_MS) {
        read.start();
        return;
      }
      read.reject(createBusyError());
    }
    queue.running -= 1;
  }
}

function createBusyError(): KvorumError {
  return new KvorumError("too-many-requests", "Too many similar reads are waiting. Retry later");
}
