import { type Clock, isLargeBody } from "../../lib/platform/index.ts";
import { CancelledError, KvorumError } from "../../lib/util/errors.ts";
import type { MaybeAsync } from "../../lib/util/maybe-async.ts";
import {
  MAX_QUEUED_WRITE_BYTES,
  MAX_UNQUEUED_WRITE_BYTES,
  WRITE_QUEUE_TIMEOUT_MS,
  WRITE_WINDOW_BYTES,
} from "./limits.ts";
import type { HttpApiRequest } from "./request.ts";

type WriteRequest = Pick<HttpApiRequest, "body" | "onGone" | "source">;

/**
 * Limits the bytes of store writes that an agent has in flight. A write cannot be canceled once it
 * has been sent, and it delays all later ones. Excess writes therefore wait here, where smaller
 * writes overtake them, and where they are dropped if their client times out and retries.
 */
export class WriteQueue {
  readonly #datacenter: string;
  readonly #medium: WriteWindow;
  readonly #large: WriteWindow;
  /** Writes to other datacenters, so that an unreachable one does not delay local writes. */
  readonly #remote: WriteWindow;

  constructor(clock: Clock, datacenter: string) {
    this.#datacenter = datacenter;
    this.#medium = new WriteWindow(clock);
    this.#large = new WriteWindow(clock);
    this.#remote = new WriteWindow(clock);
  }

  /**
   * Calls `send` when the write's turn comes. Rejects without calling it if the client disconnects
   * first, and with code `too-many-requests` if the queue is full or the wait times out.
   */
  run<T>(call: WriteRequest, datacenter: string, send: () => MaybeAsync<T>): MaybeAsync<T> {
    if (call.body.length <= MAX_UNQUEUED_WRITE_BYTES) return send();
    if (datacenter !== "" && datacenter !== this.#datacenter) return this.#remote.run(call, send);
    return (isLargeBody(call.body) ? this.#large : this.#medium).run(call, send);
  }
}

/** Starts writes in arrival order while less than `WRITE_WINDOW_BYTES` is in flight. */
class WriteWindow {
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  #waitingBytes = 0;
  #inFlightBytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async run<T>(call: WriteRequest, send: () => MaybeAsync<T>): Promise<T> {
    const bytes = call.body.length;
    if (this.#inFlightBytes < WRITE_WINDOW_BYTES) this.#inFlightBytes += bytes;
    else await this.#waitForRoom(call, bytes);
    try {
      return await send();
    } finally {
      this.#inFlightBytes -= bytes;
      for (const start of this.#waiting) {
        if (this.#inFlightBytes >= WRITE_WINDOW_BYTES) break;
        start();
      }
    }
  }

  /** Resolves once `bytes` have been added to the bytes in flight. */
  #waitForRoom(call: WriteRequest, bytes: number): Promise<void> {
    // `onGone` does not report a client that disconnected while its body waited to be parsed.
    if (call.source.request?.socket.destroyed === true) throw new CancelledError();
    if (this.#waitingBytes >= MAX_QUEUED_WRITE_BYTES) throw createBusyError();
    return new Promise((resolve, reject) => {
      const dequeue = (): void => {
        if (this.#waiting.delete(start)) this.#waitingBytes -= bytes;
        timer[Symbol.dispose]();
      };
      const start = (): void => {
        dequeue();
        this.#inFlightBytes += bytes;
        resolve();
      };
      const fail = (error: Error): void => {
        dequeue();
        reject(error);
      };
      const timer = this.#clock.after(WRITE_QUEUE_TIMEOUT_MS, () => fail(createBusyError()));
      this.#waiting.add(start);
      this.#waitingBytes += bytes;
      call.onGone(() => fail(new CancelledError()));
    });
  }
}

function createBusyError(): KvorumError {
  return new KvorumError(
    "too-many-requests",
    "Too many large writes are waiting on this agent, so this one was not applied. Retry later",
  );
}
