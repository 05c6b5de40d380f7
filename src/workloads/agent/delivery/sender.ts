import { type Clock, Deadline, type Logger } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { coalesceConcurrentCalls } from "../../../lib/util/async/coalesce-runs.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { DeliveryJob } from "../../../model/workload/index.ts";
import { dialLink } from "../archive/index.ts";
import { IMAGE_LOAD_TIMEOUT_MS, MAX_CONCURRENT_DELIVERIES } from "./limits.ts";
import { type DeliveryStore, listStoredDeliveries } from "./store.ts";

export interface DeliverySenderOptions {
  readonly stores: readonly DeliveryStore[];
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Calls `Delivery.Offer`. */
  offer(names: readonly string[], capacity: number): Promise<readonly DeliveryJob[]>;
}

/** Sends this node's deliveries to the receivers that the leader names. */
export class DeliverySender {
  readonly #options: DeliverySenderOptions;
  readonly #offer = coalesceConcurrentCalls(() => this.#takeJobs());
  #running = 0;

  constructor(options: DeliverySenderOptions) {
    this.#options = options;
  }

  /** Tells the leader what this node has, and starts the jobs that the leader returns. */
  wake(): void {
    if (!this.#options.signal.aborted) this.#run(this.#offer());
  }

  async #takeJobs(): Promise<void> {
    const { stores, offer } = this.#options;
    const names = await listStoredDeliveries(stores);
    for (const job of await offer(names, MAX_CONCURRENT_DELIVERIES - this.#running)) {
      const store = stores.find((each) => each.describe(job.name) !== undefined);
      if (store === undefined) continue;
      this.#running++;
      this.#run(
        this.#send(store, job).finally(() => {
          this.#running--;
          this.wake();
        }),
      );
    }
  }

  async #send(store: DeliveryStore, { name, endpoint }: DeliveryJob): Promise<void> {
    const { clock, signal } = this.#options;
    using link = await dialLink(endpoint);
    using deadline = new Deadline(clock, IMAGE_LOAD_TIMEOUT_MS, signal);
    deadline.signal.addEventListener("abort", () => link[Symbol.dispose]());
    try {
      const { chunks, totalBytes } = await store
        .read(name, deadline.signal)
        .catch(async (error) => {
          crashOnBug(error);
          await link.sendMessage({ error: getErrorMessage(error) });
          throw error;
        });
      await link.sendArchive(chunks, { totalBytes });
    } finally {
      deadline.abort();
    }
  }

  #run(work: Promise<void>): void {
    runInBackground(work, (error) =>
      this.#options.logger.warn("Cannot send an image or files to another node", { error }),
    );
  }
}
