import {
  OUTCOME_INTERVAL_MS,
  OutcomeWindow,
  type Platform,
  sleepUnlessAborted,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";

type CheckPlatform = Pick<Platform, "clock" | "jobs">;

/** Repeats a check of one of the node's own servers, which cannot count requests that it misses. */
export class SelfCheck {
  readonly #platform: CheckPlatform;
  readonly #name: string;
  readonly #outcomes: OutcomeWindow<string>;

  constructor(platform: CheckPlatform, name: string) {
    this.#platform = platform;
    this.#name = name;
    this.#outcomes = new OutcomeWindow(platform.clock);
  }

  /** The latest error, while the check keeps failing. */
  get error(): string | undefined {
    return this.#outcomes.judge() === "ok" ? undefined : this.#outcomes.cause;
  }

  /** Runs until `signal` aborts. `check` fails by returning a message or by rejecting. */
  run(check: () => Promise<string | undefined>, signal: AbortSignal): Promise<void> {
    return repeatEachInterval(this.#platform, { name: this.#name, signal }, async () => {
      try {
        this.#outcomes.record(await check());
      } catch (error) {
        crashOnBug(error);
        this.#outcomes.record(getErrorMessage(error));
      }
    });
  }
}

/** Runs a job at the start of each interval of the outcome windows, until `signal` aborts. */
export async function repeatEachInterval(
  { clock, jobs }: CheckPlatform,
  { name, signal }: { readonly name: string; readonly signal: AbortSignal },
  run: () => Promise<void>,
): Promise<void> {
  const job = jobs.add({ name, signal });
  while (!signal.aborted) {
    const pauseMs = OUTCOME_INTERVAL_MS - (clock.now() % OUTCOME_INTERVAL_MS);
    await sleepUnlessAborted(clock, Math.ceil(pauseMs), signal);
    if (!signal.aborted) await job.run(run).catch(crashOnBug);
  }
}
