import { KvorumError } from "../../lib/util/errors.ts";
import type { LogIndex } from "../../lib/util/ids.ts";

interface Barrier {
  readonly resolve: (index: LogIndex) => void;
  readonly reject: (error: KvorumError) => void;
}

export interface ReadIndexBatcherOptions {
  /**
   * Requests a read index from the core. The driver later calls `ready` on success or `failAll` on
   * failure.
   */
  readonly requestReadIndex: (batch: number) => void;
  readonly waitApplied: (index: LogIndex) => Promise<LogIndex>;
}

/**
 * Batches linearizable read requests. Requests made in the same tick, or while a leadership
 * confirmation is in progress, share the next heartbeat round (thesis §6.4).
 */
export class ReadIndexBatcher {
  readonly #options: ReadIndexBatcherOptions;
  #queued: Barrier[] = [];
  #inFlight: Barrier[] = [];
  #batch = 0;

  constructor(options: ReadIndexBatcherOptions) {
    this.#options = options;
  }

  get queued(): number {
    return this.#queued.length;
  }

  add(): Promise<LogIndex> {
    return new Promise((resolve, reject) => {
      this.#queued.push({ resolve, reject });
    });
  }

  /** Sends one ReadIndex request for all queued reads, unless a request is already in progress. */
  flush(): void {
    if (this.#queued.length === 0 || this.#inFlight.length > 0) return;
    this.#inFlight = this.#queued;
    this.#queued = [];
    this.#options.requestReadIndex(++this.#batch);
  }

  ready(batch: number, index: LogIndex): void {
    if (batch !== this.#batch) return;
    const barriers = this.#inFlight;
    this.#inFlight = [];
    this.#options.waitApplied(index).then(
      () => {
        for (const barrier of barriers) barrier.resolve(index);
      },
      (error: KvorumError) => {
        for (const barrier of barriers) barrier.reject(error);
      },
    );
    this.flush();
  }

  /** Rejects all barriers after losing leadership. Callers can safely retry on the new leader. */
  failAll(
    error = new KvorumError("not-leader", "Cannot read: this server is not the leader"),
  ): void {
    const all = [...this.#inFlight, ...this.#queued];
    this.#inFlight = [];
    this.#queued = [];
    for (const barrier of all) barrier.reject(error);
  }
}
