/**
 * Wraps `run` so that runs never overlap. All calls made during a run share one follow-up run, so
 * every caller gets a run that started after its call. A failure rejects only the callers of that
 * run.
 */
export function coalesceRuns(run: () => Promise<void>): () => Promise<void> {
  let current: Promise<void> | undefined;
  let next: Promise<void> | undefined;
  const begin = (): Promise<void> => {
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
      .catch(() => undefined) // The error is reported to that run's own callers.
      .then(() => {
        next = undefined;
        return begin();
      });
    return next;
  };
}
