import type { Clock, RandomSource } from "../../lib/platform/index.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import { computeDefaultQueryTimeoutMs, type SerfQueryMessage } from "./core/index.ts";
import type { GossipDriver } from "./driver.ts";
import { QUERY_BYTES_MAX, QUERY_RESPONSE_MAX_BYTES } from "./limits.ts";
import type { GossipQueryResponse, QueryOptions } from "./types.ts";
import { encodeSerfMessage } from "./wire/serf.ts";

/** Serf's maximum relay factor. */
const RELAY_FACTOR_MAX = 5;
/**
 * Maximum number of buffered responses per query. The limit is more than twice the member count of
 * the largest known pools.
 */
const MAX_RESPONSES_PER_QUERY = 16_384;
/** Maximum concurrent outgoing queries. */
const MAX_CONCURRENT_QUERIES = 1024;

/** A single-use stream of a query's responses. Ends at the deadline or on disposal. */
class QueryResponseStream implements AsyncIterable<GossipQueryResponse>, Disposable {
  readonly #onDispose: () => void;
  readonly #waiting: GossipQueryResponse[] = [];
  #wake: (() => void) | undefined;
  #ended = false;

  constructor(onDispose: () => void) {
    this.#onDispose = onDispose;
  }

  push(response: GossipQueryResponse): void {
    if (this.#ended || this.#waiting.length >= MAX_RESPONSES_PER_QUERY) return;
    this.#waiting.push(response);
    this.#wake?.();
  }

  end(): void {
    this.#ended = true;
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<GossipQueryResponse, void, undefined> {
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

/** Query IDs are random 31-bit integers. */
const ID_LIMIT = 2 ** 31;
const NO_BYTES = new Uint8Array();

/** Tracks this node's outgoing queries and sends its responses to incoming ones. */
export class QueryManager {
  readonly #engine: GossipDriver;
  readonly #clock: Clock;
  readonly #random: RandomSource;
  readonly #gossipIntervalMs: number;
  readonly #name: string;
  readonly #open = new Map<number, QueryResponseStream>();
  #isClosed = false;

  constructor(deps: {
    readonly engine: GossipDriver;
    readonly clock: Clock;
    readonly random: RandomSource;
    readonly gossipIntervalMs: number;
    readonly name: string;
  }) {
    this.#engine = deps.engine;
    this.#clock = deps.clock;
    this.#random = deps.random;
    this.#gossipIntervalMs = deps.gossipIntervalMs;
    this.#name = deps.name;
  }

  send(options: QueryOptions): QueryResponseStream {
    // Nothing would end such a query.
    if (this.#isClosed)
      throw new KvorumError("unavailable", "Cannot send query: gossip has stopped");
    const { gossip, serf } = this.#engine;
    const relayFactor = options.relayFactor ?? 0;
    if (!Number.isInteger(relayFactor) || relayFactor < 0 || relayFactor > RELAY_FACTOR_MAX)
      throw new BadRequestError(
        `Cannot send query: relay factor ${relayFactor} is not between 0 and ${RELAY_FACTOR_MAX}`,
      );
    if (this.#open.size >= MAX_CONCURRENT_QUERIES)
      throw new KvorumError(
        "too-many-requests",
        `Cannot send query: ${MAX_CONCURRENT_QUERIES} queries are already running`,
      );
    const timeoutMs = Math.max(
      1,
      computeDefaultQueryTimeoutMs(this.#gossipIntervalMs, gossip.aliveCount),
    );
    let id = this.#random.int(ID_LIMIT);
    while (this.#open.has(id)) id = this.#random.int(ID_LIMIT);
    const request = {
      id,
      name: options.name,
      payload: options.payload,
      relayFactor,
      timeoutMs,
    };
    const bytes = encodeSerfMessage({
      kind: "query",
      ltime: serf.clocks.query,
      addr: new Uint8Array(4),
      port: 0xffff,
      sourceNode: this.#name,
      filters: undefined,
      flags: 1,
      timeoutNs: BigInt(Math.round(timeoutMs)) * 1_000_000n,
      ...request,
    }).length;
    if (bytes > QUERY_BYTES_MAX)
      throw new BadRequestError(
        `Cannot send query "${options.name}": it has ${bytes} bytes, at most ${QUERY_BYTES_MAX} are allowed`,
      );
    const responses = new QueryResponseStream(() => void this.#open.delete(id));
    this.#open.set(id, responses);
    this.#engine.serfStep({ kind: "ask", query: request });
    return responses;
  }

  handleResponse(response: {
    readonly id: number;
    readonly from: string;
    readonly payload: Uint8Array | undefined;
  }): void {
    this.#open
      .get(response.id)
      ?.push({ from: response.from, payload: response.payload ?? NO_BYTES });
  }

  done(id: number): void {
    this.#open.get(id)?.end();
    this.#open.delete(id);
  }

  close(): void {
    this.#isClosed = true;
    for (const responses of this.#open.values()) responses.end();
    this.#open.clear();
  }

  /** Sends a response to a received query. */
  respond(query: SerfQueryMessage, deadlineMs: number, payload: Uint8Array): void {
    if (this.#clock.now() > deadlineMs)
      throw new KvorumError(
        "timeout",
        `Cannot respond to query "${query.name}": its deadline has passed`,
      );
    const bytes = encodeSerfMessage({
      kind: "response",
      ltime: query.ltime,
      id: query.id,
      from: this.#name,
      flags: 0,
      payload,
    }).length;
    if (bytes > QUERY_RESPONSE_MAX_BYTES)
      throw new BadRequestError(
        `Cannot respond to query "${query.name}": the response has ${bytes} bytes, at most ${QUERY_RESPONSE_MAX_BYTES} are allowed`,
      );
    this.#engine.serfStep({ kind: "answer", query, payload });
  }
}
