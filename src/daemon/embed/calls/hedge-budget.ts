const CALLS_PER_HEDGE = 10;
/** Bounds the burst with which a service that becomes slow is met. */
const MAX_SAVED_HEDGES = 10;

/** Limits hedges to a tenth of the calls. It counts calls and not time, so it binds at any rate. */
export class HedgeBudget {
  #savedCalls = 0;

  recordCall(): void {
    this.#savedCalls = Math.min(this.#savedCalls + 1, MAX_SAVED_HEDGES * CALLS_PER_HEDGE);
  }

  /** With `mayBorrow`, a hedge can precede the ten calls that pay for it. */
  allowsHedge({ mayBorrow }: { readonly mayBorrow: boolean }): boolean {
    return this.#savedCalls >= (mayBorrow ? 1 : CALLS_PER_HEDGE);
  }

  recordHedge(): void {
    this.#savedCalls -= CALLS_PER_HEDGE;
  }
}
