import { combineSignals } from "../../lib/util/async/abort.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import { type ChangeEvent, type ChangeFeed, sleepUnlessAborted } from "../client/index.ts";

/**
 * Passes a feed's events to `apply` in the background, until the result is disposed of. Resolves
 * once the feed has caught up, or has ended. `signal` cancels only that wait.
 */
export async function subscribe(
  feed: ChangeFeed,
  signal: AbortSignal | undefined,
  apply: (event: ChangeEvent<JsonValue, JsonValue>) => void,
  { waitsForSync = true }: { readonly waitsForSync?: boolean } = {},
): Promise<AsyncDisposable> {
  const stop = new AbortController();
  const cancel = (): void => stop.abort(signal?.reason);
  if (signal?.aborted) cancel();
  // A dependent signal avoids Node's warning about listeners when many callers share one.
  const starting = signal && combineSignals(signal);
  starting?.addEventListener("abort", cancel);
  const events = feed.follow(stop.signal);
  const applyUntil = async (lastType?: "synced"): Promise<void> => {
    for (let next = await events.next(); !next.done; next = await events.next()) {
      apply(next.value);
      if (next.value.type === lastType) return;
    }
  };
  const started = waitsForSync ? applyUntil("synced") : Promise.resolve();
  await started.finally(() => starting?.removeEventListener("abort", cancel));
  // The caller gets its result before the next event runs a callback that may use it.
  const running = sleepUnlessAborted(0).then(() => applyUntil());
  return {
    [Symbol.asyncDispose]: (): Promise<void> => {
      stop.abort();
      return running;
    },
  };
}
