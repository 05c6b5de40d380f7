import type { Server } from "node:http";
import { performServerHandshake, type ServerHttp2Session } from "node:http2";
import type { Socket } from "node:net";
import { type TLSSocket, Server as TlsServer } from "node:tls";
import { type Clock, detachConnectionHandler } from "../../../../lib/platform/index.ts";
import type { HttpExchange } from "./exchange.ts";
import { Http2Exchange } from "./http2-exchange.ts";
import {
  CLIENT_IDLE_TIMEOUT_MS,
  HEADERS_TIMEOUT_MS,
  HTTP2_CONNECTION_WINDOW_BYTES,
  HTTP2_STREAM_WINDOW_BYTES,
  MAX_CLIENT_STREAMS,
  MAX_HEADER_BYTES,
} from "./limits.ts";

/** The first bytes of an HTTP/2 connection (RFC 9113 §3.4). No HTTP/1 request starts with them. */
const PREFACE_START = "PRI ";

/**
 * Adds HTTP/2 to an HTTP/1 server. A TLS client selects it with ALPN, and any other client by
 * starting with the HTTP/2 preface, as gRPC does.
 */
export class Http2Acceptor {
  readonly #clock: Clock;
  readonly #onRequest: (exchange: HttpExchange) => void;
  readonly #sessions = new Set<ServerHttp2Session>();
  /** Hands a connection to the server's HTTP/1 parser. */
  readonly #serveHttp1: (socket: Socket) => void;

  /** `server` must not have any connection listeners yet, other than its own. */
  constructor(server: Server, clock: Clock, onRequest: (exchange: HttpExchange) => void) {
    this.#clock = clock;
    this.#onRequest = onRequest;
    const event = server instanceof TlsServer ? "secureConnection" : "connection";
    this.#serveHttp1 = detachConnectionHandler(server, event);
    server.on(event, (socket: TLSSocket) => {
      if (event === "connection") this.#detectProtocol(socket);
      else if (socket.alpnProtocol === "h2") this.#serveHttp2(socket);
      else this.#serveHttp1(socket);
    });
  }

  /** Tells all clients to open no more streams. Each connection closes after its last response. */
  drain(): void {
    for (const session of this.#sessions) session.close();
  }

  #detectProtocol(socket: Socket): void {
    const close = (): void => void socket.destroy();
    const timeout = this.#clock.after(HEADERS_TIMEOUT_MS, close);
    const stopTimeout = (): void => timeout[Symbol.dispose]();
    let received: Buffer | undefined;
    const onData = (data: Buffer): void => {
      received = received === undefined ? data : Buffer.concat([received, data]);
      if (received.length < PREFACE_START.length) return;
      stopTimeout();
      socket.off("data", onData).off("end", close).off("error", close).off("close", stopTimeout);
      socket.pause().unshift(received);
      if (received.toString("latin1", 0, PREFACE_START.length) === PREFACE_START)
        return this.#serveHttp2(socket);
      this.#serveHttp1(socket);
      socket.resume();
    };
    socket.on("data", onData).on("end", close).on("error", close).on("close", stopTimeout);
  }

  #serveHttp2(socket: Socket): void {
    socket.allowHalfOpen = false;
    const session = performServerHandshake(socket, {
      settings: {
        maxConcurrentStreams: MAX_CLIENT_STREAMS,
        maxHeaderListSize: MAX_HEADER_BYTES,
        initialWindowSize: HTTP2_STREAM_WINDOW_BYTES,
      },
    });
    let streams = 0;
    const onStreamClose = (): void => void streams--;
    this.#sessions.add(session);
    session.on("error", () => undefined); // affects only this client
    session.once("close", () => this.#sessions.delete(session));
    session.once("connect", () => {
      if (!session.destroyed) session.setLocalWindowSize(HTTP2_CONNECTION_WINDOW_BYTES);
    });
    session.on("timeout", () => {
      if (streams === 0) session.destroy();
      else session.setTimeout(CLIENT_IDLE_TIMEOUT_MS);
    });
    session.setTimeout(CLIENT_IDLE_TIMEOUT_MS);
    session.on("stream", (stream, headers) => {
      streams++;
      stream.on("close", onStreamClose);
      this.#onRequest(new Http2Exchange(stream, headers, socket));
    });
  }
}
