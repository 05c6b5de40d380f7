import { MAX_PAGE_PRODUCERS, MAX_PAGE_WAIT_MS } from "./limits.ts";

/** A large read's request for its next page. */
export interface PageRequest {
  /** Requests with lower ranks go first. */
  readonly rank: number;
  readonly since: number;
}

/**
 * Lets a few large reads produce a page at once, so that a burst finishes one read after another
 * instead of all at the end. A read holds no turn while its client consumes a page, so slow clients
 * delay no others. Each running read has at most one request here.
 */
export class PageTurns {
  readonly #producing = new Set<PageRequest>();
  readonly #waiting = new Map<PageRequest, () => void>();

  /** Resolves when it is the request's turn, or when the request is released. */
  acquire(request: PageRequest): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.set(request, resolve);
      this.#grant();
    });
  }

  release(request: PageRequest): void {
    this.#wake(request);
    this.#producing.delete(request);
    this.#grant();
  }

  /** Ends the current turns, since a filtered page can take long, and serves overdue requests. */
  expire(now: number): void {
    this.#producing.clear();
    for (const request of this.#waiting.keys())
      if (now - request.since >= MAX_PAGE_WAIT_MS) this.#wake(request);
    this.#grant();
  }

  #grant(): void {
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
