import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import { type HttpServer, startHttpServer } from "../../../../src/api/consul/index.ts";
import { MAX_REQUEST_HEADER_BYTES } from "../../../../src/api/consul/limits.ts";
import { ENTRY, META, ScriptedBackend, testOptions } from "./scripted-backend.ts";
import {
  getResponseBody,
  getResponseStatus,
  openIdleConnection,
  sendRaw,
  splitResponses,
  turns,
} from "./wire-client.ts";

/**
 * The duration of a fake KV write, in event-loop ticks. The delay gives the server time to read the
 * requests that are pipelined after the write.
 */
const SLOW_WRITE_TURNS = 50;

const open: HttpServer[] = [];
after(async () => {
  for (const server of open) await server[Symbol.asyncDispose]();
});

async function start(): Promise<number> {
  let written = 0;
  const backend = new ScriptedBackend({
    "KV.Apply": async () => {
      await turns(SLOW_WRITE_TURNS);
      return ++written > 0;
    },
    "KV.Get": () => ({ value: written > 0 ? ENTRY : undefined, meta: META }),
  });
  const server = await startHttpServer({
    ...testOptions(backend, { clientLimits: { connections: 0, requests: 0, bytes: 0 } }),
    listenAddresses: ["127.0.0.1:0"],
  });
  open.push(server);
  return Number(server.addresses[0]?.split(":").at(-1));
}

describe("bad requests on the wire (Go net/http)", () => {
  const cases: readonly (readonly [string, string, string])[] = [
    ["data that is not HTTP", "rubbish\r\n\r\n", "400 Bad Request"],
    ["a space in the path", "GET /v1/kv/a b HTTP/1.1\r\nHost: x\r\n\r\n", "400 Bad Request"],
    [
      "a non-numeric Content-Length",
      "PUT /v1/kv/n HTTP/1.1\r\nHost: x\r\nContent-Length: abc\r\n\r\n",
      "400 Bad Request",
    ],
    ["no Host", "GET /v1/kv/a HTTP/1.1\r\n\r\n", "400 Bad Request: missing required Host header"],
    [
      "two Host headers",
      "GET /v1/kv/a HTTP/1.1\r\nHost: x\r\nhost: x\r\n\r\n",
      "400 Bad Request: too many Host headers",
    ],
    [
      "an invalid Host",
      "GET /v1/kv/a HTTP/1.1\r\nHost: x/y\r\n\r\n",
      "400 Bad Request: malformed Host header",
    ],
    [
      "an invalid Host outside the API",
      "GET /ui/ HTTP/1.0\r\nHost: x y\r\n\r\n",
      "400 Bad Request: malformed Host header",
    ],
    [
      "HTTP/2.0 in the first line",
      "GET /v1/kv/a HTTP/2.0\r\nHost: x\r\n\r\n",
      "400 Bad Request: unsupported protocol version",
    ],
    [
      "HTTP/3.1 in the first line",
      "GET /v1/kv/a HTTP/3.1\r\nHost: x\r\n\r\n",
      "400 Bad Request: unsupported protocol version",
    ],
    ["an invalid escape", "GET /v1/kv/%ZZ HTTP/1.1\r\nHost: x\r\n\r\n", "400 Bad Request"],
    ["a target that is not a path", "GET foo HTTP/1.1\r\nHost: x\r\n\r\n", "400 Bad Request"],
    [
      "an oversized head",
      `GET /v1/kv/${"a".repeat(MAX_REQUEST_HEADER_BYTES)} HTTP/1.1\r\nHost: x\r\n\r\n`,
      "431 Request Header Fields Too Large",
    ],
  ];
  for (const [what, bytes, body] of cases) {
    it(`are rejected with Go's response: ${what}`, async () => {
      const { text, closed } = await sendRaw(await start(), bytes, () => false);
      assert.equal(
        text,
        `HTTP/1.1 ${body}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n${body}`,
      );
      assert.equal(closed, true);
    });
  }

  const served = [
    ["a Host with a port", "GET /v1/kv/a HTTP/1.1\r\nHost: [::1]:8500\r\n\r\n", 404],
    ["HTTP/1.9", "GET /v1/kv/a HTTP/1.9\r\nHost: x\r\n\r\n", 404],
    ["HTTP/1.10, outside the API", "GET /nowhere HTTP/1.10\r\nHost: x\r\n\r\n", 404],
    [
      "an empty Expect",
      "PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nExpect:\r\nContent-Length: 1\r\n\r\nx",
      200,
    ],
    [
      "an unknown Expect value",
      "PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nExpect: more\r\nContent-Length: 1\r\n\r\nx",
      417,
    ],
  ] as const;
  for (const [what, bytes, status] of served) {
    it(`get the same status as from Go's server: ${what}`, async () => {
      assert.equal(getResponseStatus((await sendRaw(await start(), bytes)).text), status);
    });
  }

  for (const method of ["get", "FOO", "CONNECT"]) {
    it(`get a 405 with an Allow header: ${method}`, async () => {
      const { text } = await sendRaw(
        await start(),
        `${method} /v1/status/leader HTTP/1.1\r\nHost: x\r\n\r\n`,
      );
      assert.equal(getResponseStatus(text), 405);
      assert.match(text, /\r\nAllow: OPTIONS,GET\r\n/);
      assert.equal(getResponseBody(text), `method ${method} not allowed`);
    });
  }
});

describe("connections", () => {
  it("process pipelined requests in order, so a read sees the preceding write", async () => {
    const port = await start();
    const bytes =
      "PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nxGET /v1/kv/a HTTP/1.1\r\nHost: x\r\n\r\nGET /v1/nope HTTP/1.1\r\nHost: x\r\n\r\n";
    const { text, closed } = await sendRaw(
      port,
      bytes,
      (received) => splitResponses(received).length === 3,
    );
    assert.deepEqual(
      [splitResponses(text).map(getResponseStatus), closed],
      [[200, 200, 404], false],
    );
  });

  it("are still served when hundreds are idle", async () => {
    const port = await start();
    const idle = await Promise.all(Array.from({ length: 300 }, () => openIdleConnection(port)));
    const last = idle.at(-1);
    last?.write("GET /v1/status/leader HTTP/1.1\r\nHost: x\r\n\r\n");
    await new Promise((resolve) => last?.once("data", resolve));
    for (const socket of idle) socket.destroy();
  });

  it("respond to OPTIONS * with 200", async () => {
    const { text } = await sendRaw(await start(), "OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n");
    assert.equal(getResponseStatus(text), 200);
  });
});
