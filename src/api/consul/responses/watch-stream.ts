import { isUtf8 } from "node:buffer";
import type { JsonStream } from "../../../lib/platform/index.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import type { ErrorCode } from "../../../lib/util/errors.ts";
import { quoteJson } from "../../../lib/util/json.ts";
import { RequestAccessPolicy } from "../access-policy.ts";
import { dispatchBufferedApiRequest } from "../dispatch.ts";
import { MAX_RESUMABLE_WATCHES, STREAM_HEARTBEAT_MS } from "../limits.ts";
import { QueryParams } from "../query.ts";
import { HttpApiRequest, type RequestTransportInfo } from "../request.ts";
import type { ResolvedTarget } from "../resolve.ts";
import type { Route, RouteContext } from "../route.ts";
import { SLOW_CLIENT_EVENT } from "./event-stream.ts";
import {
  type EventStreamBody,
  type EventStreamWriter,
  isJsonStream,
  type RouteResponse,
} from "./route-response.ts";
import { logListFailure } from "./send-list.ts";

/**
 * Maximum number of characters in a batch of events. Without this limit, a batch with thousands of
 * large responses could exceed the maximum string length.
 */
const MAX_EVENT_BATCH_CHARS = 256 * 1024 * 1024;
/**
 * Delay before a watch repeats a query that returned no change. After an error, such as a missing
 * leader, `WATCH_ERROR_RETRY_MS` applies instead.
 */
const WATCH_REQUERY_DELAY_MS = 100;
const WATCH_ERROR_RETRY_MS = 1_000;

const TOO_LARGE = quoteJson(
  `Pending results on this stream exceed ${MAX_EVENT_BATCH_CHARS / 2 ** 20} MiB in total`,
);

/** Transient errors, such as those during an election. Any other error ends the watch. */
const TRANSIENT_ERRORS = new Set<ErrorCode | undefined>([
  "no-leader",
  "not-leader",
  "leadership-lost",
  "timeout",
  "unavailable",
  "unknown-server",
]);

/** A read that a stream repeats to detect changes. */
export interface WatchSpec {
  /**
   * The watch's name in events, which is the exact text that the client used to request the watch.
   */
  readonly name: string;
  /** The path and query string of the GET request that this watch repeats. */
  readonly url: string;
  readonly route: Route;
  readonly where: ResolvedTarget & { readonly kind: "endpoint" };
  /** The last index that the client has seen, or 0 for none. */
  readonly index: number;
}

/**
 * Multiplexes blocking queries on one connection as server-sent events. Events caused by the same
 * change are sent in one write.
 */
export class WatchStream implements EventStreamBody {
  readonly #watched: readonly WatchSpec[];
  readonly #call: HttpApiRequest;
  readonly #context: RouteContext;

  constructor(watched: readonly WatchSpec[], call: HttpApiRequest, context: RouteContext) {
    this.#watched = watched;
    this.#call = call;
    this.#context = context;
  }

  listen(sink: EventStreamWriter): Disposable {
    const { clock } = this.#context.platform;
    let waiting = "";
    /**
     * Watches whose query has returned a change. Each query is sent again after its event has been
     * written.
     */
    let changed: WatchPoller[] = [];
    let closed = false;
    /** The large result that is being sent. Other events wait until it is complete. */
    let streaming: JsonStream | undefined;
    const sendWhenReady = (): void => sink.afterEncoding(send);
    let heartbeat = clock.after(STREAM_HEARTBEAT_MS, sendWhenReady);
    function send(): void {
      if (closed) return; // The client disconnected while a send was scheduled.
      if (streaming !== undefined) return;
      heartbeat[Symbol.dispose]();
      const text = waiting === "" ? ":\n\n" : waiting; // A comment serves as the heartbeat.
      waiting = "";
      if (!sink.write(text)) return sink.end(SLOW_CLIENT_EVENT);
      heartbeat = clock.after(STREAM_HEARTBEAT_MS, sendWhenReady);
      const again = changed;
      changed = [];
      clock.soon(() => {
        if (!closed) for (const one of again) one.poll();
      });
    }
    const emit: EmitEvent = (from, event, data) => {
      if (
        event === "change" &&
        waiting.length + data.length * from.watchers > MAX_EVENT_BATCH_CHARS
      )
        return from.reject(413, TOO_LARGE);
      if (event === "change") changed.push(from);
      if (waiting === "") clock.soon(sendWhenReady);
      waiting += `${formatEventHead(event)}${data}\n\n`.repeat(from.watchers);
    };
    function formatEventHead(event: string): string {
      const id =
        pollers.length > MAX_RESUMABLE_WATCHES
          ? ""
          : `id: ${pollers.map(({ index }) => index).join(".")}\n`;
      return `${id}event: ${event}\ndata: `;
    }
    async function sendLarge(body: JsonStream, begin: () => string): Promise<void> {
      await new Promise<void>((resolve) => sink.afterEncoding(resolve));
      const dataHead = begin();
      // The event's ID covers the events that are waiting, so they must precede it.
      const text = waiting + formatEventHead("change") + dataHead;
      waiting = "";
      await sink.writeAndWait(Buffer.from(text), clock);
      for (let chunk = await body.next(); chunk !== undefined; chunk = await body.next())
        await sink.writeAndWait(chunk, clock);
      waiting = `}\n\n${waiting}`;
      streaming = undefined;
      sendWhenReady();
    }
    const emitLarge: EmitLargeEvent = (from, body, begin) => {
      changed.push(from);
      // Drop the result and read it again later, so that it holds no old state while it waits.
      if (streaming !== undefined) return body[Symbol.dispose]();
      streaming = body;
      runInBackground(sendLarge(body, begin), (error) => {
        logListFailure(error, this.#context.log);
        sink.abort();
      });
    };
    const gate = new RequestAccessPolicy(this.#context.config);
    const reads = new Map<string, WatchPoller>();
    const pollers = this.#watched.map((watched) => {
      const key = `${watched.index} ${watched.name}`;
      const read =
        reads.get(key) ??
        new WatchPoller({
          watched,
          call: this.#call,
          context: this.#context,
          gate,
          emit,
          emitLarge,
        });
      reads.set(key, read);
      read.watchers += 1;
      return read;
    });
    for (const one of reads.values()) one.poll();
    return {
      [Symbol.dispose]: () => {
        closed = true;
        streaming?.[Symbol.dispose]();
        heartbeat[Symbol.dispose]();
        for (const one of reads.values()) one.stop();
      },
    };
  }
}

type EmitEvent = (
  from: WatchPoller,
  event: "change" | "refused" | "retrying" | "resumed",
  data: string,
) => void;

/**
 * Streams a `change` event and then polls again. `begin` is called if the event is sent, and
 * returns the event's data up to the body.
 */
type EmitLargeEvent = (from: WatchPoller, body: JsonStream, begin: () => string) => void;

interface WatchPollerOptions {
  readonly watched: WatchSpec;
  /** The request that opened the stream. All reads use its token and address. */
  readonly call: HttpApiRequest;
  readonly context: RouteContext;
  readonly gate: RequestAccessPolicy;
  readonly emit: EmitEvent;
  readonly emitLarge: EmitLargeEvent;
}

/** Runs one blocking query in a loop. The route handler treats each poller as a separate client. */
class WatchPoller implements RequestTransportInfo {
  readonly method = "GET";
  /** The stream's own request has passed that check. */
  readonly mayComeFromBrowser = false;
  readonly url: string;
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  readonly stream: AsyncIterable<Uint8Array>;
  index: number;
  /**
   * The number of times that the client requested this same watch. The duplicates share one query,
   * but each receives its own events.
   */
  watchers = 0;
  readonly #options: WatchPollerOptions;
  readonly #quotedName: string;
  #cancel: (() => void) | undefined;
  #pause: Disposable | undefined;
  #stopped = false;
  /** Whether the client has been told that this read is failing. */
  #retrying = false;
  /** Duplicates of this watch that still need a large result, which is read once for each. */
  #owedCopies = 0;

  constructor(options: WatchPollerOptions) {
    const { call, watched } = options;
    this.#options = options;
    this.#quotedName = quoteJson(watched.name);
    this.url = watched.url;
    this.remoteAddress = call.source.remoteAddress;
    this.remotePort = call.source.remotePort;
    this.stream = call.source.stream;
    this.index = watched.index;
  }

  get origin(): RequestTransportInfo["origin"] {
    return this.#options.call.source.origin;
  }

  header(name: string): string {
    const { call } = this.#options;
    return name === "x-consul-token" ? call.token : call.header(name);
  }

  onGone(cancel: () => void): void {
    this.#cancel = cancel;
  }

  sendContinue(): void {
    // A watched read has no body.
  }

  readonly poll = (): void => {
    const { watched, context, gate } = this.#options;
    const { path, rest, rawQuery } = watched.where;
    // Retry without blocking, so that the client learns promptly when the read succeeds again.
    const index = this.#retrying || this.#owedCopies > 0 ? 0 : this.index;
    // The first occurrence of a parameter takes precedence, so this value overrides the client's
    // `index`.
    const query = QueryParams.parse(`index=${index}&${rawQuery}`) ?? QueryParams.NONE;
    const call = new HttpApiRequest({ path, rest, query }, this);
    dispatchBufferedApiRequest(watched.route, call, context, gate, this.#onResponse);
  };

  stop(): void {
    this.#stopped = true;
    this.#pause?.[Symbol.dispose]();
    this.#cancel?.();
  }

  readonly #onResponse = (response: RouteResponse): void => {
    this.#cancel = undefined;
    const large = isJsonStream(response.body) ? response.body : undefined;
    if (this.#stopped) return large?.[Symbol.dispose]();
    const { emit, emitLarge, context } = this.#options;
    const { clock } = context.platform;
    if (TRANSIENT_ERRORS.has(response.errorCode)) {
      if (!this.#retrying)
        emit(this, "retrying", this.#formatEventData(response.status, formatEventBody(response)));
      this.#retrying = true;
      this.#pause = clock.after(WATCH_ERROR_RETRY_MS, this.poll);
      return;
    }
    const index = resultIndex(response);
    if (index === undefined) return this.reject(response.status, formatEventBody(response));
    const wasRetrying = this.#retrying;
    this.#retrying = false;
    if (index === this.index && this.#owedCopies === 0) {
      large?.[Symbol.dispose]();
      if (wasRetrying) emit(this, "resumed", this.#formatEventData(response.status, "null"));
      this.#pause = clock.after(WATCH_REQUERY_DELAY_MS, this.poll);
      return;
    }
    if (large !== undefined)
      return emitLarge(this, large, () => {
        this.index = index;
        this.#owedCopies = (this.#owedCopies || this.watchers) - 1;
        return this.#formatEventData(response.status, "").slice(0, -1);
      });
    this.index = index;
    this.#owedCopies = 0;
    emit(this, "change", this.#formatEventData(response.status, formatEventBody(response)));
  };

  /** Ends this watch with a `refused` event. `body` is JSON. */
  reject(status: number, body: string): void {
    this.#options.emit(this, "refused", this.#formatEventData(status, body));
  }

  #formatEventData(status: number, body: string): string {
    return `{"Watch":${this.#quotedName},"Status":${status},"Index":${this.index},"Body":${body}}`;
  }
}

/**
 * Returns the `X-Consul-Index` of a successful read. Returns `undefined` for an error response,
 * even if it has an index.
 */
function resultIndex({ status, errorCode, headers }: RouteResponse): number | undefined {
  const position = headers.indexOf("X-Consul-Index");
  const isResult = errorCode === undefined && (status === 200 || status === 404);
  return isResult && position !== -1 ? Number(headers[position + 1]) : undefined;
}

/**
 * Encodes a response body as the value of an event's `Body` field. JSON is embedded unchanged, and
 * other text becomes a JSON string. Bytes that are not valid UTF-8 become a base64 string, followed
 * by an `Encoding` field.
 */
function formatEventBody({ body, json }: RouteResponse): string {
  if (typeof body === "string") return json ? body : quoteJson(body);
  if (!(body instanceof Uint8Array)) return "null";
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  if (json) return bytes.toString();
  return isUtf8(bytes)
    ? quoteJson(bytes.toString())
    : `"${bytes.toString("base64")}","Encoding":"base64"`;
}
