import type { Clock } from "../../lib/platform/index.ts";
import type { MaybeAsync } from "../../lib/util/async/maybe-async.ts";

/** A write's duration with a fast disk and link, for which the queues' capacities are chosen. */
const QUICK_WRITE_MS = 3;

/** Estimates how long a write takes when it waits behind no other. */
export class CommitTimer {
  readonly #clock: Pick<Clock, "now">;
  #quickestMs: number | undefined;
  #running = 0;
  #started = 0;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /** The ratio of the estimate to the duration of a quick write. It is at least 1. */
  get scale(): number {
    return Math.max(1, Math.floor((this.#quickestMs ?? 0) / QUICK_WRITE_MS));
  }

  /**
   * Runs a write. Only a write that runs alone can raise the estimate, because a backlog would
   * otherwise raise its own limit. A large write is not sampled, because its size decides its time.
   */
  async time<T>(send: () => MaybeAsync<T>, isLarge: boolean): Promise<T> {
    const startedAt = this.#clock.now();
    const hasStartedAlone = this.#running++ === 0;
    const number = ++this.#started;
    try {
      const result = await send();
      if (isLarge) return result;
      const ms = this.#clock.now() - startedAt;
      const hasRunAlone = hasStartedAlone && number === this.#started;
      this.#quickestMs = hasRunAlone ? ms : Math.min(ms, this.#quickestMs ?? ms);
      return result;
    } finally {
      this.#running--;
    }
  }
}
