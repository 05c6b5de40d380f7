import type { Server, Socket } from "node:net";
import type { SecureContext, Server as TlsServer } from "node:tls";

/**
 * Stops an HTTP or TLS server from handling new connections itself, and returns a function that
 * hands it one. Call this before adding other listeners for `event`.
 */
export function detachConnectionHandler(
  server: Server,
  event: "connection" | "secureConnection",
): (socket: Socket) => void {
  const listeners = server.listeners(event);
  server.removeAllListeners(event);
  return (socket) => {
    for (const listener of listeners) listener.call(server, socket);
  };
}

/**
 * Replaces the context of a TLS server. The context that Node creates for a server lacks
 * `allowPartialTrustChain`, and so cannot trust an intermediate CA without its root.
 */
export function replaceSecureContext(server: TlsServer, context: SecureContext): void {
  if ("_sharedCreds" in server) server._sharedCreds = context;
  else process.emitWarning(`On Node ${process.version}, ca_file may have to include the root CA`);
}
