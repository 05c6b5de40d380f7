import dgram from "node:dgram";
import { getErrorMessage, KvorumError, wrapError } from "../../util/errors.ts";
import { formatAddress, parseAddress } from "../dial/index.ts";
import type { DatagramHandlers, DatagramSocket } from "../interfaces.ts";
import { UDP_RECEIVE_BUFFER_BYTES } from "../limits.ts";

/** Binds a UDP socket with a receive buffer large enough to absorb event-loop stalls. */
export function bindUdpSocket(
  address: string,
  handlers: DatagramHandlers,
): Promise<DatagramSocket> {
  return new Promise((resolve, reject) => {
    const { host, port } = parseAddress(address);
    const family = host.includes(":") ? 6 : 4;
    const socket = dgram.createSocket({
      type: family === 6 ? "udp6" : "udp4",
      recvBufferSize: UDP_RECEIVE_BUFFER_BYTES,
      // Callers only pass IP addresses, so skip the DNS lookup.
      lookup: (name, _options, found) => found(null, name, family),
    });
    socket.once("error", (error) => {
      socket.close();
      reject(wrapError("unavailable", `Cannot bind to ${address}`, error));
    });
    socket.bind({ address: host, port, exclusive: true }, () => {
      socket.removeAllListeners("error");
      resolve(wrapDatagramSocket(socket, handlers));
    });
  });
}

/** Wraps a UDP socket that is already bound. */
export function wrapDatagramSocket(
  socket: dgram.Socket,
  handlers: DatagramHandlers,
): DatagramSocket {
  socket.on("error", () => {}); // An error affects only one datagram; the socket remains usable.
  socket.on("message", (bytes, from) =>
    handlers.onMessage(bytes, { host: from.address, port: from.port }),
  );
  return new RealDatagramSocket(socket, handlers);
}

class RealDatagramSocket implements DatagramSocket {
  readonly address: string;
  readonly #socket: dgram.Socket;
  readonly #handlers: DatagramHandlers;
  #open = true;

  constructor(socket: dgram.Socket, handlers: DatagramHandlers) {
    const bound = socket.address();
    this.address = formatAddress(bound.address, bound.port);
    this.#socket = socket;
    this.#handlers = handlers;
  }

  send(bytes: Uint8Array, to: { readonly host: string; readonly port: number }): void {
    if (!this.#open) return;
    const failed = (error: unknown): void => {
      if (this.#open)
        this.#handlers.onSendFailed(
          to,
          new KvorumError(
            "unavailable",
            `Cannot send to ${formatAddress(to.host, to.port)}: ${getErrorMessage(error)}`,
          ),
        );
    };
    try {
      this.#socket.send(bytes, to.port, to.host, (error) => {
        if (error !== null) failed(error);
      });
    } catch (error) {
      failed(error); // Invalid port or address.
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#open) return;
    this.#open = false;
    await new Promise<void>((resolve) => this.#socket.close(resolve));
  }
}
