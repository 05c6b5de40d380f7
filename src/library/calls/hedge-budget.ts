const CALLS_PER_HEDGE = 10;
/** Bounds the burst with which a service that becomes slow is met. */
const MAX_SAVED_HEDGES = 10;
/** An attempt counts as hung once it has taken this many times as long as a slow call. */
const HUNG_FACTOR = 2;

/** What one call has done so far. */
export interface HedgeUse {
  readonly hedges: number;
  readonly elapsedMs: number;
}

/**
 * Limits the hedges that add load to a tenth of the calls. It counts calls and not time, so it binds
 * at any rate. A hedge that replaces a hung attempt adds no load, and is refunded.
 */
export class HedgeBudget {
  #savedCalls = 0;
  #unsettledHedges = 0;
  /** The duration of the last call whose hedge did not win. */
  #slowCallMs = 0;
  /** Callbacks of the calls that wait for budget. Each returns whether it could send its hedge. */
  readonly #waiting = new Set<() => boolean>();

  recordCall(): void {
    this.#save(1);
  }

  /** With `mayBorrow`, a hedge can precede the ten calls that pay for it. */
  allowsHedge(
    { hedges, elapsedMs }: HedgeUse,
    { mayBorrow }: { readonly mayBorrow: boolean },
  ): boolean {
    if (this.#savedCalls >= (mayBorrow ? 1 : CALLS_PER_HEDGE)) return true;
    // Only a hedge can tell a hung instance from a slow service, so one call at a time may try.
    return this.#unsettledHedges === hedges && elapsedMs > HUNG_FACTOR * this.#slowCallMs;
  }

  recordHedge(): void {
    this.#savedCalls -= CALLS_PER_HEDGE;
    this.#unsettledHedges++;
  }

  /** Calls `tryHedge` after a refund, until the result is disposed of. */
  waitForRefund(tryHedge: () => boolean): Disposable {
    this.#waiting.add(tryHedge);
    return { [Symbol.dispose]: () => this.#waiting.delete(tryHedge) };
  }

  /** Records the end of a call. `wasReplaced` means that a later attempt than the first succeeded. */
  settle(
    { hedges, elapsedMs }: HedgeUse,
    { wasReplaced }: { readonly wasReplaced: boolean },
  ): void {
    if (hedges === 0) return;
    this.#unsettledHedges -= hedges;
    if (!wasReplaced) {
      this.#slowCallMs = elapsedMs;
      return;
    }
    this.#save(hedges * CALLS_PER_HEDGE);
    for (const tryHedge of this.#waiting) if (!tryHedge()) break;
  }

  #save(calls: number): void {
    this.#savedCalls = Math.min(this.#savedCalls + calls, MAX_SAVED_HEDGES * CALLS_PER_HEDGE);
  }
}
