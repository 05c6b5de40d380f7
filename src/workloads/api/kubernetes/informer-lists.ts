import { type Clock, waitForTimeSlice } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { ObjectList } from "./client.ts";
import type { ApiRequest } from "./request.ts";
import type { ObjectSelector } from "./selection.ts";

/** Maximum time that an informer's list delays the next one, for example while there is no leader. */
const MAX_INFORMER_TURN_MS = 50;

/** The end of the last queued turn on each server. A request queues at most one turn. */
const lastTurns = new WeakMap<Clock, Promise<void>>();

/**
 * Starts an informer's initial list after those of earlier informers. Informers list all at once,
 * and a follower could forward dozens of lists in one time slice. Its writes would then wait while
 * the leader encodes the replies and the follower decodes them.
 */
export async function listForInformer(
  { client, clock, http }: Pick<ApiRequest, "client" | "clock" | "http">,
  selection: ObjectSelector,
): Promise<ObjectList> {
  const previous = lastTurns.get(clock);
  let endTurn = (): void => {};
  lastTurns.set(clock, new Promise((resolve) => (endTurn = resolve)));
  try {
    await previous;
    if (http.res.destroyed) throw new KvorumError("unavailable", "The client has disconnected");
    // Start the timer afterward, so that turns do not expire while long work is paused.
    await waitForTimeSlice(clock);
    using _timer = clock.after(MAX_INFORMER_TURN_MS, endTurn);
    return await client.list(selection, clock);
  } finally {
    endTurn();
  }
}
