import {
  type Clock,
  type Job,
  type JobSupervisor,
  type Logger,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getSystemErrorCode } from "../../../lib/util/errors.ts";
import { MIN_UNUSED_MS, SWEEP_INTERVAL_MS } from "./limits.ts";
import type { DeliveryStore } from "./store.ts";

export interface DeliverySweeperOptions {
  readonly stores: readonly DeliveryStore[];
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
  /** Returns the names that no version of any service has, or `undefined` if that is unknown. */
  findUnused(names: readonly string[]): Promise<readonly string[] | undefined>;
}

/**
 * Removes the deliveries that no service needs, even for a rollback. All others stay, whatever the
 * free space, because this node may have the last copy.
 */
export class DeliverySweeper {
  readonly #options: DeliverySweeperOptions;
  #unusedSince: ReadonlyMap<string, number> = new Map();

  constructor(options: DeliverySweeperOptions) {
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    const job = this.#options.jobs.add({
      name: "delivery cleanup",
      timeoutMs: 2 * SWEEP_INTERVAL_MS,
      signal,
    });
    for (;;) {
      await sleepUnlessAborted(this.#options.clock, SWEEP_INTERVAL_MS, signal);
      if (signal.aborted) return;
      await job.run(() => this.sweep(job)).catch(crashOnBug);
    }
  }

  /**
   * Removes unused deliveries. Records a failure in `job` and continues, because the next sweep
   * retries.
   */
  async sweep(job?: Job): Promise<void> {
    const { stores, clock, logger, findUnused } = this.#options;
    const unusedSince = new Map<string, number>();
    for (const store of stores)
      try {
        const names = await store.list();
        for (const name of (names.length > 0 && (await findUnused(names))) || []) {
          const since = this.#unusedSince.get(name) ?? clock.now();
          if (clock.now() - since >= MIN_UNUSED_MS) await store.remove(name);
          else unusedSince.set(name, since);
        }
      } catch (error) {
        crashOnBug(error);
        // An outage of the engine or of the servers is reported separately.
        if (getSystemErrorCode(error) !== "unavailable") job?.recordFailure(error);
        logger.debug("Cannot remove unused deliveries", { error });
      }
    this.#unusedSince = unusedSince;
  }
}
