import { QUERY_RESPONSES_MAX } from "./limits.ts";
import type { PoolQueryResponse, RunningQuery } from "./types.ts";

/** A single-use stream of a query's responses. Ends at the deadline or on disposal. */
export class QueryResponseStream implements RunningQuery {
  readonly timeoutMs: number;
  readonly #onDispose: () => void;
  readonly #waiting: PoolQueryResponse[] = [];
  #wake: (() => void) | undefined;
  #ended = false;

  constructor(timeoutMs: number, onDispose: () => void) {
    this.timeoutMs = timeoutMs;
    this.#onDispose = onDispose;
  }

  push(response: PoolQueryResponse): void {
    if (this.#ended || this.#waiting.length >= QUERY_RESPONSES_MAX) return;
    this.#waiting.push(response);
    this.#wake?.();
  }

  end(): void {
    this.#ended = true;
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<PoolQueryResponse, void, undefined> {
    for (;;) {
      const response = this.#waiting.shift();
      if (response !== undefined) yield response;
      else if (this.#ended) return;
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    }
  }

  [Symbol.dispose](): void {
    this.#onDispose();
    this.end();
  }
}
