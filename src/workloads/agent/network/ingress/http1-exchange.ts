import {
  type IncomingHttpHeaders,
  type IncomingMessage,
  type ServerResponse,
  STATUS_CODES,
} from "node:http";
import type { Socket } from "node:net";
import type { HttpExchange, ResponseFraming } from "./exchange.ts";
import { formatHeaders, hasBody, toHeaderObject } from "./headers.ts";

/** An exchange with an HTTP/1.0 or HTTP/1.1 client. */
export class Http1Exchange implements HttpExchange {
  readonly method: string;
  readonly url: string;
  readonly authority: string | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly rawHeaders: readonly string[];
  readonly socket: Socket;
  readonly isUpgrade: boolean;
  readonly body: IncomingMessage | undefined;
  readonly response: ServerResponse;
  status = 0;

  constructor(request: IncomingMessage, response: ServerResponse, isUpgrade: boolean) {
    this.method = request.method ?? "";
    this.url = request.url ?? "";
    this.headers = request.headers;
    this.rawHeaders = request.rawHeaders;
    this.authority = countHostHeaders(this.rawHeaders) > 1 ? undefined : (this.headers.host ?? "");
    this.socket = request.socket;
    this.isUpgrade = isUpgrade;
    this.body = hasBody(this.headers) ? request : undefined;
    this.response = response;
  }

  get output(): Socket {
    return this.socket;
  }

  get hasSentHead(): boolean {
    return this.response.headersSent;
  }

  get isClosed(): boolean {
    return this.socket.destroyed;
  }

  sendInterim(status: number, headers: readonly string[]): void {
    const { response, socket } = this;
    if (response.req.httpVersionMinor === 0 || socket.writableNeedDrain) return;
    const statusLine = `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ""}`;
    // Node.js closes the connection after the response unless it knows that 100 was sent.
    if (status === 100) response.writeContinue();
    else socket.write(`${statusLine}\r\n${formatHeaders(headers)}\r\n`, "latin1");
  }

  sendHead(status: number, headers: string[], framing: ResponseFraming): boolean {
    try {
      this.response.writeHead(status, STATUS_CODES[status] ?? "unknown", headers);
      this.status = status;
    } catch {
      return false;
    }
    // A streaming response may not send its first data until much later. An empty write sends the
    // headers unchanged, whereas `flushHeaders` would encode them as UTF-8 a second time.
    if (framing === "streamed") this.response.write("", "latin1");
    return true;
  }

  end(trailers?: readonly string[]): void {
    try {
      if (trailers !== undefined) this.response.addTrailers(toHeaderObject(trailers));
    } catch {
      return this.abort();
    }
    this.response.end();
  }

  abort(): void {
    this.response.destroy();
  }
}

function countHostHeaders(rawHeaders: readonly string[]): number {
  let count = 0;
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at];
    if (name?.length === 4 && name.toLowerCase() === "host") count++;
  }
  return count;
}
