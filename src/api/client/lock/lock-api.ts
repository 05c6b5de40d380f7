import { createChildAbortController, waitForAbort } from "../../../lib/util/async/abort.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { buildKvUrlPath } from "../../../lib/util/net/kv-url-path.ts";
import {
  type Answer,
  type CallOptions,
  type Client,
  createStatusError,
  type Query,
} from "../client.ts";
import { isTransient } from "../errors.ts";
import {
  decodeKvPair,
  type Indexed,
  type KvPair,
  parseKvResponse,
  parseWriteResponse,
} from "../kv.ts";
import type { MonotonicClock } from "../sleep.ts";

/** All I/O of a lock, which a simulation can replace. */
export interface LockEnvironment {
  readonly clock: MonotonicClock;
  readonly transport: Pick<Client, "call">;
}

/** Makes a read block for up to `waitMs` until its result changes after `index`. */
export interface Blocking {
  readonly index: string;
  readonly waitMs: number;
}

/** Longer than the 7 seconds for which an agent holds a request while there is no leader. */
const REQUEST_TIMEOUT_MS = 10_000;
export const RETRY_DELAY_MS = 1_000;

/**
 * The requests and pauses of one phase of a lock, which `signal` ends. A request rejects with a
 * client error, or with code `timeout`.
 */
export class LockApi {
  readonly signal: AbortSignal;
  readonly clock: LockEnvironment["clock"];
  readonly #transport: LockEnvironment["transport"];
  readonly #timeoutMs: number;

  constructor(
    { clock, transport }: LockEnvironment,
    signal: AbortSignal = new AbortController().signal,
    timeoutMs: number = REQUEST_TIMEOUT_MS,
  ) {
    this.signal = signal;
    this.clock = clock;
    this.#transport = transport;
    this.#timeoutMs = timeoutMs;
  }

  /** Reads a key, or a prefix with `recurse`, in consistent mode. */
  async read(
    key: string,
    query: Query = {},
    blocking?: Blocking,
  ): Promise<Indexed<readonly KvPair[]>> {
    const wait = blocking && { index: blocking.index, wait: `${blocking.waitMs}ms` };
    const options = { query: { ...query, ...wait, consistent: true } };
    const response = await this.#call("GET", buildKvUrlPath(key), options, blocking?.waitMs);
    const { value, index } = parseKvResponse(response);
    return { value: value.map(decodeKvPair), index };
  }

  /**
   * Writes a key. The value is false if a condition was not met. The index is "0" if the agent does
   * not report it.
   */
  async put(key: string, body: string, query: Query): Promise<Indexed<boolean>> {
    return parseWriteResponse(await this.#call("PUT", buildKvUrlPath(key), { query, body }));
  }

  /** Deletes a key. Returns false if a condition was not met. */
  async delete(key: string, query: Query = {}): Promise<boolean> {
    return parseWriteResponse(await this.#call("DELETE", buildKvUrlPath(key), { query })).value;
  }

  /** Sends a request and returns the body. Throws `StatusError` unless the status is 200. */
  async send(method: string, path: string, options: CallOptions = {}): Promise<string> {
    const response = await this.#call(method, path, options);
    if (response.status !== 200) throw createStatusError(response);
    return response.body.toString();
  }

  /** Repeats `attempt` while its error is retryable. Rejects with the last error. */
  async retry<T>(
    attempt: () => Promise<T>,
    isRetryable: (error: unknown) => boolean = isTransient,
  ): Promise<T> {
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        if (!isRetryable(error)) throw error;
        await this.pause();
        if (this.signal.aborted) throw error;
      }
    }
  }

  /** Waits for `ms`, by default until the next retry, or until the phase ends. */
  async pause(ms: number = RETRY_DELAY_MS): Promise<void> {
    using elapsed = createChildAbortController(this.signal);
    using _timer = this.clock.after(ms, () => elapsed.abort());
    await waitForAbort(elapsed.signal);
  }

  async #call(method: string, path: string, options: CallOptions, waitMs = 0): Promise<Answer> {
    const request = new AbortController();
    const abort = (): void => request.abort();
    if (this.signal.aborted) abort();
    this.signal.addEventListener("abort", abort);
    // The reason makes a client with several agents turn to the next one.
    const timeOut = (): void => request.abort({ name: "TimeoutError" });
    using _timer = this.clock.after(waitMs + this.#timeoutMs, timeOut);
    try {
      return await this.#transport.call(method, path, {
        ...options,
        signal: request.signal,
        urgent: true,
      });
    } catch (error) {
      if (!request.signal.aborted || this.signal.aborted) throw error;
      throw new KvorumError("timeout", `The agent did not respond to ${method} ${path}`);
    } finally {
      this.signal.removeEventListener("abort", abort);
    }
  }
}
