import { Server } from "node:net";

/**
 * Stops accepting connections, and calls `onClosed` when the last one has ended. An HTTP server's own
 * `close` also destroys the connections whose response has ended but is not yet flushed.
 */
export function stopListening(server: Server, onClosed: () => void): void {
  Server.prototype.close.call(server, onClosed);
}
