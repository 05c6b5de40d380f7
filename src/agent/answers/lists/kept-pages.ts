import type { PageStream } from "../../../lib/util/page-stream.ts";
import type { ReadResponse } from "../../../model/index.ts";

/** A stream of pages that are in memory, so that any number of callers can have a copy. */
export class KeptPages implements PageStream<unknown> {
  /** Estimated memory of the list, including its first page. */
  readonly bytes: number;
  readonly #pages: readonly unknown[];
  #next = 1;

  /** The stream omits the first of the pages, which is the value of the response. */
  constructor(pages: readonly unknown[], bytes: number) {
    this.#pages = pages;
    this.bytes = bytes;
  }

  next(): Promise<unknown> {
    return Promise.resolve(this.#pages[this.#next++]);
  }

  copy(): KeptPages {
    return new KeptPages(this.#pages, this.bytes);
  }

  [Symbol.dispose](): void {
    // The pages belong to the list.
  }
}

/** Reports whether a response has pages that only one caller can read. */
export function isSingleUse({ more }: ReadResponse<unknown>): boolean {
  return more !== undefined && !(more instanceof KeptPages);
}

/** Returns a response for one more caller. It must not be single-use. */
export function copyResponse<T>(response: ReadResponse<T>): ReadResponse<T> {
  const { more } = response;
  return more instanceof KeptPages ? { ...response, more: more.copy() as PageStream<T> } : response;
}
