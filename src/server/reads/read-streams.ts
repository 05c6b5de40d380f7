import { PageTurns } from "../../cluster/rpc/index.ts";
import type { Clock, Gauge, Logger } from "../../lib/platform/index.ts";
import { streamPages } from "../../lib/platform/index.ts";
import { CancelledError, KvorumError } from "../../lib/util/errors.ts";
import type { PageStream } from "../../lib/util/page-stream.ts";
import {
  MAX_BLOCKING_QUERIES,
  MAX_LARGE_TXNS,
  MAX_PAGE_WAIT_MS,
  MAX_READ_STREAM_AGE_MS,
  MAX_READ_STREAMS,
  MAX_READ_STREAMS_PER_METHOD,
  READ_STREAM_CONTENDED_IDLE_MS,
  READ_STREAM_GRACE_MS,
  READ_STREAM_IDLE_MS,
  READ_STREAM_QUEUE_MS,
  READ_STREAM_SWEEP_INTERVAL_MS,
} from "../limits.ts";

/** One large read, from its arrival to its last page. */
interface Entry {
  readonly method: string;
  /** When the read arrived, and later when it started. */
  since: number;
  /** When the consumer received its latest page, or `undefined` while it waits for one. */
  idleSince: number | undefined;
  readonly retainsTooMuch: () => boolean;
  readonly isPreparing: () => boolean;
  start(): void;
  stop(reason: KvorumError): void;
}

/**
 * Bounds the large reads of a server. Each running read keeps an old version of the tables and a
 * few pages in memory, so excess reads wait, and consumers that stop reading are cut off.
 */
export class ReadStreamLimiter {
  readonly #options: { readonly clock: Clock; readonly logger: Logger; readonly running: Gauge };
  readonly #running = new Set<Entry>();
  /** The number of running reads of each method. */
  readonly #counts = new Map<string, number>();
  /** The waiting reads of each method that has any, in arrival order. */
  readonly #queues = new Map<string, Set<Entry>>();
  readonly #turns = new Map<string, PageTurns>();
  #timer: Disposable | undefined;

  constructor(options: {
    readonly clock: Clock;
    readonly logger: Logger;
    readonly running: Gauge;
  }) {
    this.#options = options;
  }

  /**
   * Returns a stream of the pages that `produce` yields (see `streamPages`). The stream starts once
   * the limits allow it, and fails with code `too-many-requests` if that takes too long.
   * `retainsTooMuch` reports whether the stream keeps too much old state in memory. While
   * `isPreparing` is true, the consumer is waiting for the server and does not count as idle.
   */
  open<Page>(
    method: string,
    produce: () => Iterable<Page | undefined>,
    retainsTooMuch: () => boolean,
    isPreparing: () => boolean = () => false,
  ): PageStream<Page> {
    const { clock } = this.#options;
    let pages: PageStream<Page> | undefined;
    let failure: KvorumError | undefined;
    let wake: (() => void) | undefined;
    const entry: Entry = {
      method,
      since: clock.now(),
      idleSince: undefined,
      retainsTooMuch,
      isPreparing,
      start: () => {
        pages = this.#takeTurns(method, streamPages(clock, produce()));
        wake?.();
      },
      stop: (reason) => {
        failure ??= reason;
        pages?.[Symbol.dispose]();
        wake?.();
        this.#remove(entry);
      },
    };
    this.#add(entry);
    return {
      next: async () => {
        if (pages === undefined && failure === undefined)
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        entry.idleSince = undefined;
        try {
          if (pages === undefined) throw failure;
          const page = await pages.next();
          entry.idleSince = clock.now();
          if (page === undefined) this.#remove(entry);
          return page;
        } catch (error) {
          this.#remove(entry);
          throw error instanceof CancelledError ? (failure ?? error) : error;
        }
      },
      [Symbol.dispose]: () => entry.stop(new CancelledError()),
    };
  }

  close(): void {
    const waiting = [...this.#queues.values()].flatMap((queue) => [...queue]);
    for (const entry of [...waiting, ...this.#running])
      entry.stop(new KvorumError("unavailable", "Server is closing"));
  }

  /** Makes a stream wait for its turn among those of its method before it produces a page. */
  #takeTurns<Page>(method: string, pages: PageStream<Page>): PageStream<Page> {
    const turns = this.#turns.get(method) ?? new PageTurns(this.#options.clock, MAX_PAGE_WAIT_MS);
    this.#turns.set(method, turns);
    const ticket = turns.createTicket();
    return {
      next: () => ticket.run(() => pages.next()),
      [Symbol.dispose]() {
        pages[Symbol.dispose]();
        ticket[Symbol.dispose]();
      },
    };
  }

  #add(entry: Entry): void {
    const queue = this.#queues.get(entry.method) ?? new Set();
    if (queue.size >= MAX_BLOCKING_QUERIES) throw createBusyError();
    this.#queues.set(entry.method, queue.add(entry));
    this.#startWaiting();
    this.#timer ??= this.#options.clock.after(READ_STREAM_SWEEP_INTERVAL_MS, this.#sweep);
  }

  #remove(entry: Entry): void {
    const { method } = entry;
    this.#queues.get(method)?.delete(entry);
    if (this.#running.delete(entry)) this.#counts.set(method, this.#count(method) - 1);
    this.#startWaiting();
    if (this.#running.size > 0) return;
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
  }

  #count(method: string): number {
    return this.#counts.get(method) ?? 0;
  }

  /** Starts waiting reads. The method with the fewest running reads goes first. */
  #startWaiting(): void {
    const queues = [...this.#queues].sort(([a], [b]) => this.#count(a) - this.#count(b));
    for (const [method, queue] of queues) {
      const maxRunning = method === "Txn.Apply" ? MAX_LARGE_TXNS : MAX_READ_STREAMS_PER_METHOD;
      for (const entry of queue) {
        const isFull = this.#running.size >= MAX_READ_STREAMS || this.#count(method) >= maxRunning;
        if (isFull) break;
        queue.delete(entry);
        this.#running.add(entry);
        this.#counts.set(method, this.#count(method) + 1);
        entry.since = this.#options.clock.now();
        entry.start();
      }
      if (queue.size === 0) this.#queues.delete(method);
    }
    this.#options.running.set(this.#running.size);
  }

  readonly #sweep = (): void => {
    const { clock, logger } = this.#options;
    const now = clock.now();
    this.#timer = clock.after(READ_STREAM_SWEEP_INTERVAL_MS, this.#sweep);
    for (const turns of this.#turns.values()) turns.expire();
    let ended = 0;
    let reason = "";
    for (const entry of [...this.#running]) {
      if (entry.isPreparing() && entry.idleSince !== undefined) entry.idleSince = now;
      const problem = this.#findProblem(entry, now);
      if (problem === undefined) continue;
      entry.stop(new KvorumError("timeout", `Large read was ended because ${problem}`));
      ended += 1;
      reason = problem;
    }
    if (ended > 0) logger.warn("Ended large reads of slow clients", { count: ended, reason });
    for (const queue of [...this.#queues.values()])
      for (const entry of queue) {
        if (now - entry.since < READ_STREAM_QUEUE_MS) break;
        entry.stop(createBusyError());
      }
  };

  /** Returns the reason to end a running read, if there is one. */
  #findProblem(
    { method, since, idleSince, retainsTooMuch }: Entry,
    now: number,
  ): string | undefined {
    const isContended =
      this.#queues.has(method) || (this.#queues.size > 0 && this.#running.size >= MAX_READ_STREAMS);
    const maxIdleMs = isContended ? READ_STREAM_CONTENDED_IDLE_MS : READ_STREAM_IDLE_MS;
    if (idleSince !== undefined && now - idleSince >= maxIdleMs)
      return `the client read nothing for ${maxIdleMs / 1000} s`;
    if (now - since >= READ_STREAM_GRACE_MS && retainsTooMuch())
      return "much of the data has been replaced since it began";
    if (now - since >= MAX_READ_STREAM_AGE_MS)
      return `it took more than ${MAX_READ_STREAM_AGE_MS / 60_000} minutes`;
    return undefined;
  }
}

function createBusyError(): KvorumError {
  return new KvorumError(
    "too-many-requests",
    "Too many large reads are running on this server. Retry later, or read less at a time",
  );
}
