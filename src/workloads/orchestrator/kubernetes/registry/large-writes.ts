import { type Clock, FairQueue, waitForTimeSlice } from "../../../../lib/platform/index.ts";
import { estimateSizeBySampling } from "../../../../lib/util/estimate-size.ts";
import { memoizeByObject } from "../../../../lib/util/memoize.ts";
import { getCaller } from "../../../../model/index.ts";

/** Larger objects are validated and committed one at a time, so that KV writes overtake a burst. */
const LARGE_OBJECT_BYTES = 64 * 1024;

const getQueue = memoizeByObject((clock: Clock) => new FairQueue("commits", clock));

export function isLargeObject(object: unknown): boolean {
  return estimateSizeBySampling(object) > LARGE_OBJECT_BYTES;
}

/**
 * Commits one large object at a time. Log entries are applied in order, so this leaves
 * at most one of them ahead of a KV write.
 */
export function enqueueLargeWrite<T>(
  clock: Clock,
  request: object,
  commit: () => Promise<T>,
): Promise<T> {
  return getQueue(clock).run({ caller: getCaller(request) }, async () => {
    await waitForTimeSlice(clock);
    const result = await commit();
    // Encode the response in a later tick than the one that applies the entry.
    await waitForTimeSlice(clock);
    return result;
  });
}
