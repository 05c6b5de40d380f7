import { once } from "node:events";
import type { Server } from "node:net";
import { formatAddress, type HostPort } from "../../../../lib/platform/index.ts";
import { wrapError } from "../../../../lib/util/errors.ts";

/** Listen backlog of each port. The kernel applies its own limit as well. */
const ACCEPT_BACKLOG = 4_096;

/** Makes a server listen on an address. Rejects with code `unavailable` if the port is in use. */
export type ListenFunction = (server: Server, at: HostPort) => Promise<void>;

/** Listens on a new socket, or on the socket of `shared`, which another process has opened. */
export async function listenOnPort(
  server: Server,
  { host, port }: HostPort,
  shared?: Server,
): Promise<void> {
  try {
    if (shared === undefined) server.listen({ host, port, backlog: ACCEPT_BACKLOG });
    else server.listen(shared, ACCEPT_BACKLOG);
    await once(server, "listening");
  } catch (error) {
    throw wrapError("unavailable", `Cannot listen on ${formatAddress(host, port)}`, error);
  }
}
