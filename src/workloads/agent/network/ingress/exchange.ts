import { type IncomingHttpHeaders, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import type { Readable, Writable } from "node:stream";

/**
 * What follows a response's headers: nothing, a body whose length the headers state, or a body of
 * unknown length that may end with trailers.
 */
export type ResponseFraming = "none" | "sized" | "streamed";

/**
 * A client's request and the response to it, over HTTP/1 or HTTP/2. Lists of headers alternate
 * between names and values.
 */
export interface HttpExchange {
  readonly method: string;
  readonly url: string;
  /** The requested host and port, or `undefined` if the request names several. */
  readonly authority: string | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly rawHeaders: readonly string[];
  /** The client's connection. With HTTP/2, other exchanges share it. */
  readonly socket: Socket;
  /** Whether the client asked to switch protocols, for example to WebSocket. */
  readonly isUpgrade: boolean;
  /** The request's body, if it has one. If `isClosed` is true at its end, it is incomplete. */
  readonly body: Readable | undefined;
  /** Takes the response's body, and emits `close` when the exchange is over. */
  readonly response: Writable;
  /** The stream to cork in order to combine writes to `response`. */
  readonly output: Writable;
  /** The status that the client was sent, or 0 before that. */
  status: number;
  readonly hasSentHead: boolean;
  /** Whether the client has disconnected or cancelled the request. */
  readonly isClosed: boolean;
  /** Sends a 1xx response, unless the client cannot receive it. */
  sendInterim(status: number, headers: readonly string[]): void;
  /** Returns false if the status or the headers are invalid. */
  sendHead(status: number, headers: string[], framing: ResponseFraming): boolean;
  /** Completes the response. */
  end(trailers?: readonly string[]): void;
  /** Ends the exchange in a way that tells the client that the response is incomplete. */
  abort(): void;
}

/** Sends a plain-text response that the proxy generates. Does nothing if the client has left. */
export function sendTextResponse(
  exchange: HttpExchange,
  status: number,
  text: string,
  headers: readonly string[] = [],
): void {
  const length = String(Buffer.byteLength(text));
  const all = [...headers, "Content-Type", "text/plain; charset=utf-8", "Content-Length", length];
  if (!exchange.sendHead(status, all, "sized")) return exchange.abort();
  if (exchange.method !== "HEAD") exchange.response.write(text);
  exchange.end();
}

/** Sends a response whose text is its status, such as `404 Not Found`. */
export function sendStatusResponse(
  exchange: HttpExchange,
  status: number,
  headers?: readonly string[],
): void {
  sendTextResponse(exchange, status, `${status} ${STATUS_CODES[status]}\n`, headers);
}
