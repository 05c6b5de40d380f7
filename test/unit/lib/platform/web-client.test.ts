import assert from "node:assert/strict";
import http from "node:http";
import https from "node:https";
import { connect, createServer } from "node:net";
import { after, describe, it } from "node:test";
import { RealWebClient } from "../../../../src/lib/platform/web-client.ts";
import { listening } from "../../../support/listening.ts";
import { AUTHORITY, SERVER_CERT, SERVER_KEY } from "../../../support/tls.ts";

const web = new RealWebClient();
const ask = (url: string, changes: object = {}) => web.ask({ method: "GET", url, headers: [], timeoutMs: 20_000, keepBytes: 100, ...changes });

describe("answers that Go's client takes", () => {
  const answers: readonly (readonly [what: string, answer: string, body: string])[] = [
    ["20 KB of headers", `HTTP/1.1 200 OK\r\n${`X-Policy: ${"a".repeat(1000)}\r\n`.repeat(20)}Content-Length: 2\r\n\r\nok`, "ok"],
    ["line feeds alone", "HTTP/1.1 200 OK\nContent-Length: 2\n\nok", "ok"],
    ["fewer bytes than announced", "HTTP/1.1 200 OK\r\nContent-Length: 20\r\n\r\nok", "ok"],
    ["a control character in a value", "HTTP/1.1 200 OK\r\nX-Name: a\x01b\r\nContent-Length: 2\r\n\r\nok", "ok"],
    ["no words behind the status", "HTTP/1.0 200\r\n\r\nok", "ok"],
    ["a length and chunks", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n", "ok"],
  ];
  for (const [what, text, body] of answers) {
    it(`have their status whatever is odd about them: ${what}`, async () => {
      const server = createServer((socket) => void socket.once("data", () => socket.end(text, "latin1")));
      const answer = await ask(`http://${await listening(server)}/`);
      assert.deepEqual([answer.status, answer.body.kept.toString()], [200, body]);
    });
  }

  it("keep their status when the body does not end in time", async () => {
    const server = createServer((socket) => void socket.once("data", () => socket.write("HTTP/1.1 200 OK\r\n\r\ndata: 1\n")));
    const answer = await ask(`http://${await listening(server)}/`, { timeoutMs: 300 });
    assert.deepEqual([answer.status, answer.body.kept.toString()], [200, "data: 1\n"]);
  });
});

describe("a redirection", () => {
  it("takes credentials along to the same host alone", async () => {
    const seen: (string | undefined)[] = [];
    const other = await listening(
      http.createServer(({ headers }, response) => {
        seen.push(headers.authorization, headers.cookie, String(headers["x-name"]));
        response.end();
      }),
    );
    const first = await listening(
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
    await ask(`http://${first}/a`, { headers });
    assert.deepEqual(seen, ["Bearer secret", undefined, undefined, "n"]);
  });
});

describe("a proxy that the environment names", () => {
  const NAMES = ["HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "no_proxy"];
  const before = NAMES.map((name) => [name, process.env[name]] as const);
  after(() => {
    for (const [name, value] of before) {
      if (value === undefined) delete process.env[name];
      else process.env[name] = value;
    }
  });

  it("is asked by the whole URL for http, and connects for https", async () => {
    const asked: string[] = [];
    const behind = await listening(https.createServer({ cert: SERVER_CERT, key: SERVER_KEY }, (_request, response) => response.end("secret")));
    const proxy = http.createServer(({ url, headers }, response) => {
      asked.push(`${url} ${headers.host} ${headers["proxy-authorization"]}`);
      response.end("plain");
    });
    proxy.on("connect", ({ url, headers }, socket) => {
      asked.push(`${url} ${headers["proxy-authorization"]}`);
      const port = Number(behind.split(":").at(-1));
      const there = connect(port, "127.0.0.1", () => socket.write("HTTP/1.1 200 Connection established\r\n\r\n"));
      there.pipe(socket).pipe(there);
      for (const end of [there, socket]) end.on("error", () => undefined);
    });
    for (const name of NAMES) delete process.env[name];
    process.env["HTTP_PROXY"] = process.env["https_proxy"] = `http://user:pass@${await listening(proxy)}`;

    const identity = { authorities: [Buffer.from(AUTHORITY)], own: undefined, serverName: "localhost" };
    const [plain, secret] = [await ask("http://outer.example/health?a"), await ask("https://outer.example/", { identity })];

    assert.deepEqual(
      [plain, secret].map(({ body }) => body.kept.toString()),
      ["plain", "secret"],
    );
    const who = `Basic ${Buffer.from("user:pass").toString("base64")}`;
    assert.deepEqual(asked, [`http://outer.example/health?a outer.example ${who}`, `outer.example:443 ${who}`]);
  });
});
