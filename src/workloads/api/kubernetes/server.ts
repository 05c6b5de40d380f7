import { once } from "node:events";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import {
  createUpgradeResponse,
  paceHttpsHandshakes,
  setKeptAlive,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import { createApp } from "./app.ts";
import type { KubernetesApiOptions } from "./interfaces.ts";
import {
  HANDSHAKE_TIMEOUT_MS,
  IDLE_TIMEOUT_MS,
  MAX_CONNECTIONS,
  REQUEST_TIMEOUT_MS,
  SHUTDOWN_GRACE_PERIOD_MS,
  SHUTDOWN_POLL_MS,
} from "./limits.ts";
import { upgradeRequests } from "./streams/websocket.ts";

/** The HTTPS listener of the Kubernetes API. */
export class KubernetesApiServer implements AsyncDisposable {
  readonly #options: KubernetesApiOptions;
  readonly #server: Server;
  readonly #sockets = new Set<Duplex>();
  #writesInFlight = 0;

  constructor(options: KubernetesApiOptions) {
    this.#options = options;
    // Pass an empty CA list, so that Node does not load the public root certificates.
    const settings = {
      ca: [],
      handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
      keepAliveTimeout: IDLE_TIMEOUT_MS,
      requestTimeout: REQUEST_TIMEOUT_MS,
    };
    const handle = createApp(options).callback();
    this.#server = createServer(settings, handle);
    paceHttpsHandshakes(this.#server, options.clock, HANDSHAKE_TIMEOUT_MS);
    this.#server.maxConnections = MAX_CONNECTIONS;
    this.#server.on("upgrade", (message, socket, head) => {
      socket.on("error", () => socket.destroy()).unshift(head);
      upgradeRequests.add(message);
      const response = createUpgradeResponse(message);
      if (response === undefined) socket.destroy();
      else void handle(message, response);
    });
    this.#server.on("request", ({ method }, response) => {
      if (!this.#server.listening) setKeptAlive(response, false);
      if (method === "GET") return;
      this.#writesInFlight += 1;
      response.once("close", () => this.#writesInFlight--);
    });
    this.#server.on("secureConnection", parseThroughStream);
    this.#server.on("connection", (socket: Duplex) => {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
    });
  }

  /** Sets the PEM-encoded certificate chain and key for new connections. */
  setCertificate(certificate: string, key: string): void {
    this.#server.setSecureContext({ cert: certificate, key, ca: [] });
  }

  /**
   * Starts listening and resolves with the bound port. This method can be called again after a
   * failure.
   */
  async listen(host: string, port: number): Promise<number> {
    await once(this.#server.listen(port, host), "listening");
    return (this.#server.address() as AddressInfo).port;
  }

  /** Ends all connections, including watches and streams. */
  disconnectClients(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Stops listening, and lets writes finish briefly, because clients retry only reads. */
  async [Symbol.asyncDispose](): Promise<void> {
    const { clock } = this.#options;
    const closed = new Promise((resolve) => this.#server.close(resolve));
    const deadline = clock.now() + SHUTDOWN_GRACE_PERIOD_MS;
    while (this.#writesInFlight > 0 && clock.now() < deadline)
      await sleepUnlessAborted(clock, SHUTDOWN_POLL_MS);
    this.disconnectClients();
    await closed;
  }
}

/**
 * Makes Node's HTTP parser read from the socket's stream, which any `data` listener does. Node
 * pauses the parser while a large response drains. If the parser reads from TLS directly, it then
 * still gets the rest of a large next request, and closes the connection.
 */
function parseThroughStream(socket: Duplex): void {
  const ignore = (): void => undefined;
  socket.on("data", ignore).off("data", ignore);
}
