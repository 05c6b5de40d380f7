import { type IncomingMessage, STATUS_CODES } from "node:http";
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import type { EngineAddress } from "../../lib/docker-client/index.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import { faultAnswer } from "./faults.ts";
import { TOKEN_HEADER } from "./host-access.ts";
import { placeOf } from "./pass.ts";

/**
 * Joins a client's connection with one to the engine, for requests that take the connection over (attach, exec, the sessions of a build). Bytes go both ways as
 * they are, each side as fast as the other reads, and may end one before the other: `echo x | docker run -i` sends its end and waits for the answer.
 */
export function tunnel(engine: EngineAddress, request: IncomingMessage, { socket, first }: { readonly socket: Duplex; readonly first: Buffer }): void {
  const place = placeOf(engine);
  const there = connect("socketPath" in place ? { path: place.socketPath, allowHalfOpen: true } : { ...place, allowHalfOpen: true, noDelay: true });
  let reached = false;
  there.once("connect", () => {
    reached = true;
    there.write(headText(request, closing), "latin1");
    there.write(first);
    socket.pipe(there);
    there.pipe(socket);
  });
  there.on("error", (error) => {
    if (reached) socket.destroy();
    else refuse(socket, new KvorumError("unavailable", `Cannot reach the container engine of this node: ${messageOf(error)}`, { cause: error }));
  });
  socket.on("error", () => there.destroy());
  // one that was cut takes the other along; after an orderly end there may be something on its way
  socket.once("close", () => {
    if (!socket.readableEnded || !socket.writableFinished) there.destroy();
  });
}

/** The head of a request as it came, with other values where `change` gives them; what it makes `undefined` is left out. */
export function headText({ method, url, rawHeaders }: IncomingMessage, change: (name: string, value: string) => string | undefined): string {
  let head = `${method} ${url} HTTP/1.1\r\n`;
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] ?? "";
    const value = change(name, rawHeaders[at + 1] ?? "");
    if (value !== undefined) head += `${name}: ${value}\r\n`;
  }
  return `${head}\r\n`;
}

/** When the engine refuses the request, it shall end the connection: what comes next on it may be for somebody else. */
function closing(name: string, value: string): string | undefined {
  if (name.toLowerCase() === TOKEN_HEADER) return undefined;
  return name.toLowerCase() === "connection" ? `${value}, close` : value;
}

/** Refuses a request that would have taken its connection over. */
export function refuse(socket: Duplex, error: unknown): void {
  const { status, body } = faultAnswer(error);
  const text = `${JSON.stringify(body)}\n`;
  const head = `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ""}\r\nContent-Type: application/json\r\nContent-Length: ${Buffer.byteLength(text)}`;
  socket.end(`${head}\r\nConnection: close\r\n\r\n${text}`);
}
