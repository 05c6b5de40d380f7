import type { Socket } from "node:net";
import { enableSharedReadBuffer, type JsonStream } from "../../../lib/platform/index.ts";
import type { HttpContext } from "../context.ts";
import { dispatchBufferedApiRequest, handleRequestError } from "../dispatch.ts";
import { FAST_PATH_MAX_UNSENT_BYTES, READ_HEADER_TIMEOUT_MS } from "../limits.ts";
import { QueryParams } from "../query.ts";
import { HttpApiRequest, type RequestTransportInfo } from "../request.ts";
import { recordRequest } from "../request-log.ts";
import { resolveRequestTarget } from "../resolve.ts";
import {
  type EncodedResponse,
  ResponseEncoder,
  type ResponseFormat,
} from "../responses/response-encoder.ts";
import { isJsonStream, type RouteResponse } from "../responses/route-response.ts";
import { createChunkedBodyWriter, sendListBody } from "../responses/send-list.ts";
import type { Route } from "../route.ts";
import {
  type FastPathHeaders,
  type FastPathRequest,
  normalizeRequestLine,
  parseFastPathRequest,
} from "./fast-path-request.ts";
import { getStatusLineByte, probeHalfOpenConnection } from "./half-open.ts";
import { normalizeRequestHeaders } from "./normalize-headers.ts";
import { formatProtocolError } from "./protocol-errors.ts";

/** High-traffic paths that the fast path serves. Their only streams are large lists. */
const FAST_PATH_PREFIXES = [
  "/v1/kv/",
  "/v1/txn",
  "/v1/session/",
  "/v1/catalog/",
  "/v1/health/",
  "/v1/expiry/",
];

/**
 * Serves simple requests without node:http, at half the cost. If a socket read contains anything
 * other than one complete, simple request, node:http takes over the connection permanently. Both
 * paths produce byte-identical responses.
 */
export class HttpFastPathServer {
  readonly #context: HttpContext;
  readonly #handOff: (socket: Socket) => void;
  readonly #open = new Set<FastPathConnection>();
  readonly #writer: ResponseEncoder;

  /** `handOff` transfers a connection to node:http. */
  constructor(context: HttpContext, handOff: (socket: Socket) => void) {
    this.#context = context;
    this.#handOff = handOff;
    this.#writer = new ResponseEncoder(context);
  }

  accept(socket: Socket): void {
    const connection = new FastPathConnection(socket, this.#context, this.#writer, (bytes) => {
      this.#open.delete(connection);
      if (bytes === undefined) return;
      socket.unshift(bytes);
      this.#handOff(socket);
    });
    this.#open.add(connection);
  }

  /** Closes idle connections now, and busy ones after their current response. */
  closeIdle(): void {
    for (const connection of this.#open) connection.endWhenIdle();
  }

  closeAll(): void {
    for (const connection of this.#open) connection.destroy();
  }
}

class FastPathConnection implements RequestTransportInfo {
  method = "";
  url = "";
  readonly stream: AsyncIterable<Uint8Array> = NO_STREAM;
  readonly #socket: Socket;
  readonly #context: HttpContext;
  readonly #writer: ResponseEncoder;
  /**
   * Called once when the connection leaves the fast path. The argument holds the unprocessed bytes
   * for node:http, or is `undefined` if the socket closed.
   */
  readonly #leave: (bytes: Buffer | undefined) => void;
  readonly #readsShared: boolean;
  #headers: FastPathHeaders | undefined;
  #busy = false;
  /** True while a large list is being sent. */
  #streaming = false;
  #closing = false;
  /** True once the connection has been handed to node:http. */
  #handedOff = false;
  /**
   * Data received while a request was in progress. At most one chunk, because the socket is then
   * paused.
   */
  #waiting: Buffer | undefined;
  /**
   * Partially received request headers, and a timer that hands the connection to node:http if the
   * rest does not arrive in time.
   */
  #partialHead: { readonly bytes: Buffer; readonly late: Disposable } | undefined;
  #onDisconnect: (() => void) | undefined;
  /**
   * The number of bytes of the next response that have already been sent. Those bytes were sent
   * early to check whether a half-closed client is still reading.
   */
  #probedBytes = 0;

  constructor(
    socket: Socket,
    context: HttpContext,
    writer: ResponseEncoder,
    leave: (bytes: Buffer | undefined) => void,
  ) {
    this.#socket = socket;
    this.#context = context;
    this.#writer = writer;
    this.#leave = leave;
    this.#readsShared =
      !("encrypted" in socket) &&
      enableSharedReadBuffer(socket, this.#onSharedRead, context.routeContext.log);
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
    this.#onDisconnect = cancel;
  }

  sendContinue(): void {
    // The body has already been received.
  }

  endWhenIdle(): void {
    this.#closing = true;
    if (!this.#busy) this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /**
   * Handles data in the shared read buffer. If node:http has taken over the connection, pushes the
   * data to the socket's stream, from which the HTTP parser may read.
   */
  readonly #onSharedRead = (bytes: Buffer): boolean => {
    if (this.#handedOff) return this.#socket.push(Buffer.from(bytes));
    this.#onData(bytes);
    return true;
  };

  /** Handles received data. The chunk's buffer is reused, so it must be copied to be retained. */
  readonly #onData = (chunk: Buffer): void => {
    if (this.#busy) {
      this.#socket.pause();
      // Buffer the data until the current request completes. Pushing the data back into the stream
      // also delays the "end" event until the data has been processed.
      if (!this.#readsShared) this.#socket.unshift(chunk);
      else
        this.#waiting =
          this.#waiting === undefined ? Buffer.from(chunk) : Buffer.concat([this.#waiting, chunk]);
      return;
    }
    this.#context.clientLimits.excess.markBusy(this.#socket);
    const request =
      this.#partialHead === undefined ? parseFastPathRequest(chunk, this.#headers) : undefined;
    if (request === undefined || !this.#serve(request))
      this.#handOffWhenComplete(Buffer.from(chunk));
  };

  /** Transfers the connection to node:http once the request line and headers are complete. */
  #handOffWhenComplete(more: Buffer): void {
    const bytes =
      this.#partialHead === undefined ? more : Buffer.concat([this.#partialHead.bytes, more]);
    this.#partialHead?.late[Symbol.dispose]();
    this.#partialHead = undefined;
    const whole = normalizeRequestHeaders(bytes);
    if (whole !== undefined) return this.#handOff(normalizeRequestLine(whole));
    // If the rest of the head does not arrive in time, hand the connection to node:http, which
    // applies its own timeout.
    const late = this.#context.routeContext.platform.clock.after(READ_HEADER_TIMEOUT_MS, () =>
      this.#handOff(bytes),
    );
    this.#partialHead = { bytes, late };
  }

  /** A client that closed its sending side may still be reading (RFC 9293 §3.6). */
  readonly #onEnd = (): void => {
    if (this.#partialHead !== undefined) this.#socket.end(formatProtocolError());
    else this.endWhenIdle();
    if (this.#busy)
      probeHalfOpenConnection(this.#socket, this.#context.routeContext.platform.clock, () =>
        this.#busy && !this.#streaming ? getStatusLineByte(this.#probedBytes++) : undefined,
      );
  };

  readonly #onClose = (): void => {
    this.#partialHead?.late[Symbol.dispose]();
    this.#leave(undefined);
    this.#onDisconnect?.();
    this.#onDisconnect = undefined;
  };

  #handOff(bytes: Buffer): void {
    const socket = this.#socket;
    this.#handedOff = true;
    socket.removeListener("data", this.#onData);
    socket.removeListener("end", this.#onEnd);
    socket.removeListener("close", this.#onClose);
    socket.removeListener("error", ignore);
    this.#leave(bytes);
    socket.resume(); // The socket may have been paused because of a pipelined request.
  }

  /** Serves a request. Returns false if node:http must handle it instead. */
  #serve(request: FastPathRequest): boolean {
    const { routeContext, table } = this.#context;
    const resolved = resolveRequestTarget(request.target, table);
    if (
      resolved.kind !== "endpoint" ||
      !FAST_PATH_PREFIXES.some((path) => resolved.path.startsWith(path))
    )
      return false;
    const route = resolved.endpoint.byMethod.get(request.method);
    const query = QueryParams.parse(resolved.rawQuery);
    if (
      route === undefined ||
      query === undefined ||
      !acceptsBody(route, request.body, this.#context)
    )
      return false;
    this.method = request.method;
    this.url = request.target;
    this.#headers = request.headers;
    const call = new HttpApiRequest({ path: resolved.path, rest: resolved.rest, query }, this);
    call.body = request.body;
    this.#busy = true;
    const startedAt = routeContext.platform.clock.now();
    const format = {
      pretty: query.has("pretty") || routeContext.config.alwaysPretty,
      zip: request.headers.acceptsGzip,
    };
    dispatchBufferedApiRequest(route, call, routeContext, this.#context.gate, (response) => {
      this.#onDisconnect = undefined;
      let sending: Promise<void> | undefined;
      try {
        sending = this.#send(response, format);
      } catch (error) {
        // Formatting failed, so nothing was sent yet.
        sending = this.#send(handleRequestError(error, call, routeContext), {
          ...format,
          pretty: false,
        });
      }
      recordRequest(resolved.endpoint, call, response.status, startedAt, this.#context);
      if (sending === undefined) this.#next();
      else void sending.then(() => this.#next());
    });
    return true;
  }

  /** Sends a response. Returns `undefined` if it was sent synchronously. */
  #send(response: RouteResponse, format: ResponseFormat): Promise<void> | undefined {
    if (isJsonStream(response.body)) return this.#sendList(response, response.body, format);
    if (this.#socket.destroyed) return undefined;
    const written = this.#writer.write(response, format);
    if (written instanceof Promise) return written.then((bytes) => this.#write(bytes));
    if (written === undefined)
      this.#socket.destroy(); // Fast path routes have no other streams.
    else this.#write(written);
    return undefined;
  }

  async #sendList(
    response: RouteResponse,
    body: JsonStream,
    format: ResponseFormat,
  ): Promise<void> {
    if (this.#socket.destroyed) return body[Symbol.dispose]();
    this.#streaming = true;
    this.#write({ head: this.#writer.formatChunkedHead(response, format), body: undefined });
    const chunked = createChunkedBodyWriter(this.#socket);
    const closed = new Promise((resolve) => chunked.once("close", resolve));
    await sendListBody(body, chunked, format, this.#context.routeContext);
    await closed;
    this.#streaming = false;
  }

  #write({ head, body }: EncodedResponse): void {
    if (this.#socket.destroyed) return;
    if (body !== undefined) this.#socket.cork();
    if (typeof head === "string") this.#socket.write(head.slice(this.#probedBytes), "latin1");
    else this.#socket.write(this.#probedBytes === 0 ? head : head.subarray(this.#probedBytes));
    if (body !== undefined) {
      this.#socket.write(body);
      this.#socket.uncork();
    }
    if (this.#socket.writableLength > FAST_PATH_MAX_UNSENT_BYTES) this.#waitForReader();
  }

  /** Stops reading requests until the client has read the pending responses. */
  #waitForReader(): void {
    this.#socket.pause();
    this.#socket.once("drain", () => {
      if (this.#waiting === undefined) this.#socket.resume();
    });
  }

  #next(): void {
    this.#busy = false;
    this.#context.clientLimits.excess.markIdle(this.#socket);
    if (this.#socket.destroyed) return;
    if (this.#closing) this.#socket.end();
    else if (this.#waiting !== undefined) {
      const waiting = this.#waiting;
      this.#waiting = undefined;
      this.#handOffWhenComplete(waiting);
      if (!this.#handedOff) this.#socket.resume();
    } else if (!this.#readsShared && !this.#socket.writableNeedDrain) this.#socket.resume();
    else if (!this.#readsShared) this.#waitForReader();
  }
}

function acceptsBody(route: Route, body: Buffer, { routeContext }: HttpContext): boolean {
  if (route.body === undefined) return body.length === 0;
  return (
    route.body.kind === "collect" && body.length <= route.body.limit(routeContext.config).announced
  );
}

const NO_STREAM: AsyncIterable<Uint8Array> = {
  [Symbol.asyncIterator]: () => ({ next: () => Promise.resolve({ done: true, value: undefined }) }),
};

/** Ignores socket errors, because the `close` event that follows handles cleanup. */
function ignore(): void {}
