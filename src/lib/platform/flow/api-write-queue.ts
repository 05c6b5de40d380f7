import type { ServerResponse } from "node:http";
import type { MaybeAsync } from "../../util/async/maybe-async.ts";
import { CancelledError, KvorumError } from "../../util/errors.ts";
import type { Clock } from "../interfaces.ts";
import {
  MAX_QUEUED_WRITE_BYTES,
  MIN_WAITING_WRITE_BYTES,
  MIN_WRITE_COST_BYTES,
  SMALL_BODY_BYTES,
  WRITE_WINDOW_BYTES,
} from "../limits.ts";

interface QueuedRequest {
  /** Only requests of the same kind wait for each other. */
  readonly kind: string;
  readonly bodyBytes: number;
  /** The bytes that the request processes, if they can exceed its body, as for a patch. */
  readonly costBytes?: number;
  /** Without a timeout, the request waits for as long as its client stays connected. */
  readonly timeoutMs?: number;
  readonly onGone: (cancel: () => void) => void;
}

interface WriteWindow {
  readonly waiting: Set<() => void>;
  waitingBytes: number;
  inFlightBytes: number;
}

/**
 * Limits the writes that an API has in flight. A write cannot be canceled once it has been sent,
 * and it delays all later ones. Excess writes therefore wait here, where smaller writes overtake
 * them, and where they are dropped if their client times out and retries.
 */
export class RequestQueue {
  readonly #clock: Pick<Clock, "after">;
  readonly #windows = new Map<string, WriteWindow>();

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  /**
   * Calls `send` when the request's turn comes. Rejects without calling it if the client disconnects
   * first, and with code `too-many-requests` if the queue is full or the wait times out.
   */
  async run<T>(request: QueuedRequest, send: () => MaybeAsync<T>): Promise<T> {
    const cost = Math.max(request.bodyBytes, request.costBytes ?? 0, MIN_WRITE_COST_BYTES);
    const key = `${cost > SMALL_BODY_BYTES ? "large" : "small"} ${request.kind}`;
    const window = this.#windows.get(key) ?? {
      waiting: new Set(),
      waitingBytes: 0,
      inFlightBytes: 0,
    };
    this.#windows.set(key, window);
    if (window.inFlightBytes < WRITE_WINDOW_BYTES) window.inFlightBytes += cost;
    else await this.#waitForRoom(window, request, cost);
    try {
      return await send();
    } finally {
      window.inFlightBytes -= cost;
      for (const start of window.waiting) {
        if (window.inFlightBytes >= WRITE_WINDOW_BYTES) break;
        start();
      }
      if (window.inFlightBytes === 0) this.#windows.delete(key);
    }
  }

  /** Resolves once `cost` has been added to the bytes in flight. */
  #waitForRoom(
    window: WriteWindow,
    { bodyBytes, timeoutMs, onGone }: QueuedRequest,
    cost: number,
  ): Promise<void> {
    if (window.waitingBytes >= MAX_QUEUED_WRITE_BYTES) throw createBusyError();
    const heldBytes = Math.max(bodyBytes, MIN_WAITING_WRITE_BYTES);
    return new Promise((resolve, reject) => {
      const dequeue = (): void => {
        if (window.waiting.delete(start)) window.waitingBytes -= heldBytes;
        timer?.[Symbol.dispose]();
      };
      const start = (): void => {
        dequeue();
        window.inFlightBytes += cost;
        resolve();
      };
      const fail = (error: Error): void => {
        dequeue();
        reject(error);
      };
      const expire = (): void => fail(createBusyError());
      const timer = timeoutMs === undefined ? undefined : this.#clock.after(timeoutMs, expire);
      window.waiting.add(start);
      window.waitingBytes += heldBytes;
      onGone(() => fail(new CancelledError()));
    });
  }
}

/** Calls `cancel` if the client disconnects, or already has, before the response is sent. */
export function onClientGone(response: ServerResponse, cancel: () => void): void {
  const check = (): void => {
    if (!response.writableFinished) cancel();
  };
  if (response.destroyed) queueMicrotask(check);
  else response.once("close", check);
}

function createBusyError(): KvorumError {
  return new KvorumError(
    "too-many-requests",
    "Too many large writes are waiting on this agent, so this one was not applied. Retry later",
  );
}
