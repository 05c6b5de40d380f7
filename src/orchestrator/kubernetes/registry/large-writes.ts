import { type Clock, waitForTimeSlice } from "../../../lib/platform/index.ts";
import { SerialQueue } from "../../../lib/util/async/serial-queue.ts";
import { estimateSizeBySampling } from "../../../lib/util/estimate-size.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import { LARGE_OBJECT_BYTES } from "./limits.ts";

/** Returns the server's queue. The APIs' limits on writes in flight bound its length. */
const getQueue = memoizeByObject((_clock: Clock) => new SerialQueue(Number.POSITIVE_INFINITY));

export function isLargeObject(object: unknown): boolean {
  return estimateSizeBySampling(object) > LARGE_OBJECT_BYTES;
}

/**
 * Commits a large object after the earlier ones. Log entries are applied in order, so this leaves
 * at most one of them ahead of a KV write.
 */
export function enqueueLargeWrite<T>(clock: Clock, commit: () => Promise<T>): Promise<T> {
  return getQueue(clock).run(async () => {
    await waitForTimeSlice(clock);
    const result = await commit();
    // Encode the response in a later tick than the one that applies the entry.
    await waitForTimeSlice(clock);
    return result;
  });
}
