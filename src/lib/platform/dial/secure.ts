import { isIP, type Socket } from "node:net";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { certificateFault } from "./certificate-fault.ts";
import { handshakeFault } from "./go-faults.ts";
import { DialFault, type TlsDialTarget } from "./target.ts";
import { trustOf } from "./trust.ts";

/**
 * Agrees on TLS over a connection that is there. The other end has proved who it is, unless `skipVerify`, before anything can be written: in Go's order, time,
 * name, authority, so that of several faults the same one is told.
 */
export async function secure(tcp: Socket, { host, identity, skipVerify, protocols }: TlsDialTarget, signal: AbortSignal): Promise<TLSSocket> {
  const name = identity?.serverName || host;
  const { localAddress, localPort, remoteAddress, remotePort } = tcp;
  const over = { localAddress, localPort, remoteAddress, remotePort }; // a broken one forgets them
  let broken: unknown;
  tcp.once("error", (error) => {
    broken = error; // of which TLS tells less
  });
  const secureContext = await trustOf(identity);
  return new Promise((resolve, reject) => {
    const socket = connectTls({
      socket: tcp,
      host: name,
      ...(isIP(name) === 0 ? { servername: name } : {}),
      rejectUnauthorized: false, // `certificateFault` below judges
      ALPNProtocols: [...protocols],
      secureContext,
    });
    const refuse = (fault: DialFault): void => {
      signal.removeEventListener("abort", failed);
      socket.off("error", failed).on("error", () => undefined); // it is given up: what else befalls it is of no interest
      socket.destroy();
      tcp.destroy();
      reject(fault);
    };
    const failed = (error: unknown): void => refuse(new DialFault("handshake", handshakeFault(broken ?? error, over), error));
    signal.addEventListener("abort", failed, { once: true });
    if (signal.aborted) failed(signal.reason);
    socket.once("error", failed);
    socket.once("secureConnect", () => {
      const fault = skipVerify ? undefined : certificateFault(socket, name);
      if (fault !== undefined) return refuse(new DialFault("handshake", fault));
      signal.removeEventListener("abort", failed);
      socket.off("error", failed);
      resolve(socket);
    });
  });
}
