import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { Scope } from "../../lib/util/scope.ts";

const LOOPBACK = "127.0.0.1";
/** A port that is free for TCP may be taken for UDP; then others are looked at, this often for each port wanted. */
const TRIES_PER_PORT = 20;

/** Distinct ports of the loopback address that nobody uses for TCP or UDP. Somebody may take one before it is used. */
export async function freePorts(count: number): Promise<readonly number[]> {
  // All are held until the last one is found, or the system would offer the same port again.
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
    return false; // taken: another one will do
  }
}
