import type { ErrorCode } from "../../lib/util/errors.ts";
import { indentJson } from "../../lib/util/json.ts";
import type { ReadMeta } from "../../model/index.ts";

/** Bytes that flow while they are made. */
export interface Flow {
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** The output of a live stream. */
export interface LiveSink {
  /** Sends text. Returns false, and discards the text, if the client is too far behind. */
  write(text: string): boolean;
  /**
   * Calls `run` once everything written so far has been compressed, or immediately without gzip.
   * A producer that waits for this is never held responsible for the compressor's delay.
   */
  afterEncoding(run: () => void): void;
  /** Ends the response and disposes of the listener. `lastText` is sent whatever the backlog. */
  end(lastText: string): void;
}

/** A response body that is produced over time, such as a log or a stream of events. */
export interface Live {
  listen(sink: LiveSink): Disposable;
}

export type Body = undefined | string | Uint8Array | Flow | Live;

/** What a route gives back: a value, which either handler sends. */
export interface Answer {
  readonly status: number;
  /** Empty: no such header. */
  readonly contentType: string;
  /** Further headers, name and value in turn. */
  readonly headers: readonly string[];
  /** `undefined` is no body at all, which unlike an empty one is never compressed. */
  readonly body: Body;
  /** Compact JSON, to be laid out when the request asks for that. */
  readonly json: boolean;
  /** The code of the error that this response reports, if any. */
  readonly errorCode?: ErrorCode;
}

/** The body of an answer as its client wants it: JSON laid out when it is asked for `pretty`. */
export function laidOut({ body, json }: Answer, pretty: boolean): Body {
  if (!pretty || !json || (typeof body !== "string" && !(body instanceof Uint8Array))) return body;
  return `${indentJson(typeof body === "string" ? body : Buffer.from(body.buffer, body.byteOffset, body.byteLength).toString())}\n`;
}

export const NO_HEADERS: readonly string[] = [];
const JSON_TYPE = "application/json";
const TEXT_TYPE = "text/plain; charset=utf-8";

/** Compact JSON text as an answer of status 200. */
export function jsonAnswer(text: string | Uint8Array, headers: readonly string[] = NO_HEADERS, status = 200): Answer {
  return { status, contentType: JSON_TYPE, headers, body: text, json: true };
}

export const TRUE = jsonAnswer("true");
export const FALSE = jsonAnswer("false");

export function plainAnswer(status: number, text: string, headers: readonly string[] = NO_HEADERS): Answer {
  return { status, contentType: TEXT_TYPE, headers, body: text, json: false };
}

export function emptyAnswer(status: number, headers: readonly string[] = NO_HEADERS): Answer {
  return { status, contentType: "", headers, body: undefined, json: false };
}

export function bytesAnswer(contentType: string, body: Uint8Array | Flow | Live | string, headers: readonly string[] = NO_HEADERS): Answer {
  return { status: 200, contentType, headers, body, json: false };
}

/** The three headers of every read. Consul never says index 0: clients would take it for "no index". */
export function metaHeaders(meta: ReadMeta): string[] {
  return [
    "X-Consul-Index",
    meta.index === 0 ? "1" : String(meta.index),
    "X-Consul-Knownleader",
    meta.knownLeader ? "true" : "false",
    "X-Consul-Lastcontact",
    meta.lastContactMs === 0 ? "0" : String(Math.trunc(meta.lastContactMs)),
  ];
}
