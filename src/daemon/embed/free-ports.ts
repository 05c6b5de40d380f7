import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { Scope } from "../../lib/util/scope.ts";

const LOOPBACK = "127.0.0.1";
/**
 * Maximum number of attempts to find each port. Retries are needed because a port that is free for
 * TCP may be in use for UDP.
 */
const TRIES_PER_PORT = 20;

/**
 * Finds distinct loopback ports that are free for both TCP and UDP. Another process may take one
 * before the caller binds it.
 */
export async function findFreePorts(count: number): Promise<readonly number[]> {
  // Keep all ports bound until the last one is found, or the system could return the same port
  // twice.
  await using held = new Scope();
  const found: number[] = [];
  for (let tries = count * TRIES_PER_PORT; found.length < count && tries > 0; tries -= 1) {
    const port = await holdTcp(held);
    if (await holdUdp(held, port)) found.push(port);
  }
  return found;
}

async function holdTcp(held: Scope): Promise<number> {
  const server = createServer().listen(0, LOOPBACK);
  held.defer(() => new Promise((resolve) => server.close(() => resolve())));
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

async function holdUdp(held: Scope, port: number): Promise<boolean> {
  const socket = createSocket("udp4");
  held.defer(() => new Promise((resolve) => socket.close(() => resolve())));
  socket.bind(port, LOOPBACK);
  try {
    await once(socket, "listening");
    return true;
  } catch {
    return false; // The port is in use; the caller tries another.
  }
}
