import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import type { HttpExchange, ResponseFraming } from "./exchange.ts";
import { toHeaderList, toHeaderObject } from "./headers.ts";
import { CLIENT_IDLE_TIMEOUT_MS } from "./limits.ts";

/** An exchange on one stream of an HTTP/2 connection. */
export class Http2Exchange implements HttpExchange {
  readonly method: string;
  readonly url: string;
  readonly authority: string | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly rawHeaders: readonly string[];
  readonly socket: Socket;
  readonly isUpgrade = false;
  readonly body: ServerHttp2Stream | undefined;
  readonly response: ServerHttp2Stream;
  status = 0;
  #trailers: readonly string[] = [];

  constructor(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, socket: Socket) {
    const authority = headers[":authority"] ?? headers.host ?? "";
    this.method = headers[":method"] ?? "";
    this.url = headers[":path"] ?? "";
    this.authority = (headers.host ?? authority) === authority ? authority : undefined;
    this.headers = headers;
    this.rawHeaders = toHeaderList(headers);
    this.socket = socket;
    this.body = stream.endAfterHeaders || headers["content-length"] === "0" ? undefined : stream;
    this.response = stream;
    stream.on("error", ignoreError);
  }

  get output(): ServerHttp2Stream {
    return this.response;
  }

  get hasSentHead(): boolean {
    return this.response.headersSent;
  }

  get isClosed(): boolean {
    return this.response.closed || this.response.destroyed;
  }

  sendInterim(status: number, headers: readonly string[]): void {
    try {
      this.response.additionalHeaders({ ...toHeaderObject(headers), ":status": status });
    } catch {
      // The stream is closed or a header is invalid. The final response is unaffected.
    }
  }

  sendHead(status: number, headers: string[], framing: ResponseFraming): boolean {
    const stream = this.response;
    const fields = toHeaderObject(headers);
    fields[":status"] = String(status);
    // The proxy asks to close some connections, which HTTP/2 does not express with a header.
    if ("connection" in fields) delete fields["connection"];
    const waitForTrailers = framing === "streamed" && canHaveBody(this.method, status);
    try {
      stream.respond(fields, { endStream: framing === "none", waitForTrailers });
      this.status = status;
    } catch {
      return false;
    }
    if (waitForTrailers) stream.once("wantTrailers", () => this.#sendTrailers());
    return true;
  }

  end(trailers: readonly string[] = []): void {
    this.#trailers = trailers;
    this.response.end();
    // The stream stays open until the client has finished sending.
    if (!this.response.endAfterHeaders && !this.response.readableEnded)
      this.response.resume().setTimeout(CLIENT_IDLE_TIMEOUT_MS, () => this.abort());
  }

  abort(): void {
    // `close` would first mark the body as complete.
    this.response.destroy(new Error("The response is incomplete"));
  }

  #sendTrailers(): void {
    try {
      this.response.sendTrailers(toHeaderObject(this.#trailers));
    } catch {
      this.abort();
    }
  }
}

function canHaveBody(method: string, status: number): boolean {
  return method !== "HEAD" && status !== 204 && status !== 205 && status !== 304;
}

/** The `close` event follows every error. */
function ignoreError(): void {}
