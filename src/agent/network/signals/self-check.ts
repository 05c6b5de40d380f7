import {
  type Clock,
  OUTCOME_INTERVAL_MS,
  OutcomeWindow,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";

/** Repeats a check of one of the node's own servers, which cannot count requests that it misses. */
export class SelfCheck {
  readonly #clock: Clock;
  readonly #outcomes: OutcomeWindow<string>;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#outcomes = new OutcomeWindow(clock);
  }

  /** The latest error, while the check keeps failing. */
  get error(): string | undefined {
    return this.#outcomes.judge() === "ok" ? undefined : this.#outcomes.cause;
  }

  /** Runs until `signal` aborts. `check` fails by returning a message or by rejecting. */
  run(check: () => Promise<string | undefined>, signal: AbortSignal): Promise<void> {
    return repeatEachInterval(this.#clock, signal, async () => {
      try {
        this.#outcomes.record(await check());
      } catch (error) {
        crashOnBug(error);
        this.#outcomes.record(getErrorMessage(error));
      }
    });
  }
}

/** Calls `run` at the start of each interval of the outcome windows, until `signal` aborts. */
export async function repeatEachInterval(
  clock: Clock,
  signal: AbortSignal,
  run: () => Promise<void>,
): Promise<void> {
  while (!signal.aborted) {
    const pauseMs = OUTCOME_INTERVAL_MS - (clock.now() % OUTCOME_INTERVAL_MS);
    await sleepUnlessAborted(clock, Math.ceil(pauseMs), signal);
    if (!signal.aborted) await run();
  }
}
