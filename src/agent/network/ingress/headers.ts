import type { IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";

/**
 * Hop-by-hop headers (RFC 9110 §7.6.1). Node.js reapplies chunked encoding when it forwards a body.
 */
const HOP_HEADERS = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "proxy-authorization",
  "upgrade",
]);
const RESPONSE_OMITTED = new Set([...HOP_HEADERS, "transfer-encoding"]);
/** The proxy sets these headers itself, so that a client cannot claim another address. */
const REQUEST_OMITTED = new Set([
  ...HOP_HEADERS,
  "expect",
  "forwarded",
  "host",
  "x-forwarded-for",
  "x-forwarded-host",
  "x-forwarded-port",
  "x-forwarded-proto",
  "x-real-ip",
]);
/**
 * Headers that delimit the request body. They must be forwarded, or the task would parse the body
 * as another request.
 */
const FRAMING_HEADERS = new Set(["content-length", "transfer-encoding"]);

/** The target of a request: its host, and its path including the query string. */
export interface RequestTarget {
  readonly authority: string;
  readonly path: string;
}

/**
 * Returns a request's target, or `undefined` if it is invalid. Dot segments are resolved, so that a
 * task never receives a path outside its route.
 */
export function parseTarget({ url = "", headers }: IncomingMessage): RequestTarget | undefined {
  const authority = headers.host ?? "";
  const isPath = url.startsWith("/");
  if (isPath && !/[/\\](\.|%2e)/i.test(url)) return { authority, path: url };
  const absolute = isPath ? `http://host${url}` : url;
  if (!/^https?:/i.test(absolute) || !URL.canParse(absolute)) return undefined;
  const { host, pathname, search } = new URL(absolute);
  return { authority: isPath ? authority : host, path: pathname + search };
}

/** Returns the headers to send to a task, as alternating names and values. */
export function buildRequestHeaders(request: IncomingMessage, authority: string): string[] {
  const { socket } = request;
  const client = (socket.remoteAddress ?? "").replace(/^::ffff:/, "");
  const headers = copyHeaders(request, REQUEST_OMITTED);
  headers.unshift("Host", authority);
  headers.push("X-Forwarded-For", client, "X-Real-Ip", client, "X-Forwarded-Host", authority);
  headers.push("X-Forwarded-Port", String(socket.localPort));
  headers.push("X-Forwarded-Proto", socket instanceof TLSSocket ? "https" : "http");
  // Node.js would otherwise send an empty chunked body, which simple servers reject.
  if (!hasFraming(request) && request.method !== "GET" && request.method !== "HEAD")
    headers.push("Content-Length", "0");
  return headers;
}

/** Returns the headers to send to the client, as alternating names and values. */
export function buildResponseHeaders(response: IncomingMessage): string[] {
  return copyHeaders(response, RESPONSE_OMITTED);
}

export function hasBody(request: IncomingMessage): boolean {
  return hasFraming(request) && request.headers["content-length"] !== "0";
}

function hasFraming({ headers }: IncomingMessage): boolean {
  return headers["content-length"] !== undefined || headers["transfer-encoding"] !== undefined;
}

function copyHeaders(
  { rawHeaders, headers }: IncomingMessage,
  omitted: ReadonlySet<string>,
): string[] {
  const named =
    headers.connection
      ?.toLowerCase()
      .split(",")
      .map((name) => name.trim()) ?? [];
  const copy: string[] = [];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] ?? "";
    const key = name.toLowerCase();
    const isOmitted = omitted.has(key) || (named.includes(key) && !FRAMING_HEADERS.has(key));
    if (!isOmitted) copy.push(name, rawHeaders[at + 1] ?? "");
  }
  return copy;
}
