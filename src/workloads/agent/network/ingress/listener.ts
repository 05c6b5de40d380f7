import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { type Socket, Server as TcpServer } from "node:net";
import {
  type Clock,
  createUpgradeResponse,
  enableTcpKeepAlive,
  type Logger,
  selectUpgrades,
  setKeptAlive,
} from "../../../../lib/platform/index.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import type { ListenFunction } from "../proxy/index.ts";
import type { HttpExchange } from "./exchange.ts";
import { hasBody } from "./headers.ts";
import { Http1Exchange } from "./http1-exchange.ts";
import { Http2Acceptor } from "./http2-acceptor.ts";
import {
  CLIENT_IDLE_TIMEOUT_MS,
  DRAIN_IDLE_CHECK_INTERVAL_MS,
  HEADERS_TIMEOUT_MS,
  LISTEN_RETRY_MS,
  MAX_CLIENT_CONNECTIONS,
  MAX_HEADER_BYTES,
  MAX_WAITING_CLIENT_REQUESTS,
} from "./limits.ts";

export const INGRESS_HTTP_SERVER_OPTIONS = {
  keepAliveTimeout: CLIENT_IDLE_TIMEOUT_MS,
  headersTimeout: HEADERS_TIMEOUT_MS,
  requestTimeout: 0,
  maxHeaderSize: MAX_HEADER_BYTES,
  // Versions of Node differ in how they deliver the body of an upgrade request, and a tunnel for
  // HTTP/2 would carry requests past all restrictions.
  IncomingMessage: selectUpgrades(
    ({ headers }) => !hasBody(headers) && !/\bh2c?\b/i.test(headers.upgrade ?? ""),
  ),
} as const;

export interface IngressListenerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly listen: ListenFunction;
  /** Candidate listen addresses. The first one that can be bound is used. */
  readonly hosts: readonly string[];
  readonly port: number;
  readonly onRequest: (exchange: HttpExchange) => void;
}

/**
 * Listens on one port of the ingress proxy. If another program is using the port, the listener
 * retries until the port is free.
 */
export class IngressListener implements Disposable {
  readonly #server: Server;
  readonly #options: IngressListenerOptions;
  readonly #acceptor: Http2Acceptor;
  readonly #sockets = new Set<Socket>();
  /** Number of pipelined requests that are waiting, by client connection. */
  readonly #waiting = new WeakMap<Socket, number>();
  #isWanted = false;
  /** Why the last attempt to open the port failed. */
  #error: string | undefined;
  /** Set once the listener is draining. */
  #drainTimer: Disposable | undefined;
  #retryTimer: Disposable | undefined;
  /**
   * The most recent operation that opens or closes the port. These operations run in order and
   * never reject.
   */
  #changing: Promise<void> = Promise.resolve();

  constructor(server: Server, options: IngressListenerOptions) {
    this.#server = server;
    this.#options = options;
    this.#acceptor = new Http2Acceptor(server, options.clock, options.onRequest);
    server.maxConnections = MAX_CLIENT_CONNECTIONS;
    server.on("error", () => undefined); // a failed accept affects only that client
    server.on("connection", (socket: Socket) => {
      enableTcpKeepAlive(socket);
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
    });
    const onRequest = (request: IncomingMessage, response: ServerResponse): void => {
      if (this.#drainTimer !== undefined) setKeptAlive(response, false);
      const exchange = new Http1Exchange(request, response, false);
      if (response.socket === null) this.#deferPipelined(exchange);
      else options.onRequest(exchange);
    };
    // Without the second listener, Node.js would send `100 Continue` before the task has agreed.
    server.on("request", onRequest).on("checkContinue", onRequest);
    server.on("upgrade", (request, _socket, head) => this.#handleUpgrade(request, head));
  }

  get connections(): number {
    return this.#sockets.size;
  }

  /** The reason why the port is closed, if it should be open, under a name such as `80/tcp`. */
  get portErrors(): Readonly<Record<string, string>> {
    if (!this.#isWanted || this.#error === undefined) return {};
    return { [`${this.#options.port}/tcp`]: this.#error };
  }

  /** Opens or closes the port. Requests in progress continue. Resolves after the first attempt. */
  setOpen(isWanted: boolean): Promise<void> {
    if (isWanted === this.#isWanted || this.#drainTimer !== undefined) return this.#changing;
    this.#isWanted = isWanted;
    this.#error = undefined;
    return this.#enqueue();
  }

  /** Closes the port for good. Each connection closes after its next response, or when idle. */
  drain(): void {
    this.#isWanted = false;
    // The HTTP server's own `close` would end idle connections at once, and so fail the requests
    // that clients are just sending on them.
    if (this.#server.listening) TcpServer.prototype.close.call(this.#server);
    this.#acceptor.drain();
    this.#drainTimer = this.#options.clock.after(DRAIN_IDLE_CHECK_INTERVAL_MS, () => {
      this.#server.closeIdleConnections();
      this.drain();
    });
  }

  [Symbol.dispose](): void {
    this.#drainTimer?.[Symbol.dispose]();
    void this.setOpen(false);
    for (const socket of this.#sockets) socket.destroy();
  }

  /**
   * Handles a pipelined request once the responses before it are complete. Until then, its response
   * emits no event if the client disconnects, so a connection to a task would never be released.
   */
  #deferPipelined(exchange: HttpExchange): void {
    const { socket } = exchange;
    const waiting = (this.#waiting.get(socket) ?? 0) + 1;
    this.#waiting.set(socket, waiting);
    if (waiting > MAX_WAITING_CLIENT_REQUESTS) socket.destroy();
    exchange.response.once("socket", () => {
      this.#waiting.set(socket, (this.#waiting.get(socket) ?? 1) - 1);
      if (!socket.destroyed) this.#options.onRequest(exchange);
    });
  }

  #handleUpgrade(request: IncomingMessage, rest: Buffer): void {
    const { socket } = request;
    socket.unshift(rest);
    socket.on("error", () => undefined); // handled by the close event
    const response = createUpgradeResponse(request);
    if (response === undefined) socket.destroy();
    else this.#options.onRequest(new Http1Exchange(request, response, true));
  }

  #enqueue(): Promise<void> {
    this.#changing = this.#changing.then(() => this.#converge());
    return this.#changing;
  }

  async #converge(): Promise<void> {
    const { clock, logger, port } = this.#options;
    this.#retryTimer?.[Symbol.dispose]();
    if (this.#isWanted === this.#server.listening) return;
    if (!this.#isWanted) {
      this.#server.close();
      this.#acceptor.drain();
      return;
    }
    try {
      await this.#listen();
      this.#error = undefined;
      logger.info("Opened an ingress port", { port });
    } catch (error) {
      if (this.#error === undefined)
        logger.warn("Cannot open an ingress port on this node; trying again", { port, error });
      this.#error = getErrorMessage(error);
      this.#retryTimer = clock.after(LISTEN_RETRY_MS, () => void this.#enqueue());
    }
  }

  async #listen(): Promise<void> {
    let firstError: unknown;
    for (const host of this.#options.hosts) {
      try {
        await this.#options.listen(this.#server, { host, port: this.#options.port });
        return;
      } catch (error) {
        firstError ??= error;
      }
    }
    throw firstError;
  }
}
