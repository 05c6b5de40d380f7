import { isIP, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { checkPeerCertificate } from "./certificate-errors.ts";
import { describeHandshakeError } from "./go-errors.ts";
import { DialError, type TlsDialTarget } from "./target.ts";
import { getClientSecureContext } from "./trust.ts";

/**
 * Performs a TLS handshake on an open connection. Unless `skipVerify` is set, verifies the peer
 * before anything can be written. Checks validity period, host name and CA in that order, so that
 * it reports the same error as Go.
 */
export async function upgradeToTls(
  tcp: Duplex & Partial<Pick<Socket, `${"local" | "remote"}${"Address" | "Port"}`>>,
  { host, identity, skipVerify, protocols }: TlsDialTarget,
  signal: AbortSignal,
): Promise<TLSSocket> {
  const name = identity?.serverName || host;
  const { localAddress, localPort, remoteAddress, remotePort } = tcp;
  // Save the endpoints now, because a closed socket no longer reports them.
  const endpoints = { localAddress, localPort, remoteAddress, remotePort };
  let tcpError: unknown;
  tcp.once("error", (error) => {
    tcpError = error; // The TCP error is more specific than the resulting TLS error.
  });
  const secureContext = await getClientSecureContext(identity);
  return new Promise((resolve, reject) => {
    const socket = connectTls({
      socket: tcp,
      host: name,
      ...(isIP(name) === 0 ? { servername: name } : {}),
      rejectUnauthorized: false, // `checkPeerCertificate` verifies the peer below.
      ALPNProtocols: [...protocols],
      secureContext,
    });
    const rejectWith = (failure: DialError): void => {
      signal.removeEventListener("abort", failed);
      // Ignore further errors from the abandoned socket.
      socket.off("error", failed).on("error", () => undefined);
      socket.destroy();
      tcp.destroy();
      reject(failure);
    };
    const failed = (error: unknown): void =>
      rejectWith(
        new DialError("handshake", describeHandshakeError(tcpError ?? error, endpoints), error),
      );
    signal.addEventListener("abort", failed, { once: true });
    if (signal.aborted) failed(signal.reason);
    socket.once("error", failed);
    socket.once("secureConnect", () => {
      const failure = skipVerify ? undefined : checkPeerCertificate(socket, name);
      if (failure !== undefined) return rejectWith(new DialError("handshake", failure));
      signal.removeEventListener("abort", failed);
      socket.off("error", failed);
      resolve(socket);
    });
  });
}
