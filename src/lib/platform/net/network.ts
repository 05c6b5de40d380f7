import net from "node:net";
import { wrapError } from "../../util/errors.ts";
import { connectToHost, formatAddress, parseAddress, systemResolver } from "../dial/index.ts";
import type {
  Connection,
  ConnectionHandlers,
  DatagramHandlers,
  DatagramSocket,
  Listener,
  Network,
} from "../interfaces.ts";
import { loadSystemCalls } from "../system-calls.ts";
import { ConnectError } from "./connect-error.ts";
import { bindUdpSocket } from "./datagrams.ts";
import { enableTcpKeepAlive } from "./keep-alive.ts";
import { SocketConnection } from "./socket-connection.ts";
import { bindWildcardUdpSocket } from "./wildcard-udp-socket.ts";

/**
 * Maximum number of connections waiting for `accept`. Ten thousand clients may reconnect
 * simultaneously after a restart. The kernel may cap this value.
 */
const LISTEN_BACKLOG = 4096;
/**
 * Bytes that a connection buffers before `write` returns false. Holds a few of the largest Raft
 * batches.
 */
const SEND_HIGH_WATER_BYTES = 256 * 1024;
/** Default maximum size of a request datagram. */
const REQUEST_MAX_BYTES = 4_096;

const WILDCARD_IPS = ["0.0.0.0", "::"];

const SOCKET_OPTIONS = {
  noDelay: true,
  highWaterMark: SEND_HIGH_WATER_BYTES,
} as const;

/**
 * The host's TCP, UDP and DNS resolution. TCP connections use no-delay and keepalive, and have no
 * idle timeout.
 */
export class RealNetwork implements Network {
  async bindDatagrams(
    address: string,
    handlers: DatagramHandlers,
    { repliesOnly = false, maxBytes = REQUEST_MAX_BYTES } = {},
  ): Promise<DatagramSocket> {
    const { host, port } = parseAddress(address);
    const calls =
      repliesOnly && port > 0 && WILDCARD_IPS.includes(host) ? await loadSystemCalls() : undefined;
    return calls === undefined
      ? bindUdpSocket(address, handlers)
      : bindWildcardUdpSocket(calls, address, { handlers, maxBytes });
  }

  async resolve(host: string): Promise<readonly string[]> {
    try {
      return await systemResolver.lookUp(host);
    } catch (error) {
      throw wrapError("unavailable", `Cannot resolve "${host}"`, error);
    }
  }

  async connect(
    address: string,
    handlers: (connection: Connection) => ConnectionHandlers,
    timeoutMs: number,
    onCancel?: (cancel: () => void) => void,
    source?: string,
  ): Promise<Connection> {
    const { host, port } = parseAddress(address);
    const localAddress = source && selectSourceIp(parseAddress(source).host, host);
    const controller = new AbortController();
    onCancel?.(() => controller.abort(new Error("given up")));
    try {
      return attach(
        await connectToHost(host, port, {
          timeoutMs,
          signal: controller.signal,
          socket: localAddress ? { ...SOCKET_OPTIONS, localAddress } : SOCKET_OPTIONS,
        }),
        handlers,
      );
    } catch (error) {
      throw new ConnectError(address, error);
    }
  }

  listen(
    address: string,
    onConnection: (connection: Connection) => ConnectionHandlers,
  ): Promise<Listener> {
    const { host, port } = parseAddress(address);
    return this.listenAt({ host, port, backlog: LISTEN_BACKLOG }, address, onConnection);
  }

  /**
   * Listens on `target`. If `target` is a server that is already listening, takes over that
   * server's socket. `address` is used only in error messages.
   */
  protected listenAt(
    target: net.ListenOptions | net.Server,
    address: string,
    onConnection: (connection: Connection) => ConnectionHandlers,
  ): Promise<Listener> {
    return new Promise((resolve, reject) => {
      const open = new Set<net.Socket>();
      const server = net.createServer({ ...SOCKET_OPTIONS, allowHalfOpen: true }, (socket) => {
        open.add(socket);
        socket.once("close", () => open.delete(socket));
        attach(socket, onConnection);
      });
      server.once("error", (error) => {
        reject(wrapError("unavailable", `Cannot listen on ${address}`, error));
      });
      server.listen(target, () => {
        server.removeAllListeners("error");
        server.on("error", () => {}); // A failed accept affects only one client; keep listening.
        resolve(toListener(server, open));
      });
    });
  }
}

/**
 * Returns `source`, or `undefined` if the kernel must choose: for a wildcard, another address
 * family, or a connection between a loopback address and any other.
 */
function selectSourceIp(source: string, peer: string): string | undefined {
  if (WILDCARD_IPS.includes(source) || net.isIP(source) !== net.isIP(peer)) return undefined;
  const isLoopback = (ip: string): boolean => ip === "::1" || ip.startsWith("127.");
  return isLoopback(source) === isLoopback(peer) ? source : undefined;
}

/** Wraps a server. Disposal stops listening and closes the accepted connections in `open`. */
function toListener(server: net.Server, open: ReadonlySet<net.Socket>): Listener {
  const bound = server.address();
  const isTcp = typeof bound === "object" && bound !== null;
  return {
    address: isTcp ? formatAddress(bound.address, bound.port) : "?:0",
    async [Symbol.asyncDispose]() {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      for (const socket of open) socket.destroy();
      await closed;
    },
  };
}

function attach(
  socket: net.Socket,
  handlersFor: (connection: Connection) => ConnectionHandlers,
): Connection {
  enableTcpKeepAlive(socket);
  const connection = new SocketConnection(socket);
  connection.open(handlersFor(connection));
  return connection;
}
