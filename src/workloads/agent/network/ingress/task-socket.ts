import { connect, type Socket } from "node:net";
import { connect as connectTls, createSecureContext, type SecureContext } from "node:tls";
import { type Clock, enableTcpKeepAlive } from "../../../../lib/platform/index.ts";
import type { BackendProtocol } from "../../../../model/workload/index.ts";
import { CONNECT_TIMEOUT_MS, type ProxyBackend } from "../proxy/index.ts";

/** Timeout for the TLS handshake with a task that has accepted the connection. */
const HANDSHAKE_TIMEOUT_MS = 10_000;

let secureContext: SecureContext | undefined;

/**
 * Opens a connection to a task, and calls `onReady` once it can carry requests. A failure or a
 * timeout closes the socket. Certificates are not verified, because tasks have no stable names.
 */
export function connectToTask(
  clock: Clock,
  { host, port }: ProxyBackend,
  protocol: BackendProtocol,
  onReady: () => void,
): Socket {
  const usesTls = protocol === "https" || protocol === "h2";
  const socket = usesTls ? openTls(host, port, protocol) : connect({ host, port, noDelay: true });
  let timeout = clock.after(CONNECT_TIMEOUT_MS, () => socket.destroy());
  socket.once("connect", () => {
    timeout[Symbol.dispose]();
    enableTcpKeepAlive(socket);
    if (usesTls) timeout = clock.after(HANDSHAKE_TIMEOUT_MS, () => socket.destroy());
    else onReady();
  });
  socket.once("secureConnect", () => {
    timeout[Symbol.dispose]();
    onReady();
  });
  socket.on("error", () => undefined); // handled by the close event
  socket.once("close", () => timeout[Symbol.dispose]());
  return socket;
}

function openTls(host: string, port: number, protocol: "https" | "h2"): Socket {
  secureContext ??= createSecureContext();
  const ALPNProtocols = [protocol === "h2" ? "h2" : "http/1.1"];
  const options = { host, port, secureContext, ALPNProtocols, rejectUnauthorized: false };
  return connectTls(options).setNoDelay(true);
}
