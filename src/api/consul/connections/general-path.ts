import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { type HttpParserInput, setKeptAlive } from "../../../lib/platform/index.ts";
import type { Exchange } from "./exchange.ts";
import { takeHalfOpenProbeByte } from "./half-open.ts";

const LF = 10;
const EMPTY_LINE = Buffer.from("\n\r\n");

const exchanges = new WeakMap<Duplex, GeneralExchange | undefined>();

/** Returns the request that node:http is serving on a socket. */
export function findGeneralExchange(socket: Duplex): GeneralExchange | undefined {
  return exchanges.get(socket);
}

/**
 * Passes exactly one request to node:http, which alone decides where the request ends. A request
 * can end only after its declared length or at an empty line, so the parser gets the input in
 * pieces that end there, until it reports the request complete.
 */
export class GeneralExchange implements Exchange {
  readonly #socket: Socket;
  readonly #parser: HttpParserInput;
  readonly #onDone: () => void;
  #response: ServerResponse | undefined;
  /** The unread part of `Content-Length`. It is 0 within the head or a chunked body. */
  #remainingBytes = 0;
  #hasResponded = false;
  #isRejected = false;

  /** Calls `onDone` when the request has been read and its response has been sent. */
  constructor(socket: Socket, parser: HttpParserInput, onDone: () => void) {
    this.#socket = socket;
    this.#parser = parser;
    this.#onDone = onDone;
    exchanges.set(socket, this);
  }

  /** Records the request whose head was parsed. Returns false if this exchange already has one. */
  begin(request: IncomingMessage, response: ServerResponse): boolean {
    if (this.#response !== undefined) return false;
    this.#response = response;
    this.#remainingBytes = Number(request.headers["content-length"] ?? 0);
    response.on("close", () => {
      this.#hasResponded = true;
      this.#finishIfDone();
    });
    return true;
  }

  /** Records a parse error. The parser cannot recover, so further input closes the connection. */
  reject(): void {
    this.#isRejected = true;
  }

  read(input: Buffer): number {
    if (this.#isRejected) this.#socket.destroy();
    let start = 0;
    while (start < input.length && !this.#isComplete && this.#socket.writable) {
      const bodyBytes = Math.min(this.#remainingBytes, input.length - start);
      const end = bodyBytes > 0 ? start + bodyBytes : findEmptyLineEnd(input, start);
      this.#remainingBytes -= bodyBytes;
      this.#parser.write(input.subarray(start, end));
      if (this.#isRejected) return input.length;
      start = end;
    }
    this.#finishIfDone();
    return start;
  }

  endInput(): void {
    if (this.#isRejected) this.#socket.end();
    else if (!this.#isComplete) this.#parser.end();
    else if (this.#response?.headersSent === false) setKeptAlive(this.#response, false);
  }

  takeProbeByte(): string | undefined {
    return this.#response === undefined ? undefined : takeHalfOpenProbeByte(this.#response);
  }

  get #isComplete(): boolean {
    return this.#response?.req.complete === true;
  }

  #finishIfDone(): void {
    if (!this.#hasResponded || !this.#isComplete) return;
    exchanges.set(this.#socket, undefined);
    this.#onDone();
  }
}

/** Returns the first offset after `start` at which an empty line may end, or the input's length. */
function findEmptyLineEnd(input: Buffer, start: number): number {
  // The line may have begun in the previous read.
  if (start === 0 && input[0] === LF) return 1;
  if (start === 0 && input[1] === LF) return 2;
  const found = input.indexOf(EMPTY_LINE, Math.max(0, start - 1));
  return found === -1 ? input.length : found + EMPTY_LINE.length;
}
