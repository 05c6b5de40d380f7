import { Timer } from "../../lib/platform/dial/index.ts";
import { combineSignals } from "../../lib/util/async/abort.ts";

/** An attempt must outlast the 7 seconds for which an agent waits for a leader. */
const MAX_ATTEMPT_MS = 8_000;

/** Returns the timeout for each agent in milliseconds, or `undefined` if there is only one. */
export function getAttemptTimeoutMs(
  agentCount: number,
  callTimeoutMs = Number.POSITIVE_INFINITY,
): number | undefined {
  return agentCount > 1 ? Math.min(MAX_ATTEMPT_MS, callTimeoutMs / agentCount) : undefined;
}

/** Runs an attempt with a signal that also aborts if the attempt has not settled in time. */
export async function runWithDeadline<T>(
  timeoutMs: number | undefined,
  signal: AbortSignal | undefined,
  attempt: (signal: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  if (timeoutMs === undefined) return attempt(signal);
  const deadline = new AbortController();
  using _timer = new Timer(timeoutMs, () =>
    deadline.abort(new DOMException("The attempt timed out", "TimeoutError")),
  );
  return await attempt(combineSignals(signal, deadline.signal));
}
