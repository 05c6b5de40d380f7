import assert from "node:assert/strict";
import { createServer, request } from "node:http";
import { join } from "node:path";
import { describe, it } from "node:test";
import {
  listenOnUnixSocket,
  startStandbyServer,
  stopStandbyServer,
} from "../../../../src/lib/platform/index.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";

function post(socketPath: string, path: string): Promise<string> {
  return new Promise((resolve, reject) => {
    request({ socketPath, method: "POST", path, agent: false }, (response) => {
      response.setEncoding("utf8").once("data", resolve);
    })
      .once("error", reject)
      .end("{}");
  });
}

describe("standby server", () => {
  it("responds until it is stopped, then releases the socket", async () => {
    const directory = createTempDirectory("stand-in");
    const path = join(directory, "s.sock");
    await stopStandbyServer(path); // No standby server is running yet.
    startStandbyServer({ path, responses: { "/hello": "world" }, fallback: "away" });
    await until("the standby server responds", () =>
      post(path, "/hello").then(
        (body) => body === "world",
        () => false,
      ),
    );
    assert.equal(await post(path, "/other"), "away");

    await stopStandbyServer(path);
    const server = createServer((_request, response) => void response.end("back"));
    await listenOnUnixSocket(server, path);
    assert.equal(await post(path, "/hello"), "back");
    await stopStandbyServer(path); // An ordinary server is not affected.
    assert.equal(await post(path, "/hello"), "back");
    server.close();
    removeDirectory(directory);
  });

  it("stopping does not hang when another listener drops the connection", async () => {
    const directory = createTempDirectory("stand-in");
    const path = join(directory, "s.sock");
    const server = createServer((request) => void request.socket.destroy());
    await listenOnUnixSocket(server, path);
    await stopStandbyServer(path);
    server.close();
    removeDirectory(directory);
  });
});
