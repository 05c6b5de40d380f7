import type { Server, Socket } from "node:net";

let hasWarned = false;

/**
 * Returns the file descriptor of a socket, or `undefined` if the socket has none. This relies on a
 * private Node API, and the function warns once if that API is missing.
 */
export function getSocketFd(socket: Socket): number | undefined {
  const { _handle: handle } = socket as { readonly _handle?: { readonly fd?: number } | null };
  if (typeof handle?.fd === "number") return handle.fd < 0 ? undefined : handle.fd;
  if (handle !== null && !hasWarned) {
    hasWarned = true;
    process.emitWarning(
      `Node ${process.version} does not expose socket file descriptors: TCP keep-alive uses Node's timing, and Unix socket clients cannot be identified`,
    );
  }
  return undefined;
}

/** Returns the server that accepted a socket, or `undefined` for an outgoing socket. */
export function getAcceptingServer(socket: Socket): Server | undefined {
  return (socket as { readonly server?: Server | null }).server ?? undefined;
}
