import type { Clock } from "../../../lib/platform/index.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { REMOVAL_FAILURE_TTL_MS, type RemovalFailures } from "../../../model/workload/index.ts";
import { STEP_FAILURE_THRESHOLD_MS } from "./limits.ts";

/** Finds the deletions that keep failing. They have no task row whose status could report them. */
export class RemovalTracker {
  readonly #clock: Clock;
  readonly #failures = new Map<string, { since: number; lastAt: number; text: string }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records the outcome of an attempt to delete `name`, such as `volume data`, and rethrows. */
  async track(name: string, attempt: Promise<unknown> | undefined): Promise<void> {
    const since = this.#failures.get(name)?.since ?? this.#clock.now();
    try {
      await attempt;
      this.#failures.delete(name);
    } catch (error) {
      this.#failures.set(name, { since, lastAt: this.#clock.now(), text: getErrorMessage(error) });
      // An engine's outage is a problem of its own.
      if (error instanceof KvorumError && error.code === "unavailable") this.#failures.delete(name);
      throw error;
    }
  }

  /** Describes the lasting failures, and forgets the deletions that are no longer attempted. */
  summarize(): RemovalFailures | undefined {
    const lasting: Omit<RemovalFailures, "count">[] = [];
    for (const [name, { since, lastAt, text }] of this.#failures) {
      if (this.#clock.now() - lastAt > REMOVAL_FAILURE_TTL_MS) this.#failures.delete(name);
      else if (lastAt - since >= STEP_FAILURE_THRESHOLD_MS) lasting.push({ name, text });
    }
    return lasting[0] && { ...lasting[0], count: lasting.length };
  }
}
