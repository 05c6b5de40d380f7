import { combineSignals } from "../../lib/util/async/abort.ts";

/**
 * Starts a generator whose `return` also aborts its signal. A generator otherwise queues `return`
 * behind a pending `next`, which for a watch lasts until the next change.
 */
export function startCancelable<T>(
  signal: AbortSignal | undefined,
  start: (signal: AbortSignal) => AsyncGenerator<T, void, undefined>,
): AsyncGenerator<T, void, undefined> {
  const returned = new AbortController();
  const generator = start(combineSignals(signal, returned.signal));
  const finish = generator.return.bind(generator);
  generator.return = (value): ReturnType<typeof finish> => {
    returned.abort();
    return finish(value);
  };
  return generator;
}
