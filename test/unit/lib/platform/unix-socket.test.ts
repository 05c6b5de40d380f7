import assert from "node:assert/strict";
import { once } from "node:events";
import { lstatSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { listenOnUnixSocket } from "../../../../src/lib/platform/index.ts";
import {
  createTempDirectory,
  RunningProgram,
  removeDirectory,
} from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";

describe("listenOnUnixSocket", () => {
  let directory = "";
  before(() => {
    directory = createTempDirectory("unix");
  });
  after(() => removeDirectory(directory));

  const LISTENER = "require('net').createServer().listen(process.argv[1])";

  it("replaces the socket of a killed process, but not one that is in use", async () => {
    const path = join(directory, "socket");
    const killed = new RunningProgram({
      command: process.execPath,
      args: ["-e", LISTENER, path],
      logFile: join(directory, "log"),
    });
    const isOpen = () =>
      new Promise<boolean>((resolve) => {
        const probe = connect({ path }, () => resolve(true)).on("error", () => resolve(false));
        probe.unref();
      });
    await until("the child process listens", isOpen);
    await assert.rejects(listenOnUnixSocket(createServer(), path), { code: "EADDRINUSE" });
    killed.signal("SIGKILL");
    await killed.exited;
    const server = createServer((socket) => socket.end());
    await listenOnUnixSocket(server, path);
    assert.equal(await isOpen(), true);
    server.close();
    await once(server, "close");
  });

  it("applies the configured mode and owner (unix_sockets)", async () => {
    const path = join(directory, "own");
    const server = createServer();
    const [user, group] = [String(process.getuid?.()), String(process.getgid?.())];
    await listenOnUnixSocket(server, path, { user, group, mode: "0600" });
    const { mode, uid, gid } = lstatSync(path);
    assert.deepEqual([mode & 0o777, String(uid), String(gid)], [0o600, user, group]);
    server.close();
    await assert.rejects(
      listenOnUnixSocket(createServer(), path, { user: "", group: "", mode: "rw" }),
      /invalid unix_sockets.mode "rw": expected an octal number such as 0660/,
    );
    await assert.rejects(
      listenOnUnixSocket(createServer(), path, { user: "", group: "no such group", mode: "" }),
      /invalid unix_sockets.group: .*no such group/,
    );
  });
});
