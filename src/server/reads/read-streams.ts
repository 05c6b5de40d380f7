import { PageTurns } from "../../cluster/rpc/index.ts";
import type { Clock, Gauge, Logger, Permit, QueuedRequest } from "../../lib/platform/index.ts";
import { CONTENDED_IDLE_MS, FairQueue, streamPages } from "../../lib/platform/index.ts";
import { CancelledError, KvorumError } from "../../lib/util/errors.ts";
import type { PageStream } from "../../lib/util/page-stream.ts";
import { CallCancellation } from "../cancel.ts";
import { READ_STREAM_GRACE_MS } from "../limits.ts";

/** Maximum duration of a large read, which keeps an old version of the tables in memory. */
const MAX_READ_STREAM_AGE_MS = 30 * 60_000;
/** How often the limits of large reads are checked. */
const READ_STREAM_CHECK_INTERVAL_MS = 1_000;

interface ReadStreamOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly running: Gauge;
}

/**
 * Ties each streamed response of a server to a permit. A stream keeps an old version of the tables
 * and a few pages in memory, so it is ended if its client stops reading.
 */
export class ReadStreamLimiter {
  readonly #options: ReadStreamOptions;
  readonly #lists: FairQueue;
  readonly #turns: PageTurns;
  readonly #stops = new Set<(reason: KvorumError) => void>();
  #closeReason: KvorumError | undefined;

  constructor(options: ReadStreamOptions) {
    this.#options = options;
    this.#lists = new FairQueue("streams", options.clock);
    this.#turns = new PageTurns(options.clock);
  }

  get hasOpenLists(): boolean {
    return this.#lists.load.running > 0;
  }

  /**
   * Returns a stream of the pages that `produce` yields (see `streamPages`). Its first page waits
   * for a permit. `retainsTooMuch` reports whether the stream keeps too much old state in memory.
   */
  open<Page>(
    request: QueuedRequest,
    produce: () => Iterable<Page | undefined>,
    retainsTooMuch: () => boolean,
  ): PageStream<Page> {
    const { fire, onCancel } = new CallCancellation();
    const findProblem = (ageMs: number): string | undefined => {
      if (ageMs >= READ_STREAM_GRACE_MS && retainsTooMuch())
        return "much of the data has been replaced since it began";
      if (ageMs < MAX_READ_STREAM_AGE_MS) return undefined;
      return `it took more than ${MAX_READ_STREAM_AGE_MS / 60_000} minutes`;
    };
    const start = async (): Promise<PageStream<Page>> => {
      const pages = streamPages(this.#options.clock, produce());
      const permit = await this.#lists.acquire({ ...request, onCancel });
      const runInTurn = this.#turns.createRunner(request);
      const ordered = { ...pages, next: () => runInTurn(() => pages.next()) };
      const stream = this.hold(permit, ordered, findProblem);
      onCancel(() => stream[Symbol.dispose]());
      return stream;
    };
    let started: Promise<PageStream<Page>> | undefined;
    return {
      async next() {
        started ??= start();
        return (await started).next();
      },
      [Symbol.dispose]: fire,
    };
  }

  /**
   * Returns a stream of `pages` that releases `permit` when it ends. It fails with code `timeout`
   * if its client is idle for too long, or if `findProblem` returns a reason.
   */
  hold<Page>(
    permit: Permit,
    pages: PageStream<Page>,
    findProblem?: (ageMs: number) => string | undefined,
  ): PageStream<Page> {
    const { clock, logger, running } = this.#options;
    const startedAt = clock.now();
    // Undefined while the client waits for a page.
    let idleSince: number | undefined = startedAt;
    let failure: KvorumError | undefined;
    const release = (): void => {
      this.#stops.delete(stop);
      timer[Symbol.dispose]();
      permit[Symbol.dispose]();
      running.set(this.#lists.load.running);
    };
    const stop = (reason: KvorumError): void => {
      failure ??= reason;
      pages[Symbol.dispose]();
      release();
    };
    const check = (): void => {
      const now = clock.now();
      timer = clock.after(READ_STREAM_CHECK_INTERVAL_MS, check);
      const idleMs = now - (idleSince ?? now);
      const reason = findIdleProblem(permit, idleMs) ?? findProblem?.(now - startedAt);
      if (reason === undefined) return;
      logger.warn("Ended a large read of a slow client", { reason });
      stop(new KvorumError("timeout", `Large read was ended because ${reason}`));
    };
    let timer = clock.after(READ_STREAM_CHECK_INTERVAL_MS, check);
    this.#stops.add(stop);
    running.set(this.#lists.load.running);
    if (this.#closeReason !== undefined) stop(this.#closeReason);
    return {
      async next() {
        idleSince = undefined;
        try {
          const page = await pages.next();
          idleSince = clock.now();
          if (page === undefined) release();
          return page;
        } catch (error) {
          release();
          throw failure ?? error;
        }
      },
      [Symbol.dispose]: () => stop(new CancelledError()),
    };
  }

  /** Ends the running streams, and the waiting ones as they get the freed permits. */
  close(): void {
    this.#closeReason = new KvorumError("unavailable", "Server is closing");
    for (const stop of this.#stops) stop(this.#closeReason);
  }
}

function findIdleProblem(permit: Permit, idleMs: number): string | undefined {
  const { maxIdleMs } = permit.level;
  if (maxIdleMs === undefined || idleMs < CONTENDED_IDLE_MS) return undefined;
  if (idleMs < maxIdleMs && !permit.isContended()) return undefined;
  return `the client read nothing for ${Math.floor(idleMs / 1000)} s`;
}
