const ITEMS_PER_STEP = 128;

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

/** Visits each item, and yields after each batch. A visit should take only microseconds. */
export function* forEachInSteps<T>(items: Iterable<T>, visit: (item: T) => void): Generator<void> {
  let count = 0;
  for (const item of items) {
    visit(item);
    if (++count % ITEMS_PER_STEP === 0) yield;
  }
}

/** Works like `Array.map`, but yields after each batch. */
export function* mapInSteps<T, R>(items: Iterable<T>, map: (item: T) => R): Generator<void, R[]> {
  const results: R[] = [];
  yield* forEachInSteps(items, (item) => results.push(map(item)));
  return results;
}

/** Works like `Array.filter`, but yields after each batch. */
export function* filterInSteps<T>(
  items: Iterable<T>,
  matches: (item: T) => boolean,
): Generator<void, T[]> {
  const results: T[] = [];
  yield* forEachInSteps(items, (item) => matches(item) && results.push(item));
  return results;
}
