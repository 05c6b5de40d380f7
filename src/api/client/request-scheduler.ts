import { tryParseDurationMs } from "../../lib/util/duration.ts";
import { MAX_BLOCKING_QUERIES, MAX_ORDINARY_REQUESTS, MAX_URGENT_REQUESTS } from "./limits.ts";
import { RequestQueue } from "./request-queue.ts";
import { sleepUnlessAborted } from "./sleep.ts";

const POLL_INTERVAL_MS = 1_000;
/** How long the agent blocks a query without `wait`. */
const DEFAULT_WAIT_MS = 300_000;

interface Response {
  readonly headers: Readonly<Record<string, unknown>>;
}

interface ScheduledRequest<T> {
  readonly query: Readonly<Record<string, unknown>>;
  readonly isUrgent: boolean;
  /** Returns the path and the query string, without `index` and `wait`. */
  readonly getUrl: () => string;
  readonly signal: AbortSignal | undefined;
  /** Sends the request, with these query parameters replaced. */
  readonly send: (overrides?: { readonly wait: string }) => Promise<T>;
}

export interface WatchedRead {
  readonly url: string;
  readonly index: string;
  readonly waitMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Waits in place of the blocking queries that have no connection of their own. */
export interface ChangeWaiter extends Disposable {
  /** Resolves when the result may have changed, the time is up, or the signal aborts. */
  waitForChange(read: WatchedRead): Promise<void>;
}

/** Gives renewals, blocking queries and other requests separate shares of the connections. */
export class RequestScheduler {
  readonly #ordinary: RequestQueue;
  readonly #urgent = new RequestQueue(MAX_URGENT_REQUESTS);
  readonly #blocking: RequestQueue;
  readonly #waiter: ChangeWaiter | undefined;

  constructor(
    limits: { readonly ordinary: number; readonly blocking: number } = {
      ordinary: MAX_ORDINARY_REQUESTS,
      blocking: MAX_BLOCKING_QUERIES,
    },
    waiter?: ChangeWaiter,
  ) {
    this.#ordinary = new RequestQueue(limits.ordinary);
    this.#blocking = new RequestQueue(limits.blocking);
    this.#waiter = waiter;
  }

  /** Sends a request in its turn. Rejects like `RequestQueue.run`. */
  run<T extends Response>(request: ScheduledRequest<T>): Promise<T> {
    const { query, isUrgent, signal, send } = request;
    const queue = isUrgent ? this.#urgent : this.#ordinary;
    if (!query["index"] && !query["hash"]) return queue.run(send, signal);
    return this.#blocking.hasFreeSlot
      ? this.#blocking.run(send, signal)
      : this.#poll(request, queue);
  }

  /** Holds the slot of a blocking query for a stream, if one is free. */
  reserveStream(): Disposable | undefined {
    return this.#blocking.reserve();
  }

  /** Rejects the requests that have not been sent. */
  close(): void {
    for (const queue of [this.#ordinary, this.#urgent, this.#blocking]) queue.close();
    this.#waiter?.[Symbol.dispose]();
  }

  /** Emulates a blocking query, which would miss changes for minutes if it queued behind others. */
  async #poll<T extends Response>(
    { query, signal, send, getUrl }: ScheduledRequest<T>,
    queue: RequestQueue,
  ): Promise<T> {
    const header = query["hash"] ? "x-consul-contenthash" : "x-consul-index";
    const version = String(query["hash"] || query["index"]);
    const waitMs = parseWaitMs(query["wait"]);
    // The agent reports an invalid duration at once.
    if (waitMs === undefined) return queue.run(send, signal);
    if (this.#waiter !== undefined && !query["hash"]) {
      await this.#waiter.waitForChange({ url: getUrl(), index: version, waitMs, signal });
      return queue.run(() => send({ wait: "1ms" }), signal);
    }
    for (let remainingMs = waitMs; ; remainingMs -= POLL_INTERVAL_MS) {
      if (remainingMs > 0 && this.#blocking.hasFreeSlot)
        return this.#blocking.run(() => send({ wait: `${remainingMs}ms` }), signal);
      const response = await queue.run(() => send({ wait: "1ms" }), signal);
      if (remainingMs <= 0 || response.headers[header] !== version) return response;
      await sleepUnlessAborted(Math.min(remainingMs, POLL_INTERVAL_MS), signal);
    }
  }
}

/** Returns how long an agent may block a request: the wait time, plus up to 1/16 as jitter. */
export function getMaxBlockingMs(query: Readonly<Record<string, unknown>>): number {
  if (!query["index"] && !query["hash"]) return 0;
  return ((parseWaitMs(query["wait"]) ?? 0) * 17) / 16;
}

function parseWaitMs(wait: unknown): number | undefined {
  const waitMs = tryParseDurationMs(String(wait || "0"));
  return waitMs === 0 ? DEFAULT_WAIT_MS : waitMs;
}
