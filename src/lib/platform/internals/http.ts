import { IncomingMessage, type Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Writable } from "node:stream";
import { assert } from "../../util/assert.ts";

/** Makes a server respond to half-closed clients. Returns false if Node lacks the option. */
export function allowHalfClosedClients(server: Server): boolean {
  if (!("httpAllowHalfOpen" in server)) return false;
  server.httpAllowHalfOpen = true;
  return true;
}

/** The input of node:http's parser for one connection. */
export interface HttpParserInput {
  /**
   * Parses bytes synchronously, without retaining them. A request must not begin while the socket
   * needs to drain.
   */
  write(bytes: Buffer): void;
  end(): void;
}

/**
 * Lets node:http respond on a socket that the caller continues to read. `handleConnection` is the
 * result of `detachConnectionHandler`.
 */
export function attachHttpParser(
  socket: Socket,
  handleConnection: (socket: Socket) => void,
): HttpParserInput {
  const ownListeners = [...socket.listeners("data"), ...socket.listeners("end")];
  handleConnection(socket);
  // A new `data` listener stops the parser from reading the socket's handle directly.
  const ignore = (): void => undefined;
  socket.on("data", ignore).off("data", ignore);
  const detachListener = (event: "data" | "end"): ((bytes?: Buffer) => void) => {
    const added = socket.listeners(event).find((each) => !ownListeners.includes(each));
    assert(added !== undefined, "node:http reads a socket through its events");
    const listener = added as (bytes?: Buffer) => void;
    socket.off(event, listener);
    return listener.bind(socket);
  };
  return { write: detachListener("data"), end: detachListener("end") };
}

/** Reports whether the connection stays open after this response. */
export function isKeptAlive(response: ServerResponse): boolean {
  return response.shouldKeepAlive;
}

/** Decides whether the connection stays open after a response whose head is not written yet. */
export function setKeptAlive(response: ServerResponse, isKept: boolean): void {
  response.shouldKeepAlive = isKept;
}

/** Reports whether a response whose head has been written uses chunked encoding. */
export function isChunked(response: ServerResponse): boolean {
  return response.chunkedEncoding;
}

/** Returns the socket of a response, if the caller can write framed chunks directly to it. */
export function getChunkedSocket(response: Writable): Socket | undefined {
  const { chunkedEncoding, socket } = response as Partial<ServerResponse>;
  return chunkedEncoding === true && socket?.writable === true ? socket : undefined;
}

/**
 * Edits the status line and headers between `writeHead` and the first write. Returns false if this
 * version of Node does not expose them.
 */
export function editResponseHead(
  response: ServerResponse,
  edit: (head: string) => string,
): boolean {
  if (!("_header" in response) || typeof response._header !== "string") return false;
  response._header = edit(response._header);
  return true;
}

/**
 * Returns a class for a server's `IncomingMessage` option. The server emits `upgrade` only for the
 * offers that `accepts` selects, and serves the others as ordinary requests (RFC 9110 §7.8).
 */
export function selectUpgrades(
  accepts: (request: IncomingMessage) => boolean,
): typeof IncomingMessage {
  return class extends IncomingMessage {
    // A real field would not exist yet when the base constructor calls the setter.
    declare offersUpgrade: boolean;

    get upgrade(): boolean {
      return this.offersUpgrade && (this.method === "CONNECT" || accepts(this));
    }

    set upgrade(isOffered: boolean) {
      this.offersUpgrade = isOffered;
    }
  };
}

/**
 * Creates the response with which a server can decline an upgrade request. Returns `undefined` if
 * the request is pipelined behind another one that is still in progress.
 */
export function createUpgradeResponse(request: IncomingMessage): ServerResponse | undefined {
  const { socket } = request;
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  try {
    response.assignSocket(socket);
  } catch {
    return undefined;
  }
  socket.on("drain", () => response.emit("drain"));
  response.on("finish", () => socket.destroySoon());
  return response;
}
