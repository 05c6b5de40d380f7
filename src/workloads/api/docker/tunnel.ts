import { type IncomingMessage, STATUS_CODES } from "node:http";
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import type { EngineAddress } from "../../../lib/docker-client/index.ts";
import { wrapError } from "../../../lib/util/errors.ts";
import { toEngineErrorResponse } from "./errors.ts";
import { TOKEN_HEADER } from "./host-access.ts";
import { toEngineConnectOptions } from "./proxy.ts";

/**
 * Tunnels a hijacked connection (attach, exec or a build session) to the engine. Bytes are copied
 * unchanged in both directions, with backpressure. Half-close is supported, because `echo x |
 * docker run -i` closes its input and then waits for output.
 */
export function tunnelToEngine(
  engine: EngineAddress,
  request: IncomingMessage,
  { socket, first }: { readonly socket: Duplex; readonly first: Buffer },
): void {
  const target = toEngineConnectOptions(engine);
  const upstream = connect(
    "socketPath" in target
      ? { path: target.socketPath, allowHalfOpen: true }
      : { ...target, allowHalfOpen: true, noDelay: true },
  );
  let reached = false;
  upstream.once("connect", () => {
    reached = true;
    upstream.write(serializeRequestHead(request), "latin1");
    forwardParsedBody(request, upstream, () => {
      upstream.write(first);
      socket.pipe(upstream);
    });
    upstream.pipe(socket);
  });
  upstream.on("error", (error) => {
    if (reached) socket.destroy();
    else
      rejectUpgrade(
        socket,
        wrapError("unavailable", "Cannot reach the container engine of this node", error),
      );
  });
  socket.on("error", () => upstream.destroy());
  // An abrupt close also closes the engine side. After a graceful close, data may still be in
  // flight.
  socket.once("close", () => {
    if (!socket.readableEnded || !socket.writableFinished) upstream.destroy();
  });
}

/**
 * Copies the request body that Node has parsed, and then calls `onEnd`. Before version 26, Node
 * parses none, and leaves the body on the socket.
 */
function forwardParsedBody(request: IncomingMessage, upstream: Duplex, onEnd: () => void): void {
  const isChunked = request.headers["transfer-encoding"] !== undefined;
  upstream.on("drain", () => request.resume());
  request.on("data", (chunk: Buffer) => {
    if (isChunked) upstream.write(`${chunk.length.toString(16)}\r\n`);
    if (!upstream.write(chunk)) request.pause();
    if (isChunked) upstream.write("\r\n");
  });
  request.once("end", () => {
    if (isChunked && request.readableDidRead) upstream.write("0\r\n\r\n");
    onEnd();
  });
}

function serializeRequestHead({ method, url, rawHeaders }: IncomingMessage): string {
  let head = `${method} ${url} HTTP/1.1\r\n`;
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] ?? "";
    const value = rewriteTunnelHeader(name, rawHeaders[at + 1] ?? "");
    if (value !== undefined) head += `${name}: ${value}\r\n`;
  }
  return `${head}\r\n`;
}

/**
 * Removes the token and adds `Connection: close`. The engine must close the connection if it
 * rejects the upgrade, because later requests on that connection would otherwise bypass the agent.
 */
function rewriteTunnelHeader(name: string, value: string): string | undefined {
  if (name.toLowerCase() === TOKEN_HEADER) return undefined;
  return name.toLowerCase() === "connection" ? `${value}, close` : value;
}

/** Rejects an upgrade request with an error response and closes the connection. */
export function rejectUpgrade(socket: Duplex, error: unknown): void {
  const { status, body } = toEngineErrorResponse(error);
  const text = `${JSON.stringify(body)}\n`;
  const head = `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ""}\r\nContent-Type: application/json\r\nContent-Length: ${Buffer.byteLength(text)}`;
  socket.end(`${head}\r\nConnection: close\r\n\r\n${text}`);
}
