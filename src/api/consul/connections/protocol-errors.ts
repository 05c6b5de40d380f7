import type { Duplex } from "node:stream";
import type { Context } from "koa";

/**
 * Formats the response that Go's server sends for a malformed request before closing the
 * connection.
 */
export function formatProtocolError(status = "400 Bad Request"): string {
  return `HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n${status}`;
}

/** Responds with 400 and closes the connection, for a request head that parsed but is invalid. */
export function rejectMalformedRequest(ctx: Context, reason?: string): void {
  ctx.respond = false;
  ctx.socket.end(
    formatProtocolError(reason === undefined ? undefined : `400 Bad Request: ${reason}`),
  );
}

const AMBIGUOUS = /^Duplicate Content-Length|can't be present/;

/** An error from Node's HTTP parser. */
interface ParserError extends Error {
  readonly code?: string;
  /** The parser's description of the problem. */
  readonly reason?: string;
  readonly rawPacket?: Buffer;
}

/**
 * Responds to requests that Node's parser rejects, as Go's server does. If a request is well-formed
 * but has an unrecognized method, `onUnknownMethod` builds the response, and the connection stays
 * open until the client sends more data.
 */
export function handleHttpParseError(
  error: ParserError,
  socket: Duplex,
  onUnknownMethod: (method: string, target: string) => string | undefined,
): void {
  if (
    !socket.writable ||
    error.code === "ECONNRESET" ||
    error.code === "ERR_HTTP_REQUEST_TIMEOUT"
  ) {
    socket.destroy();
    return;
  }
  if (error.code === "HPE_HEADER_OVERFLOW") {
    socket.end(formatProtocolError("431 Request Header Fields Too Large"));
    return;
  }
  if (error.code === "HPE_INVALID_VERSION") {
    socket.end(formatProtocolError("400 Bad Request: unsupported protocol version"));
    return;
  }
  // Reject requests with ambiguous framing. Go accepts some of them, but they allow request
  // smuggling behind a proxy (RFC 9112 §11.2).
  if (error.reason !== undefined && AMBIGUOUS.test(error.reason)) {
    socket.end(formatProtocolError(`400 Bad Request: ${error.reason}`));
    return;
  }
  const line = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+) ([^ \r\n]+) HTTP\/1\.[01]\r?\n/.exec(
    error.rawPacket?.toString("latin1") ?? "",
  );
  const response =
    error.code === "HPE_INVALID_METHOD" && line !== null
      ? onUnknownMethod(line[1] ?? "", line[2] ?? "")
      : undefined;
  if (response === undefined) {
    socket.end(formatProtocolError());
    return;
  }
  socket.write(response, "latin1");
}
