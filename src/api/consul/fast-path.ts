import type { Socket } from "node:net";
import type { Answer } from "./answer.ts";
import { AnswerWriter, type Manner, type Written } from "./answer-writer.ts";
import { Call, type CallSource } from "./call.ts";
import { askHalfOpen, letterOfHead } from "./connections.ts";
import type { HttpContext } from "./context.ts";
import { EXPRESS_BACKLOG_BYTES, HEAD_TIMEOUT_MS } from "./limits.ts";
import { withPlainHead } from "./plain-head.ts";
import { type PlainHeaders, type PlainRequest, readPlain, withPlainLine } from "./plain-request.ts";
import { Query } from "./query.ts";
import { recordRequest } from "./request-log.ts";
import { resolve } from "./resolve.ts";
import type { Route } from "./route.ts";
import { failed, runCollected } from "./run.ts";
import { readShared } from "./shared-read.ts";
import { refusal } from "./wire.ts";

/** Where it is worth it: what programs ask thousands of times a second. Their answers are never streams. */
const EXPRESS_PATHS = ["/v1/kv/", "/v1/txn", "/v1/session/", "/v1/catalog/", "/v1/health/"];

/**
 * The fast path for plain requests: a connection's bytes are looked at before node:http sees them. As long as each chunk is one
 * whole request without anything unusual, it is answered here, at half the cost; at the first that is not, the connection is
 * handed to node:http for good, with that chunk. What is answered here is answered there in the same bytes.
 */
export class FastPath {
  readonly #context: HttpContext;
  readonly #handOn: (socket: Socket) => void;
  readonly #open = new Set<ExpressConnection>();
  readonly #writer: AnswerWriter;

  /** `handOn` gives a connection to node:http. */
  constructor(context: HttpContext, handOn: (socket: Socket) => void) {
    this.#context = context;
    this.#handOn = handOn;
    this.#writer = new AnswerWriter(context);
  }

  take(socket: Socket): void {
    const connection = new ExpressConnection(socket, this.#context, this.#writer, (bytes) => {
      this.#open.delete(connection);
      if (bytes === undefined) return;
      socket.unshift(bytes);
      this.#handOn(socket);
    });
    this.#open.add(connection);
  }

  /** Ends connections that wait for nothing; the others as soon as they are answered. */
  closeIdle(): void {
    for (const connection of this.#open) connection.endWhenIdle();
  }

  closeAll(): void {
    for (const connection of this.#open) connection.destroy();
  }
}

class ExpressConnection implements CallSource {
  method = "";
  url = "";
  readonly stream: AsyncIterable<Uint8Array> = NO_STREAM;
  readonly #socket: Socket;
  readonly #context: HttpContext;
  readonly #writer: AnswerWriter;
  /** Called once at the end of its life here: with bytes that node:http is to take, or without when the socket is gone. */
  readonly #leave: (bytes: Buffer | undefined) => void;
  readonly #readsShared: boolean;
  #headers: PlainHeaders | undefined;
  #busy = false;
  #closing = false;
  /** Handed to node:http. */
  #left = false;
  /** What came while a request was being answered: at most one chunk, since the connection is not read any more then. */
  #waiting: Buffer | undefined;
  /** A head that is not all there, and what hands it on when the rest is late. */
  #begun: { readonly bytes: Buffer; readonly late: Disposable } | undefined;
  #gone: (() => void) | undefined;
  /** Letters of the next head that went ahead of it. */
  #said = 0;

  constructor(socket: Socket, context: HttpContext, writer: AnswerWriter, leave: (bytes: Buffer | undefined) => void) {
    this.#socket = socket;
    this.#context = context;
    this.#writer = writer;
    this.#leave = leave;
    this.#readsShared = readShared(socket, this.#take, context.routeContext.log);
    if (!this.#readsShared) socket.on("data", this.#onData);
    socket.on("end", this.#onEnd);
    socket.on("close", this.#onClose);
    socket.on("error", ignore);
  }

  get remoteAddress(): string | undefined {
    return this.#socket.remoteAddress;
  }

  get remotePort(): number | undefined {
    return this.#socket.remotePort;
  }

  header(name: string): string {
    return this.#headers?.get(name) ?? "";
  }

  onGone(cancel: () => void): void {
    this.#gone = cancel;
  }

  invite(): void {
    // nobody waits to be asked: the body is there
  }

  endWhenIdle(): void {
    this.#closing = true;
    if (!this.#busy) this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /** What came into the shared buffer. A connection that was handed on gets it as its stream, should its parser leave that to the stream. */
  readonly #take = (bytes: Buffer): boolean => {
    if (this.#left) return this.#socket.push(Buffer.from(bytes));
    this.#onData(bytes);
    return true;
  };

  /** The chunk is not ours to keep. */
  readonly #onData = (chunk: Buffer): void => {
    if (this.#busy) {
      this.#socket.pause();
      // Unread data holds back the stream's "end" event, which would otherwise overtake the request.
      if (!this.#readsShared) this.#socket.unshift(chunk);
      else this.#waiting = this.#waiting === undefined ? Buffer.from(chunk) : Buffer.concat([this.#waiting, chunk]);
      return;
    }
    const request = this.#begun === undefined ? readPlain(chunk, this.#headers) : undefined;
    if (request === undefined || !this.#serve(request)) this.#pass(Buffer.from(chunk));
  };

  /** Hands a request to node:http as soon as its head is there. */
  #pass(more: Buffer): void {
    const bytes = this.#begun === undefined ? more : Buffer.concat([this.#begun.bytes, more]);
    this.#begun?.late[Symbol.dispose]();
    this.#begun = undefined;
    const whole = withPlainHead(bytes);
    if (whole !== undefined) return this.#handOn(withPlainLine(whole));
    const late = this.#context.routeContext.platform.clock.after(HEAD_TIMEOUT_MS, () => this.#handOn(bytes)); // which has a time of its own for it
    this.#begun = { bytes, late };
  }

  /** A client that has finished speaking may still be listening (RFC 9293 §3.6). */
  readonly #onEnd = (): void => {
    if (this.#begun !== undefined) this.#socket.end(refusal());
    else this.endWhenIdle();
    if (this.#busy) askHalfOpen(this.#socket, this.#context.routeContext.platform.clock, () => (this.#busy ? letterOfHead(this.#said++) : undefined));
  };

  readonly #onClose = (): void => {
    this.#begun?.late[Symbol.dispose]();
    this.#leave(undefined);
    this.#gone?.();
    this.#gone = undefined;
  };

  #handOn(bytes: Buffer): void {
    const socket = this.#socket;
    this.#left = true;
    socket.removeListener("data", this.#onData);
    socket.removeListener("end", this.#onEnd);
    socket.removeListener("close", this.#onClose);
    socket.removeListener("error", ignore);
    this.#leave(bytes);
    socket.resume(); // it was paused when something came ahead of its turn
  }

  /** False when it is for node:http after all. */
  #serve(request: PlainRequest): boolean {
    const { routeContext, table } = this.#context;
    const resolved = resolve(request.target, table);
    if (resolved.kind !== "endpoint" || !EXPRESS_PATHS.some((path) => resolved.path.startsWith(path))) return false;
    const route = resolved.endpoint.byMethod.get(request.method);
    const query = Query.parse(resolved.rawQuery);
    if (route === undefined || query === undefined || !takesBody(route, request.body, this.#context)) return false;
    this.method = request.method;
    this.url = request.target;
    this.#headers = request.headers;
    const call = new Call({ path: resolved.path, rest: resolved.rest, query }, this);
    call.body = request.body;
    this.#busy = true;
    const began = routeContext.platform.clock.now();
    const manner = { pretty: query.has("pretty") || routeContext.config.alwaysPretty, zip: request.headers.takesGzip };
    runCollected(route, call, routeContext, this.#context.gate, (answer) => {
      this.#gone = undefined;
      let sending: Promise<void> | undefined;
      try {
        sending = this.#send(answer, manner);
      } catch (error) {
        sending = this.#send(failed(error, call, routeContext), { ...manner, pretty: false }); // nothing was sent: the text could not be made
      }
      recordRequest(resolved.endpoint, call, answer.status, began, this.#context);
      if (sending === undefined) this.#next();
      else void sending.then(() => this.#next());
    });
    return true;
  }

  /** `undefined` when it has been sent. */
  #send(answer: Answer, manner: Manner): Promise<void> | undefined {
    if (this.#socket.destroyed) return undefined;
    const written = this.#writer.write(answer, manner);
    if (written instanceof Promise) return written.then((bytes) => this.#write(bytes));
    if (written === undefined)
      this.#socket.destroy(); // a stream: no route of these paths has one
    else this.#write(written);
    return undefined;
  }

  #write({ head, body }: Written): void {
    if (this.#socket.destroyed) return;
    if (body !== undefined) this.#socket.cork();
    this.#socket.write(this.#said === 0 ? head : head.subarray(this.#said));
    if (body !== undefined) {
      this.#socket.write(body);
      this.#socket.uncork();
    }
    if (this.#socket.writableLength > EXPRESS_BACKLOG_BYTES) this.#waitForReader();
  }

  /** A client that asks and does not read is not asked for more. */
  #waitForReader(): void {
    this.#socket.pause();
    this.#socket.once("drain", () => {
      if (this.#waiting === undefined) this.#socket.resume();
    });
  }

  #next(): void {
    this.#busy = false;
    if (this.#socket.destroyed) return;
    if (this.#closing) this.#socket.end();
    else if (this.#waiting !== undefined) {
      const waiting = this.#waiting;
      this.#waiting = undefined;
      this.#pass(waiting);
      if (!this.#left) this.#socket.resume();
    } else if (!this.#readsShared && !this.#socket.writableNeedDrain) this.#socket.resume();
    else if (!this.#readsShared) this.#waitForReader();
  }
}

function takesBody(route: Route, body: Buffer, { routeContext }: HttpContext): boolean {
  if (route.body.kind === "none") return body.length === 0;
  return route.body.kind === "collect" && body.length <= route.body.limit(routeContext.config).announced;
}

const NO_STREAM: AsyncIterable<Uint8Array> = { [Symbol.asyncIterator]: () => ({ next: () => Promise.resolve({ done: true, value: undefined }) }) };

/** Errors of a socket are followed by its close, which is dealt with. */
function ignore(): void {}
