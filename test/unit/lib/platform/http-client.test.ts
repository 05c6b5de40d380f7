import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import http from "node:http";
import https from "node:https";
import { connect, createServer } from "node:net";
import { after, describe, it } from "node:test";
import { NodeOutboundHttpClient } from "../../../../src/lib/platform/net/http-client.ts";
import { listenOnFreePort } from "../../../support/listening.ts";
import { captureLongTimers, LONG_TIMEOUT_MS } from "../../../support/long-timers.ts";
import { SERVER_CERT, SERVER_KEY, TEST_CA_CERT } from "../../../support/tls.ts";

const web = new NodeOutboundHttpClient();
const send = (url: string, changes: object = {}) =>
  web.request({ method: "GET", url, headers: [], timeoutMs: 20_000, keepBytes: 100, ...changes });

describe("lenient response parsing, as in Go's client", () => {
  const responses: readonly (readonly [what: string, answer: string, body: string])[] = [
    [
      "20 KB of headers",
      `HTTP/1.1 200 OK\r\n${`X-Policy: ${"a".repeat(1000)}\r\n`.repeat(20)}Content-Length: 2\r\n\r\nok`,
      "ok",
    ],
    ["LF line endings", "HTTP/1.1 200 OK\nContent-Length: 2\n\nok", "ok"],
    ["a body shorter than Content-Length", "HTTP/1.1 200 OK\r\nContent-Length: 20\r\n\r\nok", "ok"],
    [
      "a control character in a value",
      "HTTP/1.1 200 OK\r\nX-Name: a\x01b\r\nContent-Length: 2\r\n\r\nok",
      "ok",
    ],
    ["no reason phrase", "HTTP/1.0 200\r\n\r\nok", "ok"],
    [
      "both Content-Length and chunked encoding",
      "HTTP/1.1 200 OK\r\nContent-Length: 9\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
      "ok",
    ],
  ];
  for (const [what, text, body] of responses) {
    it(`accepts a response with ${what}`, async () => {
      const server = createServer(
        (socket) => void socket.once("data", () => socket.end(text, "latin1")),
      );
      const result = await send(`http://${await listenOnFreePort(server)}/`);
      assert.deepEqual([result.status, result.body.retained.toString()], [200, body]);
    });
  }

  it("returns the status when the body times out", async (t) => {
    const server = createServer(
      (socket) => void socket.once("data", () => socket.write("HTTP/1.1 200 OK\r\n\r\ndata: 1\n")),
    );
    const url = `http://${await listenOnFreePort(server)}/`;
    const expireTimeout = captureLongTimers(t);
    // Node publishes to this channel when the client has parsed the head of a response.
    const channel = "http.client.response.finish";
    const onResponse = (): void => void setImmediate(expireTimeout);
    subscribe(channel, onResponse);
    t.after(() => unsubscribe(channel, onResponse));
    const result = await send(url, { timeoutMs: LONG_TIMEOUT_MS });
    assert.deepEqual([result.status, result.body.retained.toString()], [200, "data: 1\n"]);
  });
});

describe("HTTP redirects", () => {
  it("forward credentials only to the same host", async () => {
    const seen: (string | undefined)[] = [];
    const other = await listenOnFreePort(
      http.createServer(({ headers }, response) => {
        seen.push(headers.authorization, headers.cookie, String(headers["x-name"]));
        response.end();
      }),
    );
    const first = await listenOnFreePort(
      http.createServer(({ url, headers }, response) => {
        if (url === "/b") seen.push(headers.authorization);
        response.writeHead(307, { Location: url === "/a" ? "/b" : `http://${other}/` }).end();
      }),
    );
    const headers = [
      ["Authorization", "Bearer secret"],
      ["Cookie", "s=secret"],
      ["X-Name", "n"],
    ];
    await send(`http://${first}/a`, { headers });
    assert.deepEqual(seen, ["Bearer secret", undefined, undefined, "n"]);
  });
});

describe("a proxy configured in the environment", () => {
  const NAMES = ["HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "no_proxy"];
  const before = NAMES.map((name) => [name, process.env[name]] as const);
  after(() => {
    for (const [name, value] of before) {
      if (value === undefined) delete process.env[name];
      else process.env[name] = value;
    }
  });

  for (const [scheme, reply, reason] of [
    ["https", "HTTP/1.1 403 Forbidden\r\n\r\n", "Forbidden"],
    ["https", "", "proxyconnect tcp: EOF"],
    ["http", "", "EOF"],
  ] as const) {
    it(`is named when an ${scheme} request fails with ${reason}`, async () => {
      const proxy = await listenOnFreePort(
        createServer((socket) => void socket.once("data", () => socket.end(reply))),
      );
      for (const name of NAMES) delete process.env[name];
      process.env[`${scheme}_proxy`] = `user:pass@${proxy}`;
      const hint = `through the proxy http://${proxy}; to bypass it, add outer.example to NO_PROXY`;
      await assert.rejects(send(`${scheme}://outer.example/`), {
        message: `Get "${scheme}://outer.example/": ${reason} (${hint})`,
      });
    });
  }

  it("receives the absolute URL for http and a CONNECT request for https", async () => {
    const requests: string[] = [];
    const behind = await listenOnFreePort(
      https.createServer({ cert: SERVER_CERT, key: SERVER_KEY }, (_request, response) =>
        response.end("secret"),
      ),
    );
    const proxy = http.createServer(({ url, headers }, response) => {
      requests.push(`${url} ${headers.host} ${headers["proxy-authorization"]}`);
      response.end("plain");
    });
    proxy.on("connect", ({ url, headers }, socket) => {
      requests.push(`${url} ${headers["proxy-authorization"]}`);
      const port = Number(behind.split(":").at(-1));
      const upstream = connect(port, "127.0.0.1", () =>
        socket.write("HTTP/1.1 200 Connection established\r\n\r\n"),
      );
      upstream.pipe(socket).pipe(upstream);
      for (const end of [upstream, socket]) end.on("error", () => undefined);
    });
    for (const name of NAMES) delete process.env[name];
    process.env["HTTP_PROXY"] = process.env["https_proxy"] =
      `http://user:p%E4ss@${await listenOnFreePort(proxy)}`;

    const identity = {
      authorities: [Buffer.from(TEST_CA_CERT)],
      own: undefined,
      serverName: "localhost",
    };
    const [plain, secret] = [
      await send("http://outer.example/health?a"),
      await send("https://outer.example/", { identity }),
    ];

    assert.deepEqual(
      [plain, secret].map(({ body }) => body.retained.toString()),
      ["plain", "secret"],
    );
    const credentials = `Basic ${Buffer.from("user:päss", "latin1").toString("base64")}`;
    assert.deepEqual(requests, [
      `http://outer.example/health?a outer.example ${credentials}`,
      `outer.example:443 ${credentials}`,
    ]);
  });
});
