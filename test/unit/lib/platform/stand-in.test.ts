import assert from "node:assert/strict";
import { createServer, request } from "node:http";
import { join } from "node:path";
import { describe, it } from "node:test";
import { leaveStandIn, listenAtPath, relieveStandIn } from "../../../../src/lib/platform/index.ts";
import { removeFolder, scratchFolder } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";

function ask(socketPath: string, path: string): Promise<string> {
  return new Promise((resolve, reject) => {
    request({ socketPath, method: "POST", path, agent: false }, (response) => {
      response.setEncoding("utf8").once("data", resolve);
    })
      .once("error", reject)
      .end("{}");
  });
}

describe("a stand-in", () => {
  it("answers until it is relieved, and hands the socket over", async () => {
    const folder = scratchFolder("stand-in");
    const path = join(folder, "s.sock");
    await relieveStandIn(path); // there is none yet
    leaveStandIn({ path, answers: { "/hello": "world" }, otherwise: "away" });
    await until("it answers", () =>
      ask(path, "/hello").then(
        (said) => said === "world",
        () => false,
      ),
    );
    assert.equal(await ask(path, "/other"), "away");

    await relieveStandIn(path);
    const server = createServer((_request, response) => void response.end("back"));
    await listenAtPath(server, path);
    assert.equal(await ask(path, "/hello"), "back");
    await relieveStandIn(path); // this is none
    assert.equal(await ask(path, "/hello"), "back");
    server.close();
    removeFolder(folder);
  });

  it("is not waited for where somebody else hangs up", async () => {
    const folder = scratchFolder("stand-in");
    const path = join(folder, "s.sock");
    const server = createServer((request) => void request.socket.destroy());
    await listenAtPath(server, path);
    await relieveStandIn(path);
    server.close();
    removeFolder(folder);
  });
});
