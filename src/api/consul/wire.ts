import type { Duplex } from "node:stream";
import type { Context } from "koa";

/** What Go's server says to what it cannot read, before it ends the connection. */
export function refusal(status = "400 Bad Request"): string {
  return `HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n${status}`;
}

/** Ends a connection whose request had a head that could be read, but not understood; `why` when there is more to say. */
export function refuse(ctx: Context, why?: string): void {
  ctx.respond = false;
  ctx.socket.end(refusal(why === undefined ? undefined : `400 Bad Request: ${why}`));
}

const AMBIGUOUS = /^Duplicate Content-Length|can't be present/;

/** What Node tells of a request that it could not parse. */
interface ParserError extends Error {
  readonly code?: string;
  /** In words, of what the parser refuses. */
  readonly reason?: string;
  readonly rawPacket?: Buffer;
}

/**
 * Answers what Node's parser refuses as Go's server does.
 * @param answerOdd takes a well-formed head whose method Node does not know; its answer is sent and the connection lives until its next byte
 */
export function onClientError(
  error: ParserError,
  socket: Duplex & { readonly bytesRead?: number },
  answerOdd: (method: string, target: string) => string | undefined,
): void {
  if (error.code === "ERR_HTTP_REQUEST_TIMEOUT") {
    // a connection that is only kept ready has sent nothing: it may wait
    if (socket.bytesRead !== 0) socket.destroy();
    return;
  }
  if (!socket.writable || error.code === "ECONNRESET") {
    socket.destroy();
    return;
  }
  if (error.code === "HPE_HEADER_OVERFLOW") {
    socket.end(refusal("431 Request Header Fields Too Large"));
    return;
  }
  if (error.code === "HPE_INVALID_VERSION") {
    socket.end(refusal("400 Bad Request: unsupported protocol version"));
    return;
  }
  // Go takes some of these. A server behind a proxy must not: the two could see different requests in the same bytes (RFC 9112 §11.2).
  if (error.reason !== undefined && AMBIGUOUS.test(error.reason)) {
    socket.end(refusal(`400 Bad Request: ${error.reason}`));
    return;
  }
  const line = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+) ([^ \r\n]+) HTTP\/1\.[01]\r?\n/.exec(error.rawPacket?.toString("latin1") ?? "");
  const answer = error.code === "HPE_INVALID_METHOD" && line !== null ? answerOdd(line[1] ?? "", line[2] ?? "") : undefined;
  if (answer === undefined) {
    socket.end(refusal());
    return;
  }
  socket.write(answer, "latin1");
  socket.once("data", () => socket.destroy()); // the parser cannot go on behind its error
}
