import type { Clock, JsonStream } from "../../../lib/platform/index.ts";
import type { ErrorCode } from "../../../lib/util/errors.ts";
import { indentJson } from "../../../lib/util/json.ts";
import type { ReadMeta } from "../../../model/index.ts";

/** A response body that is streamed as it is produced. */
export interface StreamBody {
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** Text that is encoded once for many streams. */
export interface SharedChunk {
  readonly text: string;
  /** The text as an HTTP/1.1 chunk. */
  readonly framed: Buffer;
}

/** The output of a live stream. */
export interface EventStreamWriter {
  /** Sends text. Returns false, and discards the text, if the client is too far behind. */
  write(text: string): boolean;
  /** Like `write`, but accepts only a small backlog. The body must have `sharesChunks`. */
  writeShared(chunk: SharedChunk): boolean;
  /**
   * Calls `run` once all written data has been compressed, or immediately if gzip is off. Producers
   * wait for this callback so that slow compression is not mistaken for a slow client.
   */
  afterEncoding(run: () => void): void;
  /**
   * Sends part of a large event, and resolves when it has left the process. Must not overlap with
   * other writes or their compression. Rejects if the client leaves or stops reading.
   */
  writeAndWait(chunk: Buffer, clock: Clock): Promise<void>;
  /** Breaks the connection, so that the client discards an incomplete event. */
  abort(): void;
  /**
   * Ends the response and disposes of the listener. `lastText` is sent even if the backlog limit is
   * exceeded.
   */
  end(lastText: string): void;
}

/** A response body that is produced over time, such as a log or a stream of events. */
export interface EventStreamBody {
  /** Set if many clients receive the same bytes, which are therefore not compressed. */
  readonly sharesChunks?: true;
  listen(sink: EventStreamWriter): Disposable;
}

export type ResponseBody =
  | undefined
  | string
  | Uint8Array
  | StreamBody
  | EventStreamBody
  | JsonStream;

/** Returns true for the body of a large list, which must be either sent or disposed of. */
export function isJsonStream(body: ResponseBody): body is JsonStream {
  return typeof body === "object" && "next" in body;
}

/** The response that a route returns. Either Koa or the fast path sends it. */
export interface RouteResponse {
  readonly status: number;
  /** An empty string omits the `Content-Type` header. */
  readonly contentType: string;
  /** Additional headers, as alternating names and values. */
  readonly headers: readonly string[];
  /** `undefined` means no body. Unlike an empty body, it is never compressed. */
  readonly body: ResponseBody;
  /** True if the body is compact JSON, which is indented if the request specifies `pretty`. */
  readonly json: boolean;
  /** The code of the error that this response reports, if any. */
  readonly errorCode?: ErrorCode;
}

/** Returns the response body, indenting JSON if `pretty` is set. */
export function formatBody({ body, json }: RouteResponse, pretty: boolean): ResponseBody {
  if (!pretty || !json || (typeof body !== "string" && !(body instanceof Uint8Array))) return body;
  return `${indentJson(typeof body === "string" ? body : Buffer.from(body.buffer, body.byteOffset, body.byteLength).toString())}\n`;
}

const NO_HEADERS: readonly string[] = [];
/** Marks a response from which ACLs removed rows. */
export const FILTERED_BY_ACLS_HEADERS: readonly string[] = [
  "X-Consul-Results-Filtered-By-ACLs",
  "true",
];
const JSON_TYPE = "application/json";
const TEXT_TYPE = "text/plain; charset=utf-8";

/** Creates a response from compact JSON text. */
export function jsonResponse(
  text: string | Uint8Array | JsonStream,
  headers: readonly string[] = NO_HEADERS,
  status = 200,
): RouteResponse {
  return { status, contentType: JSON_TYPE, headers, body: text, json: true };
}

export const TRUE_RESPONSE = jsonResponse("true");
export const FALSE_RESPONSE = jsonResponse("false");

export function textResponse(
  status: number,
  text: string,
  headers: readonly string[] = NO_HEADERS,
): RouteResponse {
  return { status, contentType: TEXT_TYPE, headers, body: text, json: false };
}

export function emptyResponse(
  status: number,
  headers: readonly string[] = NO_HEADERS,
): RouteResponse {
  return { status, contentType: "", headers, body: undefined, json: false };
}

export function bytesResponse(
  contentType: string,
  body: Uint8Array | StreamBody | EventStreamBody | string,
  headers: readonly string[] = NO_HEADERS,
): RouteResponse {
  return { status: 200, contentType, headers, body, json: false };
}

/**
 * Returns the metadata headers of a read. Like Consul, it reports index 0 as 1, because clients
 * treat 0 as "no index".
 */
export function buildQueryMetaHeaders(meta: ReadMeta): string[] {
  const headers = [
    "X-Consul-Index",
    meta.index === 0 ? "1" : String(meta.index),
    "X-Consul-Knownleader",
    meta.knownLeader ? "true" : "false",
    "X-Consul-Lastcontact",
    meta.lastContactMs === 0 ? "0" : String(Math.trunc(meta.lastContactMs)),
    "X-Consul-Query-Backend",
    "blocking-query",
  ];
  return meta.filteredByAcls === true ? headers.concat(FILTERED_BY_ACLS_HEADERS) : headers;
}

/** Returns the header with a write's index, if the servers reported one. */
export function buildWriteHeaders(index: number | boolean | undefined): readonly string[] {
  return typeof index === "number" ? ["X-Kvorum-Index", String(index)] : NO_HEADERS;
}
