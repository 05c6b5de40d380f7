import { crashOnBug } from "./assert.ts";
import { CancelledError } from "./errors.ts";
/**
 * A large result that its consumer pulls one page at a time. The producer works only when asked, so
 * a slow consumer slows the producer down.
 *
 * The consumer must read to the end or dispose of the stream. Unlike an async generator, a stream
 * releases its resources even if it was never read.
 */
export interface PageStream<Page> extends Disposable {
  /**
   * Returns the next page, or `undefined` after the last one. Rejects if the stream failed or was
   * disposed of, so that a partial result never looks complete. Only one call may be pending.
   */
  next(): Promise<Page | undefined>;
}

/** Returns a stream of the pages in `first`, followed by those of `rest`. */
export function prependPages<Page>(
  first: readonly Page[],
  rest: PageStream<Page> | undefined,
): PageStream<Page> {
  const waiting = [...first];
  return {
    next: async () => waiting.shift() ?? rest?.next(),
    [Symbol.dispose]: () => rest?.[Symbol.dispose](),
  };
}

/** Applies `transform` to each page. It runs outside a time slice, so it must be cheap. */
export function mapPages<From, To>(
  pages: PageStream<From>,
  transform: (page: From) => To,
): PageStream<To> {
  return {
    async next() {
      const page = await pages.next();
      return page === undefined ? undefined : transform(page);
    },
    [Symbol.dispose]: () => pages[Symbol.dispose](),
  };
}

/** Like `mapPages`, for a transformation that waits or slices its own work. */
export function mapPagesAsync<From, To>(
  pages: PageStream<From>,
  transform: (page: From) => Promise<To>,
): PageStream<To> {
  const mapped = mapPages(pages, transform);
  return { ...mapped, next: async () => await mapped.next() };
}

/** Reads a stream to its end and returns all pages. */
export async function collectPages<Page>(stream: PageStream<Page>): Promise<Page[]> {
  using pages = stream;
  const collected: Page[] = [];
  for (let page = await pages.next(); page !== undefined; page = await pages.next())
    collected.push(page);
  return collected;
}

/** Yields consecutive slices of at most `size` rows. */
export function* splitRows<Row>(rows: readonly Row[], size: number): Generator<readonly Row[]> {
  for (let at = 0; at < rows.length; at += size) yield rows.slice(at, at + size);
}

/** Adapts an iterable. Disposing of the stream closes it and lets its memory be collected. */
export function toPageStream<Page>(pages: AsyncIterable<Page>): PageStream<Page> {
  let iterator: AsyncIterator<Page> | undefined = pages[Symbol.asyncIterator]();
  return {
    async next() {
      if (iterator === undefined) throw new CancelledError();
      const step = await iterator.next();
      return step.done === true ? undefined : step.value;
    },
    [Symbol.dispose]() {
      iterator?.return?.().catch(crashOnBug);
      iterator = undefined;
    },
  };
}

/** Adapts a stream. Unlike a generator, the result disposes of it even if it is closed unread. */
export function toAsyncIterable<Page>(stream: PageStream<Page>): AsyncIterable<Page> {
  const iterator: AsyncIterator<Page> = {
    async next() {
      const value = await stream.next();
      return value === undefined ? { done: true, value } : { value };
    },
    async return() {
      stream[Symbol.dispose]();
      return { done: true, value: undefined };
    },
  };
  return { [Symbol.asyncIterator]: () => iterator };
}
