/**
 * Yields the items of several streams as they arrive, and reads at most one item ahead in each. It
 * rejects as soon as one stream does. `onEnd` is called at the end, and must stop the streams that
 * are still open.
 */
export async function* mergeStreams<T>(
  streams: readonly AsyncIterable<T>[],
  onEnd: () => void,
): AsyncGenerator<T> {
  type Read = readonly [AsyncIterator<T>, Promise<IteratorResult<T>>];
  const settled: Read[] = [];
  let wake = (): void => undefined;
  // `Promise.race` would add a reaction to the promise of an idle stream for every item of a busy one.
  const read = (iterator: AsyncIterator<T>): void => {
    const next = iterator.next();
    const enqueue = (): void => {
      settled.push([iterator, next]);
      wake();
    };
    next.then(enqueue, enqueue);
  };
  for (const stream of streams) read(stream[Symbol.asyncIterator]());
  try {
    for (let open = streams.length; open > 0; ) {
      const [iterator, next] = settled.shift() ?? [];
      if (iterator === undefined || next === undefined) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
        continue;
      }
      const result = await next;
      if (result.done) open -= 1;
      else {
        yield result.value;
        read(iterator);
      }
    }
  } finally {
    onEnd();
  }
}
