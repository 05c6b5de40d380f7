import { createTimeoutSignal, Timer } from "../../lib/platform/dial/index.ts";
import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, asString, isJsonArray, type JsonValue } from "../../lib/util/json.ts";
import { buildKvUrlPath } from "../../lib/util/net/kv-url-path.ts";
import { runBlockingQuery } from "./blocking.ts";
import { Client, type Query } from "./client.ts";
import { isTransient, StatusError, TransportError } from "./errors.ts";
import { sleepUnlessAborted } from "./sleep.ts";

const NEWLINE = 0x0a;

/** An event of a change stream. A later stream can resume from any `index`. */
export type ChangeEvent<Entry, Change> =
  /** A listing begins, because of `start`, `too-old`, `restored`, `permissions` or `no-stream`. */
  | { readonly type: "reset"; readonly reason: string }
  /** A page of the listing. */
  | { readonly type: "list"; readonly entries: readonly Entry[] }
  /** The listing is complete, or a resumed stream has caught up. */
  | { readonly type: "synced"; readonly index: string }
  /** The changes of one write or transaction, in order. */
  | { readonly type: "change"; readonly index: string; readonly changes: readonly Change[] }
  /** Nothing has changed up to `index`. */
  | { readonly type: "progress"; readonly index: string };

type JsonEvent = ChangeEvent<JsonValue, JsonValue>;

export interface FeedRequest {
  readonly kind: "kv" | "service";
  /** The key prefix, or the service's name. */
  readonly name: string;
  readonly query: Query;
  readonly index?: string | undefined;
  /** Receives each error that is retried. */
  readonly onError: (error: KvorumError) => void;
}

/** Several times the interval between the `progress` events of an idle stream. */
const SILENCE_TIMEOUT_MS = 20_000;
const RETRY_DELAY_MS = 1_000;
/** Avoids a busy loop if a query returns the same index without blocking. */
const UNCHANGED_DELAY_MS = 100;
/** How long blocking queries replace a stream before it is tried again. */
const FALLBACK_MS = 60_000;
/** The timeouts allow for the jitter that servers add, and for the transfer of a large prefix. */
const BLOCKING_LIMITS = {
  kv: { wait: "1m", timeoutMs: 120_000 },
  service: { wait: "15s", timeoutMs: SILENCE_TIMEOUT_MS },
};

/**
 * Follows a key prefix or a service through outages. If no stream is available, it reports each
 * result of a blocking query as a new listing.
 */
export class ChangeFeed {
  readonly #client: Client;
  readonly #request: FeedRequest;
  /** Where a stream resumes, or `undefined` if it must list first. */
  #index: string | undefined;
  #hasSynced = false;
  #canStream: boolean;

  constructor(client: Client, request: FeedRequest) {
    this.#client = client;
    this.#request = request;
    this.#index = request.index;
    this.#canStream = !request.query["near"] && !request.query["filter"];
  }

  /**
   * Yields events until `signal` aborts. A later call continues after them. Rejects with a client
   * error if it fails or is canceled before the feed's first `synced` event.
   */
  async *follow(signal: AbortSignal): AsyncGenerator<JsonEvent, void, undefined> {
    do {
      try {
        if (this.#canStream) yield* this.#stream(signal);
        yield* this.#poll(signal);
      } catch (error) {
        if (!this.#hasSynced || !(error instanceof KvorumError)) throw error;
        if (!signal.aborted) this.#request.onError(error);
        await sleepUnlessAborted(RETRY_DELAY_MS, signal);
      }
    } while (!signal.aborted);
  }

  /** Yields the events of one connection, and rejects when it ends. Returns if there is no stream. */
  async *#stream(signal: AbortSignal): AsyncGenerator<JsonEvent> {
    using slot = Client.reserveStream(this.#client);
    if (slot === undefined) return;
    const silence = new AbortController();
    let hasEvents = false;
    try {
      for await (const fields of parseServerEvents(this.#receive(signal, silence))) {
        const event = decodeEvent(fields);
        if (event === undefined) continue;
        hasEvents = true;
        if (signal.aborted) break;
        this.#index = "index" in event ? event.index : undefined;
        this.#hasSynced ||= event.type === "synced";
        yield event;
      }
      if (hasEvents) throw new TransportError("The stream has ended", { cause: signal.reason });
    } catch (error) {
      // A proxy that buffers responses never delivers the first event.
      if (silence.signal.aborted && !hasEvents && !this.#hasSynced) this.#canStream = false;
      else if (!isRefusal(error)) throw error;
    }
  }

  /** Yields the response body. Only the wait for the agent counts as silence. */
  async *#receive(signal: AbortSignal, silence: AbortController): AsyncGenerator<Buffer> {
    const { kind, name, query } = this.#request;
    const path =
      kind === "kv"
        ? buildKvUrlPath(name).replace("/v1/", "/v1/changes/")
        : `/v1/changes/service/${encodeURIComponent(name)}`;
    const chunks = this.#client.stream(path, {
      query: { ...query, index: this.#index },
      signal: AbortSignal.any([signal, silence.signal]),
    });
    const giveUp = (): void => silence.abort();
    let timer = new Timer(SILENCE_TIMEOUT_MS, giveUp);
    try {
      for await (const chunk of chunks) {
        timer[Symbol.dispose]();
        yield chunk;
        timer = new Timer(SILENCE_TIMEOUT_MS, giveUp);
      }
    } catch (cause) {
      if (!silence.signal.aborted) throw cause;
      throw new TransportError(`Get "${path}": no data for ${SILENCE_TIMEOUT_MS} ms`, { cause });
    } finally {
      timer[Symbol.dispose]();
    }
  }

  /** Yields the results of blocking queries, until it is time to try a stream again. */
  async *#poll(signal: AbortSignal): AsyncGenerator<JsonEvent> {
    const { kind, name, query } = this.#request;
    const { wait, timeoutMs } = BLOCKING_LIMITS[kind];
    const isKv = kind === "kv";
    const endpoint = {
      path: isKv ? buildKvUrlPath(name) : `/v1/health/service/${encodeURIComponent(name)}`,
      query: { ...query, wait, recurse: isKv },
      blocking: "index",
      mayBeAbsent: isKv,
    } as const;
    const retryStream = createTimeoutSignal(FALLBACK_MS);
    let previous: string | undefined;
    while (!retryStream.aborted || !this.#canStream) {
      const options = { index: previous, signal, timeoutMs };
      const { value, index } = await runBlockingQuery(this.#client, endpoint, options);
      this.#index = undefined;
      this.#hasSynced = true;
      yield { type: "reset", reason: "no-stream" };
      yield { type: "list", entries: asList(value) };
      yield { type: "synced", index };
      if (index === previous) await sleepUnlessAborted(UNCHANGED_DELAY_MS, signal);
      previous = index;
    }
  }
}

/** Reports whether a stream was refused for a lasting reason. Older servers cause status 501. */
function isRefusal(error: unknown): boolean {
  return error instanceof StatusError && (error.status === 501 || !isTransient(error));
}

/** Returns `undefined` for an unknown event. Throws `StatusError` for the last one of a stream. */
function decodeEvent(fields: ServerEvent): JsonEvent | undefined {
  const type = fields.get("event");
  const index = fields.get("id") ?? "";
  const data = asJsonObject(parseSingleJsonValue(fields.get("data") ?? ""));
  switch (type) {
    case "reset":
      return { type, reason: asString(data["Reason"]) };
    case "list":
      return { type, entries: asList(data["Entries"]) };
    case "change":
      return { type, index, changes: asList(data["Changes"]) };
    case "synced":
    case "progress":
      return { type, index };
    case "end":
      throw new StatusError(Number(data["Status"]), asString(data["Message"]));
    default:
      return undefined;
  }
}

function asList(value: JsonValue | undefined): readonly JsonValue[] {
  return isJsonArray(value) ? value : [];
}

/** The fields of a server-sent event, such as `event`, `id` and `data`. */
type ServerEvent = ReadonlyMap<string, string>;

/** Parses server-sent events whose data is one line. Drops an incomplete last event. */
export async function* parseServerEvents(
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<ServerEvent, void, undefined> {
  let fields = new Map<string, string>();
  const partialLine: Buffer[] = [];
  for await (let chunk of chunks) {
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE)) {
      const line = Buffer.concat([...partialLine.splice(0), chunk.subarray(0, end)]).toString();
      chunk = chunk.subarray(end + 1);
      const colon = line.indexOf(":");
      if (colon > 0) fields.set(line.slice(0, colon), line.slice(colon + 1).trim());
      if (line.trim() !== "") continue;
      if (fields.has("data")) yield fields;
      fields = new Map();
    }
    partialLine.push(chunk);
  }
}
