import { type Clock, FairQueue, type QueuedRequest } from "../../lib/platform/index.ts";

/** Number of initial pages that bypass the queue, so that a response starts immediately. */
const UNQUEUED_PAGES = 2;
/** Number of pages after which a read moves behind the others, so that huge ones take turns. */
const PAGES_PER_RANK = 64;
/** A turn ends after this time, because a filtered page can take long. */
const MAX_TURN_MS = 1_000;

/** Calls `produce` when it is the turn of one read's next page. */
export type PageRunner = <Page>(produce: () => Promise<Page>) => Promise<Page>;

/**
 * Ranks the pages of large reads by age, so that a burst finishes one read after another instead of
 * all at the end. A read holds no turn while its client consumes a page.
 */
export class PageTurns {
  readonly #clock: Clock;
  readonly #queue: FairQueue;
  #nextRank = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#queue = new FairQueue("pages", clock);
  }

  /** Places a new read behind the running ones of its caller and kind. */
  createRunner({ caller, kind = "" }: QueuedRequest): PageRunner {
    let count = 0;
    let rank = this.#nextRank++;
    return async (produce) => {
      if (++count <= UNQUEUED_PAGES) return produce();
      if (count % PAGES_PER_RANK === 0) rank = this.#nextRank++;
      using permit = await this.#queue.acquire({ caller, kind, rank });
      using _timer = this.#clock.after(MAX_TURN_MS, () => permit[Symbol.dispose]());
      return await produce();
    };
  }
}
