import { once } from "node:events";
import { type AddressInfo, createServer, type Server } from "node:net";
import { after } from "node:test";

const open: Server[] = [];
after(() => {
  for (const server of open) server.close();
});

/**
 * Starts a server on a free port of 127.0.0.1 and returns `address:port`. The server is closed
 * after the file's tests.
 */
export async function listenOnFreePort(server: Server): Promise<string> {
  open.push(server);
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns a port of 127.0.0.1 whose listener has just closed, so that it refuses connections. */
export async function findClosedPort(): Promise<number> {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}
