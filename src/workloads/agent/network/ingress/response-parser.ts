import { MAX_HEADER_BYTES } from "./limits.ts";

const LINE_FEED = 0x0a;
const STATUS_LINE = /^HTTP\/1\.([01]) ([1-9]\d\d)(?: |$)/;
const HEADER_LINE = /^([\w!#$%&'*+.^`|~-]+)[ \t]*:[ \t]*(?![ \t])([\t\x20-\x7e\x80-\xff]*)$/;
const FOLDED_LINE = /^[ \t]+(?![ \t])([\t\x20-\x7e\x80-\xff]*)$/;
const FRAMING_HEADER = /^(connection|content-length|transfer-encoding)$/i;
const CHUNK_SIZE_LINE = /^([\da-f]{1,13})[ \t]*(?:;|$)/i;
const CONTENT_LENGTH = /^\d{1,15}[ \t]*$/;
const CHUNKED_CODING = /^chunked[ \t]*$/i;
const IDENTITY_CODING = /^identity[ \t]*$/i;
const CLOSE_OPTION = /\bclose\b/i;
const KEEP_ALIVE_OPTION = /\bkeep-alive\b/i;

/** The status line and headers of a response. */
export interface ResponseHead {
  status: number;
  isHttp10: boolean;
  /** Alternating names and values, as received. */
  readonly rawHeaders: string[];
  /** The value of the Connection header, or an empty string. */
  connection: string;
  contentLength: number | undefined;
  isChunked: boolean;
}

export interface ResponseListener {
  /** Called for each 1xx response other than 101. */
  onInterim?(head: Readonly<ResponseHead>): void;
  onHead(head: Readonly<ResponseHead>): void;
  onBody(chunk: Buffer): void;
  /** `isReusable` is true if the connection can carry another request. */
  onEnd(isReusable: boolean, trailers?: readonly string[]): void;
  /**
   * Called instead of `onHead`, `onBody` and `onEnd` for status 101. `rest` holds the bytes after
   * the headers, which belong to the new protocol.
   */
  onUpgrade(head: Readonly<ResponseHead>, rest: Buffer): void;
}

type LineState = "status" | "header" | "chunk-size" | "chunk-end" | "trailer";
type State = LineState | "body" | "chunk" | "until-close" | "complete" | "upgraded" | "invalid";

/**
 * Parses one HTTP/1.1 response (RFC 9112) from chunks of any size. A response whose length is
 * ambiguous is invalid.
 */
export class ResponseParser {
  readonly #listener: ResponseListener;
  readonly #method: string;
  #state: State = "status";
  #head = createHead();
  #trailers: string[] | undefined;
  /** Buffers an incomplete line until its line ending arrives. */
  #partialLine = "";
  /** Size of the lines read since the last body data. */
  #lineBytes = 0;
  /** Bytes left in the body or the current chunk. */
  #remaining = 0;

  /** Creates a parser for the response to a request with the HTTP method `method`. */
  constructor(method: string, listener: ResponseListener) {
    this.#method = method;
    this.#listener = listener;
  }

  /** Parses more data. Returns false if the response is invalid. */
  push(data: Buffer): boolean {
    for (let at = 0; ; ) {
      const state = this.#state;
      if (state === "invalid") return false;
      if (state === "upgraded") {
        this.#listener.onUpgrade(this.#head, data.subarray(at));
        return true;
      }
      if (state === "complete") {
        // Data after the end would be mistaken for the response to the next request.
        this.#listener.onEnd(at === data.length && isPersistent(this.#head), this.#trailers);
        return true;
      }
      if (at === data.length) return true;
      const isBody = state === "body" || state === "chunk" || state === "until-close";
      at = isBody ? this.#readBody(data, at) : this.#readLine(state, data, at);
    }
  }

  /** Handles the end of the connection's data. Returns false if the response is truncated. */
  finish(): boolean {
    if (this.#state !== "until-close") return false;
    this.#listener.onEnd(false);
    return true;
  }

  /** Returns the offset of the first unread byte. */
  #readBody(data: Buffer, at: number): number {
    const end = Math.min(data.length, at + this.#remaining);
    this.#remaining -= end - at;
    this.#lineBytes = 0;
    if (this.#remaining === 0) this.#state = this.#state === "chunk" ? "chunk-end" : "complete";
    this.#listener.onBody(data.subarray(at, end));
    return end;
  }

  /** Returns the offset of the first unread byte. */
  #readLine(state: LineState, data: Buffer, at: number): number {
    const lineFeed = data.indexOf(LINE_FEED, at);
    const end = lineFeed < 0 ? data.length : lineFeed + 1;
    this.#lineBytes += end - at;
    const line = this.#partialLine + data.toString("latin1", at, end);
    this.#partialLine = lineFeed < 0 ? line : "";
    if (this.#lineBytes > MAX_HEADER_BYTES) this.#state = "invalid";
    else if (lineFeed >= 0)
      this.#state = this.#parseLine(state, line.slice(0, line.endsWith("\r\n") ? -2 : -1));
    return end;
  }

  /** Parses one line and returns the parser's next state. */
  #parseLine(state: LineState, line: string): State {
    switch (state) {
      case "status":
        return line === "" ? "status" : this.#parseStatus(line);
      case "header":
        return line === "" ? this.#endHead() : this.#parseHeader(line);
      case "chunk-size":
        return this.#parseChunkSize(line);
      case "chunk-end":
        return line === "" ? "chunk-size" : "invalid";
      case "trailer":
        return line === "" ? "complete" : this.#parseTrailer(line);
    }
  }

  #parseStatus(line: string): State {
    const match = STATUS_LINE.exec(line);
    if (match === null) return "invalid";
    this.#head.isHttp10 = match[1] === "0";
    this.#head.status = Number(match[2]);
    return "header";
  }

  #parseHeader(line: string): State {
    const match = HEADER_LINE.exec(line);
    if (match === null) return this.#unfold(line);
    const [, name = "", value = ""] = match;
    // A proxy removes whitespace before the colon (RFC 9112 §5.1), but framing must be unambiguous.
    if (line[name.length] !== ":" && FRAMING_HEADER.test(name)) return "invalid";
    const head = this.#head;
    head.rawHeaders.push(name, value);
    switch (name.toLowerCase()) {
      case "connection":
        head.connection = head.connection === "" ? value : `${head.connection},${value}`;
        break;
      case "content-length":
        if (!CONTENT_LENGTH.test(value)) return "invalid";
        if (head.contentLength !== undefined && head.contentLength !== Number(value))
          return "invalid";
        head.contentLength = Number(value);
        break;
      case "transfer-encoding":
        // The header is not forwarded, so the client could not decode any other coding.
        if (CHUNKED_CODING.test(value)) head.isChunked = true;
        else if (!IDENTITY_CODING.test(value)) return "invalid";
        break;
    }
    return "header";
  }

  /** Appends a continuation line to the last header (RFC 9112 §5.2), unless that affects framing. */
  #unfold(line: string): State {
    const { rawHeaders } = this.#head;
    const [name, value] = rawHeaders.slice(-2);
    const rest = FOLDED_LINE.exec(line)?.[1];
    if (rest === undefined || name === undefined || FRAMING_HEADER.test(name)) return "invalid";
    rawHeaders[rawHeaders.length - 1] = value === "" ? rest : `${value} ${rest}`;
    return "header";
  }

  /** Skips an invalid line, because the client already has the rest of the response. */
  #parseTrailer(line: string): State {
    const [, name, value = ""] = HEADER_LINE.exec(line) ?? [];
    this.#trailers ??= [];
    if (name !== undefined) this.#trailers.push(name, value);
    return "trailer";
  }

  #endHead(): State {
    const { status, contentLength, isChunked } = this.#head;
    if (status === 101) return "upgraded";
    if (status < 200) {
      this.#listener.onInterim?.(this.#head);
      this.#head = createHead();
      return "status";
    }
    if (contentLength !== undefined && isChunked) return "invalid";
    this.#listener.onHead(this.#head);
    if (this.#method === "HEAD" || status === 204 || status === 304 || contentLength === 0)
      return "complete";
    if (isChunked) return "chunk-size";
    this.#remaining = contentLength ?? Number.POSITIVE_INFINITY;
    return contentLength === undefined ? "until-close" : "body";
  }

  #parseChunkSize(line: string): State {
    const digits = CHUNK_SIZE_LINE.exec(line)?.[1];
    if (digits === undefined) return "invalid";
    this.#remaining = Number.parseInt(digits, 16);
    return this.#remaining === 0 ? "trailer" : "chunk";
  }
}

function createHead(): ResponseHead {
  return {
    status: 0,
    isHttp10: false,
    rawHeaders: [],
    connection: "",
    contentLength: undefined,
    isChunked: false,
  };
}

function isPersistent({ isHttp10, connection }: ResponseHead): boolean {
  return !CLOSE_OPTION.test(connection) && (!isHttp10 || KEEP_ALIVE_OPTION.test(connection));
}
