import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it, type TestContext } from "node:test";
import { createTimeoutSignal, Timer } from "../../../../src/lib/platform/index.ts";
import { NodeOutboundHttpClient } from "../../../../src/lib/platform/net/http-client.ts";
import { OsProcessRunner } from "../../../../src/lib/platform/process/processes.ts";
import { listProjectFiles, readProjectFile } from "../../../architecture/files.ts";

const MONTH_MS = 720 * 3_600_000;

/** Starts a server that responds, after a delay, with the Authorization header of the request. */
async function startEchoServer(t: TestContext) {
  const server = createServer((request, response) =>
    setTimeout(() => response.end(request.headers.authorization), 20),
  ).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const get = (url: string) =>
  new NodeOutboundHttpClient().request({
    method: "GET",
    url,
    headers: [],
    timeoutMs: MONTH_MS,
    keepBytes: 99,
  });

describe("a timeout of a month", () => {
  it("fires after a month", (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const signal = createTimeoutSignal(MONTH_MS);
    const cancelled = new Timer(MONTH_MS, assert.fail);
    t.mock.timers.tick(2 ** 31 - 1);
    cancelled[Symbol.dispose]();
    t.mock.timers.tick(MONTH_MS - 2 ** 31);
    assert.equal(signal.aborted, false);
    t.mock.timers.tick(1);
    assert.equal(signal.aborted, true);
  });

  it("does not interrupt an HTTP request or a program", async (t) => {
    assert.equal((await get(`http://${await startEchoServer(t)}/`)).status, 200);
    const { exitCode } = await new OsProcessRunner().run({
      command: ["sleep", "0.05"],
      timeoutMs: MONTH_MS,
      keepBytes: 0,
    });
    assert.equal(exitCode, 0);
  });

  it("is never passed to Node's built-in timers, because all direct timer calls use constant delays [slow]", () => {
    const allowed =
      /^src\/(ui\/|lib\/platform\/(dial\/timer|event-loop\/loop-lag|runtime-metrics)\.ts)/;
    const calls = listProjectFiles()
      .filter((path) => /^src\/.*\.ts$/.test(path) && !allowed.test(path))
      .flatMap((path) =>
        [
          ...readProjectFile(path).matchAll(
            /(?<![.\w])(?:setTimeout|setInterval|AbortSignal\.timeout)\(.*/g,
          ),
        ].map(([call]) => `${path}: ${call}`),
      );
    assert.deepEqual(
      calls.filter((call) => !/\b([A-Z_]+_MS|\d+)\)/.test(call)),
      [],
    );
  });
});

describe("a URL with credentials", () => {
  it("sends them as basic authentication", async (t) => {
    const { body } = await get(`http://bob:s%40cret@${await startEchoServer(t)}/`);
    assert.equal(body.retained.toString(), `Basic ${Buffer.from("bob:s@cret").toString("base64")}`);
  });

  it("has its password masked in errors", async () => {
    for (const url of [
      "http://bob:secret@127.0.0.1:0/",
      "http://bob:secret@[/",
      "ftp://bob:secret@127.0.0.1/",
    ]) {
      await assert.rejects(
        get(url),
        ({ message }: Error) => message.includes("bob:***@") && !message.includes("secret"),
      );
    }
  });
});
