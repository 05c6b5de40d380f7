import { Timer } from "../../lib/platform/dial/index.ts";
import { combineSignals } from "../../lib/util/async/abort.ts";
import type { Client, Query } from "./client.ts";
import { TransportError } from "./errors.ts";
import {
  endsEvent,
  parseServerEvents,
  readListingsAhead,
  type ServerEvent,
} from "./server-events.ts";

/** Several times the interval between the `progress` events of an idle stream. */
export const SILENCE_TIMEOUT_MS = 20_000;

interface StreamRequest {
  readonly path: string;
  readonly query: Query;
  readonly readsAhead: boolean;
  /** Reports whether an ordinary read gets a response. */
  readonly probe: (signal: AbortSignal) => Promise<boolean>;
  /** Returns how long an event may be overdue before a probe, and again after it. */
  readonly getPatienceMs: () => number;
}

/**
 * One connection of a change stream. An agent sends its first event at once, and each event whole.
 * If either is overdue although other reads succeed, a proxy is buffering the response.
 */
export class StreamConnection {
  /** Why this side closed the connection. */
  stall: "silent" | "buffered" | undefined;
  readonly #client: Client;
  readonly #request: StreamRequest;
  readonly #closed = new AbortController();

  constructor(client: Client, request: StreamRequest) {
    this.#client = client;
    this.#request = request;
  }

  /** Yields the events, or none if the route does not exist. Rejects with a client error. */
  read(signal: AbortSignal): AsyncGenerator<ServerEvent, void, undefined> {
    const events = parseServerEvents(this.#receive(signal));
    if (!this.#request.readsAhead) return events;
    return readListingsAhead(events, () => this.#closed.abort());
  }

  /** Yields the response body. Only the wait for the agent counts as a stall. */
  async *#receive(stopped: AbortSignal): AsyncGenerator<Buffer> {
    const { path, query } = this.#request;
    const signal = combineSignals(stopped, this.#closed.signal);
    let watchdog = this.#watchForStall(true);
    try {
      for await (const chunk of this.#client.stream(path, { query, signal })) {
        watchdog[Symbol.dispose]();
        yield chunk;
        watchdog = this.#watchForStall(!endsEvent(chunk));
      }
    } catch (cause) {
      if (this.stall !== "silent") throw cause;
      throw new TransportError(`Get "${path}": no data for ${SILENCE_TIMEOUT_MS} ms`, { cause });
    } finally {
      watchdog[Symbol.dispose]();
    }
  }

  #watchForStall(isEventDue: boolean): Disposable {
    const silence = new Timer(SILENCE_TIMEOUT_MS, () => {
      this.stall = "silent";
      this.#closed.abort(new DOMException("The stream is silent", "TimeoutError"));
    });
    if (!isEventDue) return silence;
    const patienceMs = this.#request.getPatienceMs();
    let probing: AbortController | undefined;
    const checkForBuffering = async (): Promise<void> => {
      probing = new AbortController();
      if (!(await this.#request.probe(probing.signal)) || probing.signal.aborted) return;
      timer = new Timer(patienceMs, () => {
        this.stall = "buffered";
        this.#closed.abort();
      });
    };
    let timer = new Timer(patienceMs, () => void checkForBuffering());
    return {
      [Symbol.dispose]: () => {
        silence[Symbol.dispose]();
        timer[Symbol.dispose]();
        probing?.abort();
      },
    };
  }
}
