import { MAX_LAMPORT_TIME } from "./limits.ts";
import type { LamportTime } from "./messages.ts";

/** A Lamport clock. As in Serf, its current value is the timestamp of the next outgoing message. */
export class LamportClock {
  #now: LamportTime;

  constructor(start: LamportTime = 1n) {
    this.#now = start;
  }

  get now(): LamportTime {
    return this.#now;
  }

  /** Returns the timestamp for an outgoing message and advances the clock. */
  increment(): LamportTime {
    return this.#now++;
  }

  /** Advances the clock past an observed time. Ignores implausibly large values. */
  witness(seen: LamportTime): void {
    if (seen >= this.#now && seen < MAX_LAMPORT_TIME) this.#now = seen + 1n;
  }
}
