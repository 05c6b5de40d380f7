import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { TEST_CA_CERT } from "../../test/support/tls.ts";

const HEAD_END = Buffer.from("\r\n\r\n");
const CHUNKS_END = Buffer.from("0\r\n\r\n");
/**
 * The Content-Length header with its usual capitalization. Other capitalizations are parsed by
 * slower code.
 */
const LENGTH = Buffer.from("\r\nContent-Length: ");
/** Read buffer shared by all connections. Data is processed immediately and never retained. */
const READ_BUFFER = Buffer.allocUnsafe(64 * 1024);
const EMPTY = Buffer.alloc(0);

/**
 * A minimal HTTP/1.1 client connection, kept cheap because it shares a machine with the servers.
 * Sends prebuilt requests one at a time and parses only the status and length of each response.
 */
export class RawConnection {
  readonly #socket: Socket;
  #pending: Buffer = EMPTY;
  #status = 0;
  /** Remaining body bytes; -1 while awaiting the headers, -2 for a chunked body. */
  #remaining = -1;
  #onResponse: (status: number) => void = () => {};
  #onEnd: (error: Error | undefined) => void = () => {};

  private constructor(host: string, port: number, useTls: boolean) {
    const callback = (length: number): boolean => {
      this.#take(READ_BUFFER.subarray(0, length));
      return true;
    };
    const options = { host, port, noDelay: true, onread: { buffer: READ_BUFFER, callback } };
    this.#socket = useTls
      ? connectTls({ ...options, servername: "localhost", ca: TEST_CA_CERT })
      : connect(options);
    this.#socket.on("error", (error) => this.#onEnd(error));
    this.#socket.on("close", () => this.#onEnd(undefined));
  }

  /**
   * Opens a connection. `onResponse` receives the status of each complete response. `onEnd` may be
   * called twice. With `useTls`, the server must present the test certificate for `localhost`.
   */
  static open(
    host: string,
    port: number,
    onResponse: (status: number) => void,
    onEnd: (error: Error | undefined) => void = () => {},
    useTls = false,
  ): Promise<RawConnection> {
    return new Promise((resolve, reject) => {
      const connection = new RawConnection(host, port, useTls);
      connection.#onEnd = (error) =>
        reject(error ?? new Error(`${host}:${port} closed the connection`));
      connection.#socket.once(useTls ? "secureConnect" : "connect", () => {
        connection.#onResponse = onResponse;
        connection.#onEnd = onEnd;
        resolve(connection);
      });
    });
  }

  send(request: Uint8Array): void {
    this.#socket.write(request);
  }

  close(): void {
    this.#socket.destroy();
  }

  #take(bytes: Buffer): void {
    const all = this.#pending.length === 0 ? bytes : Buffer.concat([this.#pending, bytes]);
    this.#pending = EMPTY;
    const rest = this.#remaining === -1 ? this.#head(all) : all;
    if (rest === undefined) {
      this.#pending = Buffer.from(all);
    } else if (this.#remaining === -2) {
      if (rest.subarray(-CHUNKS_END.length).equals(CHUNKS_END)) this.#done();
      else this.#pending = Buffer.from(rest.subarray(-CHUNKS_END.length));
    } else {
      this.#remaining -= rest.length;
      if (this.#remaining <= 0) this.#done();
    }
  }

  /** Parses the headers and returns the remaining bytes, or `undefined` if they are incomplete. */
  #head(all: Buffer): Buffer | undefined {
    const end = all.indexOf(HEAD_END);
    if (end < 0) return undefined;
    this.#status = numberAt(all, 9);
    const at = all.indexOf(LENGTH);
    this.#remaining =
      at >= 0 && at < end
        ? numberAt(all, at + LENGTH.length)
        : parseBodyLength(all.toString("latin1", 0, end).toLowerCase());
    return all.subarray(end + HEAD_END.length);
  }

  #done(): void {
    this.#remaining = -1;
    this.#onResponse(this.#status);
  }
}

/** Returns the body length, or -2 for a chunked body. */
function parseBodyLength(head: string): number {
  const at = head.indexOf("content-length:");
  return at >= 0
    ? Number.parseInt(head.slice(at + 15), 10)
    : head.includes("transfer-encoding: chunked")
      ? -2
      : 0;
}

function numberAt(bytes: Buffer, from: number): number {
  let number = 0;
  for (let at = from; ; at++) {
    const digit = (bytes[at] ?? 0) - 0x30;
    if (digit < 0 || digit > 9) return number;
    number = number * 10 + digit;
  }
}

/** Encodes an HTTP request for repeated sending. */
export function requestBytes(method: string, path: string, body?: Uint8Array): Buffer {
  const head = `${method} ${path} HTTP/1.1\r\nHost: bench\r\n${body === undefined ? "" : `Content-Length: ${body.length}\r\n`}\r\n`;
  return body === undefined ? Buffer.from(head) : Buffer.concat([Buffer.from(head), body]);
}
