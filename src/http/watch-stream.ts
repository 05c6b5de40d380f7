import { quoteJson } from "../base/json.ts";
import type { Answer, Live } from "./answer.ts";
import { Call, type CallSource } from "./call.ts";
import { Gate } from "./gate.ts";
import { JOURNAL_BEAT_MS, RESUMED_WATCHES, STREAM_EVENTS_MAX, WATCH_AGAIN_MS, WATCH_FAILED_MS } from "./limits.ts";
import { Query } from "./query.ts";
import type { Resolved } from "./resolve.ts";
import type { Route, RouteContext } from "./route.ts";
import { runCollected } from "./run.ts";

const TOO_LARGE = quoteJson(`The answers that are due on this stream exceed ${STREAM_EVENTS_MAX / 2 ** 20} MiB together`);

/** A read that a stream repeats whenever its answer has changed. */
export interface Watched {
  /** As the client wrote it, which is how it knows its answers. */
  readonly name: string;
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

  listen(write: (text: string) => boolean, end: () => void): Disposable {
    const { clock } = this.#context.platform;
    let waiting = "";
    /** Reads that have been answered. They ask again when their events are out. */
    let told: Followed[] = [];
    let closed = false;
    let beat = clock.after(JOURNAL_BEAT_MS, send);
    function send(): void {
      if (closed) return; // what was about to go out when the client went
      beat[Symbol.dispose]();
      const text = waiting === "" ? ":\n\n" : waiting; // a comment shows that the connection lives
      waiting = "";
      if (!write(text)) return end(); // too slow: it comes back with what it knows
      beat = clock.after(JOURNAL_BEAT_MS, send);
      const again = told;
      told = [];
      clock.soon(() => {
        if (!closed) for (const one of again) one.ask();
      });
    }
    const tell: Tell = (from, event, facts) => {
      if (event === "change" && waiting.length + facts.length * from.watchers > STREAM_EVENTS_MAX) return from.refuse(413, TOO_LARGE);
      if (event === "change") told.push(from);
      if (waiting === "") clock.soon(send);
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

type Tell = (from: Followed, event: "change" | "refused", facts: string) => void;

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

  constructor(options: FollowedOptions) {
    const { call, watched } = options;
    this.#options = options;
    this.#quotedName = quoteJson(watched.name);
    this.url = watched.name;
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
    // Of a parameter that is given twice the first counts.
    const query = Query.parse(`index=${this.index}&${rawQuery}`) ?? Query.NONE;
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
    const index = Number(answer.headers[answer.headers.indexOf("X-Consul-Index") + 1]);
    if (answer.status >= 500 || index === this.index) {
      this.#pause = context.platform.clock.after(answer.status >= 500 ? WATCH_FAILED_MS : WATCH_AGAIN_MS, this.ask);
      return;
    }
    if (Number.isNaN(index)) return this.refuse(answer.status, bodyOf(answer)); // every answer of a read has one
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

/** JSON as it is, other text as a JSON string. */
function bodyOf({ body, json }: Answer): string {
  if (body === undefined) return "null";
  const text = typeof body === "string" ? body : body instanceof Uint8Array ? Buffer.from(body.buffer, body.byteOffset, body.byteLength).toString() : "";
  return json ? text : quoteJson(text);
}
