import net from "node:net";
import { KvorumError, messageOf } from "../util/errors.ts";
import { bindAnswering } from "./answering-socket.ts";
import { ConnectError } from "./connect-error.ts";
import { bindDatagrams } from "./datagrams.ts";
import { connectTo, formatAddress, parseAddress, systemNames } from "./dial/index.ts";
import { keepAlive } from "./keep-alive.ts";
import { LISTEN_BACKLOG, SEND_HIGH_WATER_BYTES } from "./limits.ts";
import type { Connection, ConnectionHandlers, DatagramHandlers, DatagramSocket, Listener, Network } from "./ports.ts";
import { SocketConnection } from "./socket-connection.ts";
import { systemCalls } from "./system-calls.ts";

/** Datagrams that are questions. */
const QUESTION_BYTES = 4_096;

const SOCKET_OPTIONS = {
  noDelay: true,
  highWaterMark: SEND_HIGH_WATER_BYTES,
} as const;

/** TCP of this machine: bytes go out at once, a vanished peer is noticed, and nobody is cut off for being idle; UDP and the system's resolver beside it. */
export class RealNetwork implements Network {
  async bindDatagrams(address: string, handlers: DatagramHandlers, { answers = false, maxBytes = QUESTION_BYTES } = {}): Promise<DatagramSocket> {
    const { host, port } = parseAddress(address);
    const calls = answers && port > 0 && ["0.0.0.0", "::"].includes(host) ? await systemCalls() : undefined;
    return calls === undefined ? bindDatagrams(address, handlers) : bindAnswering(calls, address, { handlers, maxBytes });
  }

  async resolve(host: string): Promise<readonly string[]> {
    try {
      return await systemNames.lookUp(host);
    } catch (error) {
      throw new KvorumError("unavailable", `Cannot resolve "${host}": ${messageOf(error)}`, { cause: error });
    }
  }

  async connect(
    address: string,
    handlers: (connection: Connection) => ConnectionHandlers,
    timeoutMs: number,
    onCancel?: (cancel: () => void) => void,
  ): Promise<Connection> {
    const { host, port } = parseAddress(address);
    const given = new AbortController();
    onCancel?.(() => given.abort(new Error("given up")));
    try {
      return attach(await connectTo(host, port, { timeoutMs, signal: given.signal, socket: SOCKET_OPTIONS }), handlers);
    } catch (error) {
      throw new ConnectError(address, error);
    }
  }

  listen(address: string, onConnection: (connection: Connection) => ConnectionHandlers): Promise<Listener> {
    const { host, port } = parseAddress(address);
    return this.listenAt({ host, port, backlog: LISTEN_BACKLOG }, address, onConnection);
  }

  /** `place`: an address, or a server that listens already, which is used up. `address` is for the message. */
  protected listenAt(place: net.ListenOptions | net.Server, address: string, onConnection: (connection: Connection) => ConnectionHandlers): Promise<Listener> {
    return new Promise((resolve, reject) => {
      const open = new Set<net.Socket>();
      const server = net.createServer({ ...SOCKET_OPTIONS, allowHalfOpen: true }, (socket) => {
        open.add(socket);
        socket.once("close", () => open.delete(socket));
        attach(socket, onConnection);
      });
      server.once("error", (error) => {
        reject(new KvorumError("unavailable", `Cannot listen on ${address}: ${messageOf(error)}`, { cause: error }));
      });
      server.listen(place, () => {
        server.removeAllListeners("error");
        server.on("error", () => {}); // a failed accept concerns one caller, who sees it; the listener goes on
        resolve(new RealListener(server, open));
      });
    });
  }
}

class RealListener implements Listener {
  readonly address: string;
  readonly #server: net.Server;
  readonly #open: ReadonlySet<net.Socket>;

  constructor(server: net.Server, open: ReadonlySet<net.Socket>) {
    const bound = server.address();
    this.address = typeof bound === "object" && bound !== null ? formatAddress(bound.address, bound.port) : "?:0";
    this.#server = server;
    this.#open = open;
  }

  /** Stops listening and closes the connections that came in through it. */
  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#open) socket.destroy();
    await closed;
  }
}

function attach(socket: net.Socket, handlersFor: (connection: Connection) => ConnectionHandlers): Connection {
  keepAlive(socket);
  const connection = new SocketConnection(socket);
  connection.open(handlersFor(connection));
  return connection;
}
