import { STATUS_CODES } from "node:http";
import { type Clock, formatHttpDate } from "../../../lib/platform/index.ts";
import type { HttpContext } from "../context.ts";
import { formatHeaderLines } from "../header-value.ts";
import { KV_LIST_CACHE_MAX_BYTES, MAX_STRING_RESPONSE_BYTES } from "../limits.ts";
import { compressWithCache } from "./gzip.ts";
import { formatBody, type RouteResponse } from "./route-response.ts";

/**
 * A serialized response. `head` holds the status line, the headers and, if it is ASCII, the body. A
 * string `head` must be written as Latin-1.
 */
export interface EncodedResponse {
  readonly head: string | Buffer;
  readonly body: Uint8Array | undefined;
}

/** The formatting and compression that the client requested. */
export interface ResponseFormat {
  readonly pretty: boolean;
  readonly zip: boolean;
  /** Whether the connection closes after the response. */
  readonly closes: boolean;
  readonly isHttp10: boolean;
}

/** A promise while a large body is being compressed, or `undefined` for a streaming body. */
type EncodeResult = EncodedResponse | Promise<EncodedResponse> | undefined;

/**
 * Serializes responses. Consecutive identical responses, such as those to blocking queries woken by
 * the same change, are serialized only once.
 */
export class ResponseEncoder {
  readonly #extraHeaders: string;
  /** Empty if the configuration sets `Connection`, because node:http then adds none. */
  readonly #closeHeader: string;
  readonly #date: HttpDate;
  #last:
    | {
        readonly response: RouteResponse;
        readonly format: ResponseFormat;
        readonly date: string;
        readonly encoded: EncodeResult;
      }
    | undefined;

  constructor({ routeContext, responseOptions }: HttpContext) {
    this.#extraHeaders = formatHeaderLines(responseOptions.extraHeaders);
    this.#closeHeader = /^connection:/im.test(this.#extraHeaders) ? "" : "Connection: close\r\n";
    this.#date = new HttpDate(routeContext.platform.clock);
  }

  /** Serializes a response. Throws if the body cannot be formatted. */
  write(response: RouteResponse, format: ResponseFormat): EncodeResult {
    const date = this.#date.text;
    const last = this.#last;
    const { pretty, zip, closes, isHttp10 } = format;
    if (
      last?.date === date &&
      last.format.pretty === pretty &&
      last.format.zip === zip &&
      last.format.closes === closes &&
      last.format.isHttp10 === isHttp10 &&
      isSameResponse(last.response, response)
    )
      return last.encoded;
    const text = formatBody(response, pretty);
    const encoded = this.#encode(response, text, format);
    const isLong =
      (typeof text === "string" || text instanceof Uint8Array) &&
      text.length > KV_LIST_CACHE_MAX_BYTES;
    // Do not keep a large body in memory.
    this.#last = isLong ? undefined : { response, format, date, encoded };
    return encoded;
  }

  /** Returns the status line and headers of a response whose length is not known yet. */
  formatStreamHead(response: RouteResponse, format: ResponseFormat): string {
    return this.#formatHead(response, undefined, format);
  }

  #encode(
    response: RouteResponse,
    text: RouteResponse["body"],
    format: ResponseFormat,
  ): EncodeResult {
    if (text === undefined)
      return { head: this.#formatHead(response, 0, { ...format, zip: false }), body: undefined };
    if (typeof text !== "string" && !(text instanceof Uint8Array)) return undefined;
    if (format.zip) return this.#encodeGzipped(response, text, format);
    if (text instanceof Uint8Array)
      return { head: this.#formatHead(response, text.length, format), body: text };
    const bytes = Buffer.byteLength(text);
    if (bytes !== text.length)
      return { head: this.#formatHead(response, bytes, format), body: Buffer.from(text) };
    const head = this.#formatHead(response, bytes, format) + text;
    return {
      head: bytes > MAX_STRING_RESPONSE_BYTES ? Buffer.from(head, "latin1") : head,
      body: undefined,
    };
  }

  #encodeGzipped(
    response: RouteResponse,
    text: string | Uint8Array,
    format: ResponseFormat,
  ): EncodeResult {
    const written = (body: Uint8Array | undefined): EncodedResponse => ({
      head: this.#formatHead(response, body?.length ?? 0, format),
      body,
    });
    if (text.length === 0) return written(undefined);
    const zipped = compressWithCache(text);
    return zipped instanceof Promise ? zipped.then(written) : written(zipped);
  }

  #formatHead(response: RouteResponse, bytes: number | undefined, format: ResponseFormat): string {
    const version = format.isHttp10 ? "HTTP/1.0" : "HTTP/1.1";
    let head = `${version} ${response.status} ${STATUS_CODES[response.status] ?? "Unknown"}\r\n`;
    if (format.zip) head += "Content-Encoding: gzip\r\n";
    if (response.contentType !== "") head += `Content-Type: ${response.contentType}\r\n`;
    head += "Vary: Accept-Encoding\r\n";
    head += formatHeaderLines(response.headers) + this.#extraHeaders;
    const connection = format.closes ? this.#closeHeader : "";
    const encoding = format.isHttp10 ? "" : "Transfer-Encoding: chunked\r\n";
    if (bytes === undefined)
      return `${head}Date: ${this.#date.text}\r\n${connection}${encoding}\r\n`;
    return `${head}Content-Length: ${bytes}\r\nDate: ${this.#date.text}\r\n${connection}\r\n`;
  }
}

function isSameResponse(a: RouteResponse, b: RouteResponse): boolean {
  if (a === b) return true;
  if (
    a.body !== b.body ||
    a.status !== b.status ||
    a.contentType !== b.contentType ||
    a.json !== b.json
  )
    return false;
  return (
    a.headers.length === b.headers.length && a.headers.every((part, at) => part === b.headers[at])
  );
}

/** Caches the value of the `Date` header for one second. */
class HttpDate {
  readonly #clock: Clock;
  #text = "";
  #second = -1;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get text(): string {
    const now = this.#clock.wall();
    const second = Math.floor(now / 1000);
    if (second !== this.#second) {
      this.#second = second;
      this.#text = formatHttpDate(now);
    }
    return this.#text;
  }
}
