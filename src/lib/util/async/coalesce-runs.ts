/**
 * Wraps `run` so that it never executes concurrently. Calls that arrive during an execution are
 * coalesced into one follow-up execution, so no caller gets a stale result. If an execution fails,
 * only the callers that were waiting for it are rejected.
 */
export function coalesceConcurrentCalls<T = void>(run: () => Promise<T>): () => Promise<T> {
  let current: Promise<T> | undefined;
  let next: Promise<T> | undefined;
  const begin = (): Promise<T> => {
    const running = run().finally(() => {
      if (current === running) current = undefined;
    });
    current = running;
    return running;
  };
  return () => {
    if (next !== undefined) return next;
    if (current === undefined) return begin();
    next = current
      // Ignore the current run's error here. The callers that are waiting for that run receive it.
      .catch(() => undefined)
      .then(() => {
        next = undefined;
        return begin();
      });
    return next;
  };
}
