import type { IncomingMessage } from "node:http";
import type { Duplex, Writable } from "node:stream";
import { type WebSocket, WebSocketServer } from "ws";
import type { Clock } from "../../../lib/platform/index.ts";
import { waitForDrain } from "../../../lib/util/async/drain.ts";
import { createBadRequestError } from "../../../model/kubernetes/schema/index.ts";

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

export interface HttpUpgradeRequest {
  readonly message: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
}

/**
 * Completes a WebSocket handshake with the first of `protocols` that the client offers. Returns
 * `undefined` if the handshake was invalid, in which case the client has received an error.
 */
export function acceptWebSocket(
  { message, socket, head }: HttpUpgradeRequest,
  protocols: readonly string[],
  clock: Clock,
): WebSocket | undefined {
  const offered = listOfferedProtocols({ message });
  const protocol = protocols.find((name) => offered.includes(name));
  if (protocol === undefined)
    throw createBadRequestError(
      `this server requires a WebSocket with the subprotocol ${protocols.join(" or ")}, or SPDY`,
    );
  // Remove the header and negotiate the subprotocol here, because the `ws` library rejects the
  // slash in the port-forward protocol's name.
  delete message.headers[PROTOCOL_HEADER];
  const server = new WebSocketServer({ noServer: true, maxPayload: MAX_MESSAGE_BYTES });
  server.on("headers", (headers) => headers.push(`Sec-WebSocket-Protocol: ${protocol}`));
  let accepted: WebSocket | undefined;
  // Without `verifyClient`, the callback is synchronous.
  server.handleUpgrade(message, socket, head, (webSocket) => {
    accepted = webSocket;
    pingUntilClosed(webSocket, clock);
  });
  return accepted;
}

export function listOfferedProtocols({
  message,
}: Pick<HttpUpgradeRequest, "message">): readonly string[] {
  return (message.headers[PROTOCOL_HEADER] ?? "").split(",").map((name) => name.trim());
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
