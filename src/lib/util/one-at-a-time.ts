/**
 * Makes a function of which only one run goes on at a time. Calls during a run share one further run that begins after it, so that each caller
 * gets a run that began after its call, and the last call decides what counts in the end. A failure is that of the callers of that run alone.
 */
export function oneAtATime(run: () => Promise<void>): () => Promise<void> {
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
      .catch(() => undefined) // its own callers hear of it
      .then(() => {
        next = undefined;
        return begin();
      });
    return next;
  };
}
