import dgram from "node:dgram";
import { getErrorMessage, KvorumError, wrapError } from "../../util/errors.ts";
import { formatAddress, parseAddress } from "../dial/index.ts";
import type { DatagramHandlers, DatagramPeer, DatagramSocket } from "../interfaces.ts";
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
  const bound = socket.address();
  let isOpen = true;
  return {
    address: formatAddress(bound.address, bound.port),
    send(bytes, to) {
      if (!isOpen) return;
      const onSent = (error: unknown): void => {
        if (error !== null && isOpen) reportSendFailure(handlers, to, getErrorMessage(error));
      };
      try {
        socket.send(bytes, to.port, to.host, onSent);
      } catch (error) {
        onSent(error); // Invalid port or address.
      }
    },
    async [Symbol.asyncDispose]() {
      if (!isOpen) return;
      isOpen = false;
      await new Promise<void>((resolve) => socket.close(resolve));
    },
  };
}

export function reportSendFailure(
  handlers: DatagramHandlers,
  to: DatagramPeer,
  reason: string,
): void {
  const message = `Cannot send to ${formatAddress(to.host, to.port)}: ${reason}`;
  handlers.onSendFailed(to, new KvorumError("unavailable", message));
}
