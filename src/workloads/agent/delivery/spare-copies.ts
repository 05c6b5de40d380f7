import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { SpareCopyFailure } from "../../../model/workload/index.ts";
import type { DeliveryReceiver } from "./receiver.ts";
import { type DeliveryStore, listStoredDeliveries } from "./store.ts";

export interface SpareCopyOptions {
  readonly stores: readonly DeliveryStore[];
  readonly receiver: Pick<DeliveryReceiver, "fetch">;
  readonly signal: AbortSignal;
  /** Calls `Delivery.Keep`. */
  keep(names: readonly string[], failures: readonly SpareCopyFailure[]): Promise<readonly string[]>;
}

/**
 * Gets the spare copies that the leader has assigned to this node, and reports each result. It gets
 * one at a time, so that a task can receive its own delivery meanwhile.
 */
export async function fetchSpareCopies(options: SpareCopyOptions): Promise<void> {
  const { stores, receiver, signal, keep } = options;
  /** The leader ignores the entry of a delivery that this node also lists as stored. */
  const attempts: SpareCopyFailure[] = [];
  while (!signal.aborted) {
    const wanted = await keep(await listStoredDeliveries(stores), attempts);
    const name = wanted.find((each) => attempts.every((attempt) => attempt.name !== each));
    if (name === undefined) return;
    const error = await receiver
      .fetch(name, signal, () => undefined)
      .catch((cause: unknown) => {
        crashOnBug(cause);
        return getErrorMessage(cause);
      });
    attempts.push({ name, error: error ?? "the node did not store it" });
  }
}
