import type { ServerResponse } from "node:http";
import type { Context } from "koa";
import { editResponseHead, isKeptAlive, type Logger } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { waitForDrain } from "../../../lib/util/async/drain.ts";
import { countSentProbeBytes } from "../connections/half-open.ts";
import { encodeHeaderValue } from "../header-value.ts";
import { createStreamCompressor, sendEventStreamBody } from "./event-stream.ts";
import { acceptsGzip, compressWithCache } from "./gzip.ts";
import { formatBody, isJsonStream, type RouteResponse, type StreamBody } from "./route-response.ts";
import { type SendListContext, sendListBody } from "./send-list.ts";

const EMPTY_BODY = Buffer.alloc(0);
const HTML_ENTITIES: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&#34;",
  "'": "&#39;",
};

/** Options that apply to every response. */
export interface ResponseOptions {
  /** `http_config.response_headers`, as alternating names and values. */
  readonly extraHeaders: readonly string[];
}

interface SendContext {
  readonly responseOptions: ResponseOptions;
  readonly routeContext: SendListContext;
}

/**
 * Sets the response of an API route, indented if `pretty` and compressed if the client accepts
 * gzip.
 */
export async function setRouteResponse(
  ctx: Context,
  response: RouteResponse,
  pretty: boolean,
  { responseOptions, routeContext }: SendContext,
): Promise<void> {
  let body = formatBody(response, pretty);
  const isShared = typeof body === "object" && "sharesChunks" in body;
  const zip = body !== undefined && !isShared && acceptsGzip(ctx.get("Accept-Encoding"));
  if (zip && (typeof body === "string" || body instanceof Uint8Array) && body.length > 0)
    body = await compressWithCache(body);
  if (zip) ctx.set("Content-Encoding", "gzip");
  if (response.contentType !== "") ctx.set("Content-Type", response.contentType);
  ctx.set("Vary", "Accept-Encoding");
  appendHeaders(ctx, response.headers);
  appendHeaders(ctx, responseOptions.extraHeaders);
  if (body === undefined || typeof body === "string" || body instanceof Uint8Array)
    return setResponse(ctx, response.status, {}, body);
  ctx.status = response.status;
  if (ctx.res.destroyed) return isJsonStream(body) ? body[Symbol.dispose]() : undefined;
  // Bypass Koa for streaming responses, which must send their headers before the first chunk and
  // measure the client's backlog on the socket.
  ctx.respond = false;
  writeResponseHeaders(ctx.res, routeContext.log);
  // Avoid `flushHeaders`, because it would encode the header bytes as UTF-8 a second time.
  ctx.res.write(EMPTY_BODY);
  if (isJsonStream(body)) void sendListBody(body, ctx.res, { pretty, zip }, routeContext);
  else if ("chunks" in body) void sendStream(body, ctx.res, zip);
  else sendEventStreamBody(body, ctx.res, zip);
}

/** Sets a complete response. Unlike Koa's default, it has no `Content-Type` unless one was set. */
export function setResponse(
  ctx: Context,
  status: number,
  headers: Record<string, string> = {},
  body: string | Uint8Array = EMPTY_BODY,
): void {
  ctx.status = status;
  ctx.set(headers);
  const hasType = ctx.res.hasHeader("Content-Type");
  // Convert the body to a buffer. With a string body, Node would write the headers in the body's
  // encoding.
  ctx.body =
    typeof body === "string"
      ? Buffer.from(body)
      : Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  if (!hasType) ctx.remove("Content-Type");
}

/** Sets a 301 response that matches Go's: only GET and HEAD get a link in the body. */
export function setRedirect(ctx: Context, location: string): void {
  if (ctx.method !== "GET" && ctx.method !== "HEAD")
    return setResponse(ctx, 301, { Location: location });
  const href = location.replace(/[&<>"']/g, (character) => HTML_ENTITIES[character] ?? character);
  setResponse(
    ctx,
    301,
    { "Content-Type": "text/html; charset=utf-8", Location: location },
    `<a href="${href}">Moved Permanently</a>.\n\n`,
  );
}

/** Adds alternating header names and values to the response. */
export function appendHeaders(ctx: Context, headers: readonly string[]): void {
  for (let at = 0; at < headers.length; at += 2)
    ctx.res.appendHeader(headers[at] ?? "", encodeHeaderValue(headers[at + 1] ?? ""));
}

/**
 * Finalizes the status line and headers as Go's server does: `Connection` appears only if it
 * differs from the protocol's default, and an HTTP/1.0 request gets an HTTP/1.0 response.
 */
export function writeResponseHeaders(response: ServerResponse, log: Logger): void {
  if (response.headersSent) return;
  const { httpVersionMinor } = response.req;
  if (httpVersionMinor === 1 && isKeptAlive(response) && !response.hasHeader("Connection"))
    response.removeHeader("Connection");
  response.writeHead(response.statusCode);
  const bytesSent = countSentProbeBytes(response);
  if (httpVersionMinor !== 0 && bytesSent === 0) return;
  const isEdited = editResponseHead(response, (head) =>
    (httpVersionMinor === 0 ? head.replace(/^HTTP\/1\.1/, "HTTP/1.0") : head).slice(bytesSent),
  );
  if (!isEdited) {
    log.warn(
      "Cannot adjust the status line for an HTTP/1.0 or half-closed client on this version of Node",
    );
    if (bytesSent > 0) response.destroy();
  }
}

/**
 * Streams a body. An error destroys the connection, so that the client cannot mistake a truncated
 * body for a complete one.
 */
async function sendStream(flow: StreamBody, response: ServerResponse, zip: boolean): Promise<void> {
  const out = zip ? createStreamCompressor(response) : response;
  if (out !== response) out.pipe(response);
  try {
    for await (const chunk of flow.chunks) {
      if (response.destroyed) return;
      if (!out.write(chunk)) await waitForDrain(out, response);
    }
    out.end();
  } catch (error) {
    abortResponse(response, error);
  }
}

function abortResponse(response: ServerResponse, error: unknown): void {
  crashOnBug(error);
  response.destroy(error instanceof Error ? error : undefined);
}
