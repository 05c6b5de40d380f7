export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/**
 * The default timeout. It is long because a machine may be slow or stall, and a long timeout does
 * not slow down a passing test.
 */
const DEFAULT_TIMEOUT_MS = 90_000;
const MAX_BACKOFF_MS = 1_000;

/**
 * Polls `condition` until it returns a truthy value, and returns that value. An error thrown by
 * `condition` counts as "not yet". Fails after `timeoutMs` (90 s by default), reporting `what` and
 * the last error.
 */
export async function until<T>(
  what: string,
  condition: () => Promise<T | undefined | false> | T | undefined | false,
  timeoutMs = DEFAULT_TIMEOUT_MS,
  intervalMs = 50,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  let last: unknown;
  for (;;) {
    const startedAt = performance.now();
    try {
      const value = await condition();
      if (value) return value;
      last = undefined;
    } catch (error) {
      last = error;
    }
    if (performance.now() > deadline)
      throw new Error(`Gave up after ${timeoutMs} ms waiting for: ${what}`, { cause: last });
    // A condition that starts a program would otherwise keep a core busy.
    const costMs = Math.min(performance.now() - startedAt, MAX_BACKOFF_MS);
    await sleep(Math.max(intervalMs, costMs));
  }
}

/** Repeats `action` until it does not throw, and returns its result, which may be empty. */
export async function untilSucceeds<T>(
  what: string,
  action: () => Promise<T> | T,
  timeoutMs?: number,
  intervalMs?: number,
): Promise<T> {
  const attempt = async () => ({ result: await action() });
  return (await until(what, attempt, timeoutMs, intervalMs)).result;
}
