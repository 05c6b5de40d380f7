import type { Clock } from "../../lib/platform/index.ts";

/** Number of large reads of one method that produce a page at once. */
const MAX_PAGE_PRODUCERS = 4;
/** Number of initial pages that bypass the page queue, so that a response starts immediately. */
const UNQUEUED_PAGES = 2;
/** Number of pages after which a read moves behind the others, so that huge ones take turns. */
const PAGES_PER_RANK = 64;

/** A large read's request for its next page. */
interface PageRequest {
  /** Requests with lower ranks go first. */
  readonly rank: number;
  readonly since: number;
}

/** One read's place in the order. Disposing it ends the wait for a turn. */
export interface PageTicket extends Disposable {
  /** Calls `produce` when it is the read's turn. */
  run<Page>(produce: () => Promise<Page>): Promise<Page>;
}

/**
 * Lets a few large reads produce a page at once, so that a burst finishes one read after another
 * instead of all at the end. A read holds no turn while its client consumes a page, so slow clients
 * delay no others. Each running read has at most one request here.
 */
export class PageTurns {
  readonly #clock: Pick<Clock, "now">;
  readonly #maxWaitMs: number;
  readonly #producing = new Set<PageRequest>();
  /** The waiting requests, in arrival order. */
  readonly #waiting = new Map<PageRequest, () => void>();
  #nextRank = 0;

  /** `maxWaitMs` prevents starvation: a read that has waited that long bypasses the queue. */
  constructor(clock: Pick<Clock, "now">, maxWaitMs: number) {
    this.#clock = clock;
    this.#maxWaitMs = maxWaitMs;
  }

  /** Places a new read behind the running ones. */
  createTicket(): PageTicket {
    let count = 0;
    let rank = this.#nextRank++;
    let request: PageRequest | undefined;
    return {
      run: async (produce) => {
        if (++count <= UNQUEUED_PAGES) return produce();
        if (count % PAGES_PER_RANK === 0) rank = this.#nextRank++;
        request = { rank, since: this.#clock.now() };
        try {
          await this.#acquire(request);
          return await produce();
        } finally {
          this.#release(request);
        }
      },
      [Symbol.dispose]: () => {
        if (request !== undefined) this.#release(request);
      },
    };
  }

  /** Ends the current turns, since a filtered page can take long. */
  expire(): void {
    this.#producing.clear();
    this.#grant();
  }

  /** Resolves when it is the request's turn, or when the request is released. */
  #acquire(request: PageRequest): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.set(request, resolve);
      this.#grant();
    });
  }

  #release(request: PageRequest): void {
    this.#wake(request);
    this.#producing.delete(request);
    this.#grant();
  }

  #grant(): void {
    const now = this.#clock.now();
    for (const request of this.#waiting.keys()) {
      if (now - request.since < this.#maxWaitMs) break;
      this.#wake(request);
    }
    while (this.#producing.size < MAX_PAGE_PRODUCERS && this.#waiting.size > 0) {
      const first = [...this.#waiting.keys()].reduce((a, b) => (b.rank < a.rank ? b : a));
      this.#producing.add(first);
      this.#wake(first);
    }
  }

  #wake(request: PageRequest): void {
    this.#waiting.get(request)?.();
    this.#waiting.delete(request);
  }
}
