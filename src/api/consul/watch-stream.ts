import { isUtf8 } from "node:buffer";
import type { ErrorCode } from "../../lib/util/errors.ts";
import { quoteJson } from "../../lib/util/json.ts";
import type { Answer, Live, LiveSink } from "./answer.ts";
import { Call, type CallSource } from "./call.ts";
import { Gate } from "./gate.ts";
import { JOURNAL_BEAT_MS, RESUMED_WATCHES, STREAM_EVENTS_MAX, WATCH_AGAIN_MS, WATCH_FAILED_MS } from "./limits.ts";
import { SLOW_CLIENT_EVENT } from "./live-response.ts";
import { Query } from "./query.ts";
import type { Resolved } from "./resolve.ts";
import type { Route, RouteContext } from "./route.ts";
import { runCollected } from "./run.ts";

const TOO_LARGE = quoteJson(`The answers that are due on this stream exceed ${STREAM_EVENTS_MAX / 2 ** 20} MiB together`);

/** Errors that pass by themselves, such as during an election. Any other error ends the read. */
const TRANSIENT_ERRORS = new Set<ErrorCode | undefined>(["no-leader", "not-leader", "leadership-lost", "timeout", "unavailable", "unknown-server"]);

/** A read that a stream repeats whenever its answer has changed. */
export interface Watched {
  /** As the client wrote it, which is how it knows its answers. */
  readonly name: string;
  /** The path and query of the equivalent plain read. */
  readonly url: string;
  readonly route: Route;
  readonly where: Resolved & { readonly kind: "endpoint" };
  /** The index that the client knows; 0: it knows nothing. */
  readonly index: number;
}

/** Many blocking queries on one connection, as server-sent events: those that one change answers go out in one piece. */
export class WatchStream implements Live {
  readonly #watched: readonly Watched[];
  readonly #call: Call;
  readonly #context: RouteContext;

  constructor(watched: readonly Watched[], call: Call, context: RouteContext) {
    this.#watched = watched;
    this.#call = call;
    this.#context = context;
  }

  listen(sink: LiveSink): Disposable {
    const { clock } = this.#context.platform;
    let waiting = "";
    /** Reads that have been answered. They ask again when their events are out. */
    let told: Followed[] = [];
    let closed = false;
    const sendWhenReady = (): void => sink.afterEncoding(send);
    let beat = clock.after(JOURNAL_BEAT_MS, sendWhenReady);
    function send(): void {
      if (closed) return; // what was about to go out when the client went
      beat[Symbol.dispose]();
      const text = waiting === "" ? ":\n\n" : waiting; // a comment shows that the connection lives
      waiting = "";
      if (!sink.write(text)) return sink.end(SLOW_CLIENT_EVENT);
      beat = clock.after(JOURNAL_BEAT_MS, sendWhenReady);
      const again = told;
      told = [];
      clock.soon(() => {
        if (!closed) for (const one of again) one.ask();
      });
    }
    const tell: Tell = (from, event, facts) => {
      if (event === "change" && waiting.length + facts.length * from.watchers > STREAM_EVENTS_MAX) return from.refuse(413, TOO_LARGE);
      if (event === "change") told.push(from);
      if (waiting === "") clock.soon(sendWhenReady);
      const id = followed.length > RESUMED_WATCHES ? "" : `id: ${followed.map(({ index }) => index).join(".")}\n`;
      waiting += `${id}event: ${event}\ndata: ${facts}\n\n`.repeat(from.watchers);
    };
    const gate = new Gate(this.#context.config);
    const reads = new Map<string, Followed>();
    const followed = this.#watched.map((watched) => {
      const key = `${watched.index} ${watched.name}`;
      const read = reads.get(key) ?? new Followed({ watched, call: this.#call, context: this.#context, gate, tell });
      reads.set(key, read);
      read.watchers += 1;
      return read;
    });
    for (const one of reads.values()) one.ask();
    return {
      [Symbol.dispose]: () => {
        closed = true;
        beat[Symbol.dispose]();
        for (const one of reads.values()) one.stop();
      },
    };
  }
}

type Tell = (from: Followed, event: "change" | "refused" | "retrying" | "resumed", facts: string) => void;

interface FollowedOptions {
  readonly watched: Watched;
  /** The request that began the stream: its token and address are those of all its reads. */
  readonly call: Call;
  readonly context: RouteContext;
  readonly gate: Gate;
  readonly tell: Tell;
}

/** Asks one read again and again; to its route it is a client of its own. */
class Followed implements CallSource {
  readonly method = "GET";
  readonly url: string;
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  readonly stream: AsyncIterable<Uint8Array>;
  index: number;
  /** How often the client has asked for just this: it is read once, and each gets its event. */
  watchers = 0;
  readonly #options: FollowedOptions;
  readonly #quotedName: string;
  #cancel: (() => void) | undefined;
  #pause: Disposable | undefined;
  #stopped = false;
  /** Whether the client has been told that this read is failing. */
  #retrying = false;

  constructor(options: FollowedOptions) {
    const { call, watched } = options;
    this.#options = options;
    this.#quotedName = quoteJson(watched.name);
    this.url = watched.url;
    this.remoteAddress = call.source.remoteAddress;
    this.remotePort = call.source.remotePort;
    this.stream = call.source.stream;
    this.index = watched.index;
  }

  get request(): CallSource["request"] {
    return this.#options.call.source.request;
  }

  header(name: string): string {
    const { call } = this.#options;
    return name === "x-consul-token" ? call.token : call.header(name);
  }

  onGone(cancel: () => void): void {
    this.#cancel = cancel;
  }

  invite(): void {
    // there is no body
  }

  readonly ask = (): void => {
    const { watched, context, gate } = this.#options;
    const { path, rest, rawQuery } = watched.where;
    // A retry does not block, so that the client learns promptly that the read works again.
    const index = this.#retrying ? 0 : this.index;
    // Of a parameter that is given twice the first counts.
    const query = Query.parse(`index=${index}&${rawQuery}`) ?? Query.NONE;
    runCollected(watched.route, new Call({ path, rest, query }, this), context, gate, this.#answered);
  };

  stop(): void {
    this.#stopped = true;
    this.#pause?.[Symbol.dispose]();
    this.#cancel?.();
  }

  readonly #answered = (answer: Answer): void => {
    this.#cancel = undefined;
    if (this.#stopped) return;
    const { tell, context } = this.#options;
    const { clock } = context.platform;
    if (TRANSIENT_ERRORS.has(answer.errorCode)) {
      if (!this.#retrying) tell(this, "retrying", this.#facts(answer.status, bodyOf(answer)));
      this.#retrying = true;
      this.#pause = clock.after(WATCH_FAILED_MS, this.ask);
      return;
    }
    const index = resultIndex(answer);
    if (index === undefined) return this.refuse(answer.status, bodyOf(answer));
    const wasRetrying = this.#retrying;
    this.#retrying = false;
    if (index === this.index) {
      if (wasRetrying) tell(this, "resumed", this.#facts(answer.status, "null"));
      this.#pause = clock.after(WATCH_AGAIN_MS, this.ask);
      return;
    }
    this.index = index;
    tell(this, "change", this.#facts(answer.status, bodyOf(answer)));
  };

  /** Ends this read; `body` is JSON. */
  refuse(status: number, body: string): void {
    this.#options.tell(this, "refused", this.#facts(status, body));
  }

  #facts(status: number, body: string): string {
    return `{"Watch":${this.#quotedName},"Status":${status},"Index":${this.index},"Body":${body}}`;
  }
}

/** Returns the index of a successful read. Some errors carry an index too, but are not results. */
function resultIndex({ status, errorCode, headers }: Answer): number | undefined {
  const position = headers.indexOf("X-Consul-Index");
  const isResult = errorCode === undefined && (status === 200 || status === 404);
  return isResult && position !== -1 ? Number(headers[position + 1]) : undefined;
}

/**
 * Returns the JSON that follows `"Body":`. JSON is embedded as it is and other text as a string.
 * Bytes that are not valid UTF-8 become a base64 string, followed by an `Encoding` field.
 */
function bodyOf({ body, json }: Answer): string {
  if (typeof body === "string") return json ? body : quoteJson(body);
  if (!(body instanceof Uint8Array)) return "null";
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  if (json) return bytes.toString();
  return isUtf8(bytes) ? quoteJson(bytes.toString()) : `"${bytes.toString("base64")}","Encoding":"base64"`;
}
