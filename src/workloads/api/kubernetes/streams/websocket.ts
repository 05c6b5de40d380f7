import type { IncomingMessage } from "node:http";
import { type Duplex, Writable } from "node:stream";
import { createWebSocketStream, type WebSocket, WebSocketServer } from "ws";
import type { Clock } from "../../../../lib/platform/index.ts";
import { waitForDrain } from "../../../../lib/util/async/drain.ts";
import { createBadRequestError } from "../../../../model/kubernetes/schema/index.ts";

/**
 * Maximum size of a WebSocket message. kubectl sends at most 32 KiB per message, but client
 * libraries may send a whole file.
 */
const MAX_MESSAGE_BYTES = 4 * 1024 * 1024;
/**
 * Interval between WebSocket pings. Pings detect a disconnected client even while the server is not
 * reading from the connection.
 */
const PING_INTERVAL_MS = 15_000;

const PROTOCOL_HEADER = "sec-websocket-protocol";
const DIGIT_ZERO = 0x30;
const NORMAL_CLOSURE = 1000;

/** The requests whose connections Node has handed over for a protocol upgrade. */
export const upgradeRequests = new WeakSet<IncomingMessage>();

/** Completes a WebSocket handshake with a subprotocol, which may be empty. Throws 400 if it fails. */
export function acceptWebSocket(
  message: IncomingMessage,
  protocol: string,
  clock: Clock,
): WebSocket {
  const server = new WebSocketServer({ noServer: true, maxPayload: MAX_MESSAGE_BYTES });
  server.on("headers", (lines) => protocol && lines.push(`Sec-WebSocket-Protocol: ${protocol}`));
  let result: WebSocket | Error = new Error("the client has disconnected");
  server.on("wsClientError", (error) => (result = error));
  // The library must not see the header, because it rejects the slash in a protocol's name.
  const headers = { ...message.headers, [PROTOCOL_HEADER]: undefined };
  const request = Object.create(message, { headers: { value: headers } });
  // Without `verifyClient`, the callback is synchronous.
  server.handleUpgrade(request, message.socket, Buffer.alloc(0), (webSocket) => {
    result = webSocket;
    pingUntilClosed(webSocket, clock);
  });
  if (result instanceof Error) throw createBadRequestError(result.message);
  return result;
}

/** Returns the client's protocols. One that offers none gets the protocol with the empty name. */
export function listOfferedProtocols({ headers }: IncomingMessage): readonly string[] {
  const offered = String(headers[PROTOCOL_HEADER] ?? headers["x-stream-protocol-version"] ?? "");
  return offered.split(",").map((name) => name.trim());
}

/** Returns the first of the client's protocols that is supported, or throws 400. */
export function chooseProtocol(message: IncomingMessage, supported: readonly string[]): string {
  const protocol = listOfferedProtocols(message).find((name) => !name || supported.includes(name));
  if (protocol !== undefined) return protocol;
  throw createBadRequestError(`the protocol must be one of ${supported.join(", ")}`);
}

/** Returns a stream that sends each chunk as the messages that `encode` returns for it. */
export function createMessageWriter(
  webSocket: WebSocket,
  encode: (chunk: Buffer) => readonly (Buffer | string)[],
): Writable {
  const send = (data: Buffer | string) => new Promise((resolve) => webSocket.send(data, resolve));
  const writer = new Writable({
    write: (chunk, _encoding, done) => void Promise.all(encode(chunk).map(send)).then(() => done()),
    // The stream ends with the closing handshake.
    final: () => webSocket.close(NORMAL_CLOSURE),
  });
  for (const event of ["close", "error"]) webSocket.on(event, () => writer.destroy());
  return writer.once("close", () => webSocket.terminate());
}

/** A WebSocket whose messages begin with a channel: one byte, or one digit before base64 text. */
export class ChannelSocket {
  readonly output: Writable;
  readonly #input: Duplex;
  readonly #isBase64: boolean;

  constructor(webSocket: WebSocket, protocol: string) {
    this.#isBase64 = protocol.includes("base64");
    const options = { readableObjectMode: true, readableHighWaterMark: 1 };
    this.#input = createWebSocketStream(webSocket, options).on("error", () => undefined);
    const toText = (bytes: Buffer): string =>
      String.fromCharCode(DIGIT_ZERO + bytes.readUInt8()) + bytes.toString("base64", 1);
    const encode = (bytes: Buffer) => [this.#isBase64 ? toText(bytes) : bytes];
    this.output = createMessageWriter(webSocket, encode).setMaxListeners(0);
  }

  write(channel: number, data: Uint8Array): Promise<void> {
    return writeToClient(this.output, Buffer.concat([Buffer.of(channel), data]));
  }

  async *read(): AsyncGenerator<readonly [channel: number, data: Buffer]> {
    for await (const message of this.#input) {
      const bytes = Buffer.from(message);
      const [first = -1, rest] = [bytes[0], bytes.subarray(1)];
      yield this.#isBase64 ? [first - DIGIT_ZERO, Buffer.from(`${rest}`, "base64")] : [first, rest];
    }
  }
}

function pingUntilClosed(webSocket: WebSocket, clock: Clock): void {
  const ping = (): void => {
    if (webSocket.bufferedAmount === 0) webSocket.ping();
    timer = clock.after(PING_INTERVAL_MS, ping);
  };
  let timer = clock.after(PING_INTERVAL_MS, ping);
  webSocket.once("close", () => timer[Symbol.dispose]());
}

/** Writes with backpressure. Also resolves if the client has disconnected. */
export function writeToClient(client: Writable, data: Uint8Array): Promise<void> {
  if (client.destroyed || client.writableEnded || client.write(data)) return Promise.resolve();
  return waitForDrain(client);
}
