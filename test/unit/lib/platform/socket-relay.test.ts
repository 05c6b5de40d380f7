import assert from "node:assert/strict";
import { once } from "node:events";
import { statSync } from "node:fs";
import { connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { ensureSocketRelay } from "../../../../src/lib/platform/index.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";

async function serve(path: string, greeting: string): Promise<Server> {
  const server = createServer((socket) =>
    socket
      .on("error", () => socket.destroy())
      .resume()
      .end(greeting),
  );
  await once(server.listen({ path }), "listening");
  return server;
}

it("a socket relay keeps its socket while the target restarts", async (t) => {
  const directory = createTempDirectory("relay");
  t.after(() => removeDirectory(directory));
  const [path, target] = [join(directory, "relay.sock"), join(directory, "target.sock")];
  const inodes = new Set<number>();
  for (const greeting of ["first", "second"]) {
    const server = await serve(target, greeting);
    try {
      await ensureSocketRelay({ path, target, permissionsFrom: target });
      inodes.add(statSync(path).ino);
      assert.equal(await text(connect({ path })), greeting);
    } finally {
      await once(server.close(), "close");
    }
  }
  assert.equal(inodes.size, 1);
});
