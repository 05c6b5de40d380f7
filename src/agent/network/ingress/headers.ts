import type { IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import type { HttpExchange } from "./exchange.ts";
import type { ResponseHead } from "./response-parser.ts";

/** Hop-by-hop headers (RFC 9110 §7.6.1). */
const HOP_HEADERS = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "proxy-authorization",
  "transfer-encoding",
  "upgrade",
]);
/**
 * Client headers that are not forwarded. The proxy sets its own values where needed, which prevents
 * address spoofing and request smuggling.
 */
const REQUEST_OMITTED = new Set([
  ...HOP_HEADERS,
  "content-length",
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
 * Task headers that are not copied. Trailers are discarded, and Node.js rejects a Trailer header in
 * a response that is not chunked.
 */
const RESPONSE_OMITTED = new Set([...HOP_HEADERS, "content-length", "trailer"]);

/** The target of a request: its host, and its path including the query string. */
export interface RequestTarget {
  readonly authority: string;
  readonly path: string;
}

/**
 * Returns a request's target, or `undefined` if it is invalid. Dot segments are resolved, so that a
 * task never receives a path outside its route.
 */
export function parseRequestTarget({
  url = "",
  headers,
}: IncomingMessage): RequestTarget | undefined {
  const authority = headers.host ?? "";
  const isPath = url.startsWith("/");
  if (isPath && !/[/\\](\.|%2e)/i.test(url)) return { authority, path: url };
  const absolute = isPath ? `http://host${url}` : url;
  if (!/^https?:/i.test(absolute) || !URL.canParse(absolute)) return undefined;
  const { host, pathname, search } = new URL(absolute);
  return { authority: isPath ? authority : host, path: pathname + search };
}

/** Returns the request line and the headers to send to a task, in Latin-1. */
export function buildRequestHead(
  { request, isUpgrade }: HttpExchange,
  { authority, path }: RequestTarget,
): string {
  const { socket, method, rawHeaders, headers } = request;
  const client = (socket.remoteAddress ?? "").replace(/^::ffff:/, "");
  const copied = copyHeaders(rawHeaders, headers.connection ?? "", REQUEST_OMITTED);
  let head = `${method} ${path} HTTP/1.1\r\nHost: ${authority}\r\n${formatHeaders(copied)}`;
  head += `X-Forwarded-For: ${client}\r\nX-Real-Ip: ${client}\r\n`;
  head += `X-Forwarded-Host: ${authority}\r\nX-Forwarded-Port: ${socket.localPort}\r\n`;
  head += `X-Forwarded-Proto: ${socket instanceof TLSSocket ? "https" : "http"}\r\n`;
  const connection = isUpgrade ? `Upgrade\r\nUpgrade: ${headers.upgrade ?? ""}` : "keep-alive";
  return `${head}${buildFramingHeader(request)}Connection: ${connection}\r\n\r\n`;
}

/** Returns a client's request line and headers without the Upgrade header, in Latin-1. */
export function buildHeadWithoutUpgrade(request: IncomingMessage): string {
  const { method, url, httpVersion, rawHeaders } = request;
  const copied = copyHeaders(rawHeaders, "", new Set(["upgrade"]));
  return `${method} ${url} HTTP/${httpVersion}\r\n${formatHeaders(copied)}\r\n`;
}

/** Formats alternating names and values as header lines. */
export function formatHeaders(rawHeaders: readonly string[]): string {
  let lines = "";
  for (let at = 0; at < rawHeaders.length; at += 2)
    lines += `${rawHeaders[at]}: ${rawHeaders[at + 1]}\r\n`;
  return lines;
}

/** Returns the headers to send to the client, as alternating names and values. */
export function buildResponseHeaders(head: ResponseHead): string[] {
  const headers = copyHeaders(head.rawHeaders, head.connection, RESPONSE_OMITTED);
  // Content-Length comes last, because Node.js corrupts or rejects a Content-Disposition header
  // that follows it and is not ASCII.
  if (head.contentLength !== undefined) headers.push("Content-Length", String(head.contentLength));
  return headers;
}

export function hasBody(request: IncomingMessage): boolean {
  return isChunked(request) || Number(request.headers["content-length"] ?? 0) > 0;
}

export function isChunked({ headers }: IncomingMessage): boolean {
  return headers["transfer-encoding"]?.toLowerCase().endsWith("chunked") ?? false;
}

/** Returns the `Content-Length` or `Transfer-Encoding` line of a request, or an empty string. */
function buildFramingHeader(request: IncomingMessage): string {
  const { method, headers } = request;
  if (isChunked(request)) return `Transfer-Encoding: ${headers["transfer-encoding"]}\r\n`;
  const length = headers["content-length"];
  if (length === undefined && (method === "GET" || method === "HEAD")) return "";
  return `Content-Length: ${length ?? 0}\r\n`;
}

/** Copies headers, except those in `omitted` and those that the Connection header names. */
function copyHeaders(
  rawHeaders: readonly string[],
  connection: string,
  omitted: ReadonlySet<string>,
): string[] {
  const options = connection.toLowerCase();
  const named = options.includes(",") ? options.split(",").map((name) => name.trim()) : [options];
  const copy: string[] = [];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] ?? "";
    const key = name.toLowerCase();
    if (!omitted.has(key) && !named.includes(key)) copy.push(name, rawHeaders[at + 1] ?? "");
  }
  return copy;
}
