import { once } from "node:events";
import type { AddressInfo, Server } from "node:net";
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
