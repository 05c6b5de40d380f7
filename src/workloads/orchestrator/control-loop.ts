import { InterruptibleSleeper, type Job, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import { PLANNER_RETRY_DELAY_MS } from "./limits.ts";

export interface ControlLoop {
  /** The name of the job, which `status` shows if the loop keeps failing or hangs. */
  readonly name: string;
  /** The tables whose changes start a pass. Defaults to those of `onceChanged`. */
  readonly tables?: Parameters<OrchestratorContext["onceChanged"]>[1];
  /** Lets other events start a pass. */
  readonly wake?: InterruptibleSleeper;
  /** Resolves with the longest time until the next pass, in milliseconds. */
  readonly reconcile: (job: Job) => Promise<number>;
}

/** Reconciles after each change of the store until `signal` aborts. Retries operational errors. */
export async function runControlLoop(
  context: OrchestratorContext,
  signal: AbortSignal,
  loop: ControlLoop,
): Promise<void> {
  const { clock, jobs } = context.platform;
  const { name, tables, reconcile, wake = new InterruptibleSleeper(clock) } = loop;
  const job = jobs.add({ name, signal });
  signal.addEventListener("abort", wake.call);
  while (!signal.aborted) {
    using _store = context.onceChanged(wake.call, tables);
    try {
      const pauseMs = await job.run(() => reconcile(job));
      if (pauseMs > 0) await wake.sleep(pauseMs);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (signal.aborted) return;
      context.logger.warn("Failed to reconcile; retrying", { job: name, error });
      await sleepUnlessAborted(clock, PLANNER_RETRY_DELAY_MS, signal);
    }
  }
}
