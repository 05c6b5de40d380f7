import type { IncomingHttpHeaders } from "node:http";
import type { Client } from "./client.ts";
import type { HttpExchange } from "./exchange.ts";

// Lists of headers alternate between names and values.

/** Hop-by-hop headers (RFC 9110 §7.6.1). */
const HOP_HEADERS = [
  "connection",
  "http2-settings",
  "keep-alive",
  "proxy-connection",
  "proxy-authorization",
  "te",
  "transfer-encoding",
  "upgrade",
];
/** Forwarding headers that the proxy sets on every request. */
const REPLACED_HEADERS = [
  "x-forwarded-for",
  "x-forwarded-host",
  "x-forwarded-port",
  "x-forwarded-proto",
  "x-forwarded-prefix",
  "x-real-ip",
];
/** Forwarding headers that only a trusted proxy may send. */
const TRUSTED_HEADERS = [
  "forwarded",
  "x-forwarded-method",
  "x-forwarded-scheme",
  "x-forwarded-server",
  "x-forwarded-ssl",
  "x-forwarded-tls-client-cert",
  "x-forwarded-tls-client-cert-info",
  "x-forwarded-uri",
];
/** The proxy sets its own values where needed, which prevents spoofing and request smuggling. */
const PROXY_OMITTED = new Set([...HOP_HEADERS, ...REPLACED_HEADERS, "content-length", "host"]);
const CLIENT_OMITTED = new Set([...PROXY_OMITTED, ...TRUSTED_HEADERS]);
/** Node.js rejects a Trailer header in a response that is not chunked. */
const RESPONSE_OMITTED = new Set([...HOP_HEADERS, "content-length", "trailer"]);

interface ForwardingDetails {
  readonly client: Client;
  readonly authority: string;
  /** The part of the path that was removed, or an empty string. */
  readonly prefix: string;
  /** Whether the Authorization header was meant for the proxy. */
  readonly omitsCredentials: boolean;
}

/** Returns the headers to send to a task, without those for the host, framing and connection. */
export function buildRequestHeaders(
  { socket, rawHeaders, headers }: HttpExchange,
  { client, authority, prefix, omitsCredentials }: ForwardingDetails,
): readonly string[] {
  const omitted = client.isProxied ? PROXY_OMITTED : CLIENT_OMITTED;
  const named = `${headers.connection ?? ""}${omitsCredentials ? ",authorization" : ""}`;
  const copied = copyHeaders(rawHeaders, named, omitted);
  const trusted: IncomingHttpHeaders | undefined = client.isProxied ? headers : undefined;
  const hops = trusted?.["x-forwarded-for"];
  copied.push("X-Forwarded-For", hops ? `${hops}, ${client.peer}` : client.peer);
  copied.push("X-Real-Ip", client.address || client.peer);
  copied.push("X-Forwarded-Host", String(trusted?.["x-forwarded-host"] ?? authority));
  const port = trusted && findOriginalPort(trusted, authority, client);
  copied.push("X-Forwarded-Port", String(port ?? socket.localPort));
  copied.push("X-Forwarded-Proto", client.usesTls ? "https" : "http");
  const prefixes = `${trusted?.["x-forwarded-prefix"] ?? ""}${prefix}`;
  if (prefixes !== "") copied.push("X-Forwarded-Prefix", prefixes);
  if (headers["te"]?.includes("trailers") === true) copied.push("TE", "trailers");
  return copied;
}

/** Returns the port on which a trusted proxy received a request, if its headers tell. */
function findOriginalPort(
  headers: IncomingHttpHeaders,
  authority: string,
  { usesTls }: Client,
): string | undefined {
  const stated = headers["x-forwarded-port"];
  if (stated !== undefined) return String(stated);
  if (headers["x-forwarded-proto"] === undefined) return undefined;
  const host = String(headers["x-forwarded-host"] ?? authority);
  return /:(\d+)$/.exec(host)?.[1] ?? (usesTls ? "443" : "80");
}

/** Returns the headers to send to the client. `connection` is the task's Connection header. */
export function buildResponseHeaders(
  rawHeaders: readonly string[],
  connection = "",
  contentLength?: number,
): string[] {
  const headers = copyHeaders(rawHeaders, connection, RESPONSE_OMITTED);
  // Content-Length comes last, because Node.js corrupts or rejects a Content-Disposition header
  // that follows it and is not ASCII.
  if (contentLength !== undefined) headers.push("Content-Length", String(contentLength));
  return headers;
}

export function formatHeaders(headers: readonly string[]): string {
  let lines = "";
  for (let at = 0; at < headers.length; at += 2) lines += `${headers[at]}: ${headers[at + 1]}\r\n`;
  return lines;
}

/** Converts headers for `node:http2`, which rejects repetitions of most. They are joined. */
export function toHeaderObject(headers: readonly string[]): Record<string, string | string[]> {
  const fields: Record<string, string | string[]> = Object.create(null);
  for (let at = 0; at < headers.length; at += 2) {
    const name = (headers[at] ?? "").toLowerCase();
    const value = (headers[at + 1] ?? "").replace(/(?<![ \t])[ \t]+$/, "");
    const previous = fields[name];
    if (previous === undefined) fields[name] = name === "set-cookie" ? [value] : value;
    else if (typeof previous !== "string") previous.push(value);
    else fields[name] = `${previous}${name === "cookie" ? ";" : ","} ${value}`;
  }
  return fields;
}

/** Converts headers from `node:http2` to a list without pseudo-headers. */
export function toHeaderList(fields: IncomingHttpHeaders): string[] {
  const headers: string[] = [];
  for (const name in fields) {
    const value = fields[name] ?? [];
    if (name.startsWith(":")) continue;
    if (typeof value === "string") headers.push(name, value);
    else for (const one of value) headers.push(name, one);
  }
  return headers;
}

/** Reports whether an HTTP/1 request has a body. */
export function hasBody(headers: IncomingHttpHeaders): boolean {
  const isChunked = headers["transfer-encoding"]?.toLowerCase().endsWith("chunked") ?? false;
  return isChunked || Number(headers["content-length"] ?? 0) > 0;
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
    // CGI and WSGI applications cannot tell X_Real_Ip from X-Real-Ip.
    const isOmitted = omitted.has(key.startsWith("x") ? key.replaceAll("_", "-") : key);
    if (!isOmitted && !named.includes(key)) copy.push(name, rawHeaders[at + 1] ?? "");
  }
  return copy;
}

/** Reports whether a request asks for server-sent events, or is a gRPC call, which may stream. */
export function asksForStream({ accept, "content-type": type }: IncomingHttpHeaders): boolean {
  return accept === "text/event-stream" || type?.startsWith("application/grpc") === true;
}
