/** Runs a generator of work steps to completion without yielding to the event loop. */
export function runAllSteps<T>(work: Iterator<unknown, T>): T {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/** Runs generators of work steps, and may yield to the event loop between the steps. */
export interface StepRunner {
  run<T>(work: Generator<void, T>): Promise<T>;
}

/** Runs a generator, or returns `undefined` as soon as the signal has aborted. */
export function* untilAborted<T>(
  work: Generator<void, T>,
  signal: AbortSignal,
): Generator<void, T | undefined> {
  while (!signal.aborted) {
    const step = work.next();
    if (step.done === true) return step.value;
    yield;
  }
  return undefined;
}
