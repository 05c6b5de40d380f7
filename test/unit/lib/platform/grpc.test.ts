import assert from "node:assert/strict";
import http2, { type ServerHttp2Stream } from "node:http2";
import net, { type Server } from "node:net";
import { describe, it } from "node:test";
import { parseGoAddress } from "../../../../src/lib/platform/net/go-address.ts";
import { RealGrpcClient } from "../../../../src/lib/platform/net/grpc-client.ts";
import { listenOnFreePort } from "../../../support/listening.ts";
import { SERVER_CERT, SERVER_KEY } from "../../../support/tls.ts";

const grpc = new RealGrpcClient();
const call = (target: string, changes: object = {}) =>
  grpc.call({
    target,
    tls: false,
    skipVerify: false,
    method: "/grpc.health.v1.Health/Check",
    message: Buffer.from([1, 2]),
    timeoutMs: 60_000,
    ...changes,
  });

/** Returns a stream handler that sends a body followed by trailers. */
function respondWith(
  body: Buffer | readonly number[],
  trailers: Readonly<Record<string, string>>,
): (stream: ServerHttp2Stream) => void {
  return (stream) => {
    stream.respond(
      { ":status": 200, "content-type": "application/grpc+proto" },
      { waitForTrailers: true },
    );
    stream.on("wantTrailers", () => stream.sendTrailers(trailers));
    stream.end(Buffer.from(body));
  };
}

const SERVING = [0, 0, 0, 0, 2, 8, 1];
const OVER_LONG = Buffer.concat([Buffer.from([0, 0x00, 0x50, 0, 0]), Buffer.alloc(0x50_0000)]);

describe("gRPC client", () => {
  /**
   * Server behaviors, with the grpc-go status code and message that a Consul 1.8.7 check reports.
   */
  const rows: readonly (readonly [
    does: string,
    serve: (stream: ServerHttp2Stream) => void,
    code: number,
    words: string,
  ])[] = [
    [
      "returns an error in its headers",
      (s) =>
        s.respond(
          { "content-type": "application/grpc", "grpc-status": "7", "grpc-message": "no%20entry" },
          { endStream: true },
        ),
      7,
      "no entry",
    ],
    [
      "returns an error after a message",
      respondWith(SERVING, { "grpc-status": "99", "grpc-message": "odd" }),
      99,
      "odd",
    ],
    [
      "returns an error with an invalid percent escape",
      respondWith([], { "grpc-status": "16", "grpc-message": "who%3F %zz n%C3%A4h" }),
      16,
      "who? %zz näh",
    ],
    [
      "returns HTTP 404",
      (s) => s.respond({ ":status": 404, "content-type": "text/plain" }, { endStream: true }),
      12,
      'Not Found: HTTP status code 404; transport: received the unexpected content-type "text/plain"',
    ],
    [
      "returns HTTP 503",
      (s) => s.respond({ ":status": 503, "content-type": "text/html" }, { endStream: true }),
      14,
      'Service Unavailable: HTTP status code 503; transport: received the unexpected content-type "text/html"',
    ],
    [
      "returns HTTP 401",
      (s) => s.respond({ ":status": 401 }, { endStream: true }),
      16,
      "Unauthorized: HTTP status code 401; transport: missing content-type field",
    ],
    [
      "returns HTML",
      (s) => s.respond({ ":status": 200, "content-type": "text/html" }, { endStream: true }),
      2,
      'OK: HTTP status code 200; transport: received the unexpected content-type "text/html"',
    ],
    [
      "sends no trailers",
      (s) => {
        s.respond({ "content-type": "application/grpc" });
        s.end(Buffer.from(SERVING));
      },
      13,
      "server closed the stream without sending trailers",
    ],
    [
      "sets the compression flag without an encoding",
      respondWith([1, ...SERVING.slice(1)], { "grpc-status": "0" }),
      13,
      "grpc: compressed flag set with identity or empty encoding",
    ],
    [
      "sends a truncated message",
      respondWith([0, 0, 0, 0, 9, 8, 1], { "grpc-status": "0" }),
      13,
      "unexpected EOF",
    ],
    [
      "sends a truncated message header",
      respondWith([0, 0, 0], { "grpc-status": "0" }),
      13,
      "unexpected EOF",
    ],
    [
      "sends two messages",
      respondWith([...SERVING, ...SERVING], { "grpc-status": "0" }),
      2,
      "grpc: client streaming protocol violation: get <nil>, want <EOF>",
    ],
    [
      "sends an oversized message",
      respondWith(OVER_LONG, { "grpc-status": "0" }),
      8,
      "grpc: received message larger than max (5242880 vs. 4194304)",
    ],
    [
      "sends a malformed status",
      respondWith(SERVING, { "grpc-status": "x" }),
      13,
      'transport: malformed grpc-status: strconv.Atoi: parsing "x": invalid syntax',
    ],
    [
      "refuses the stream",
      (s) => s.close(http2.constants.NGHTTP2_REFUSED_STREAM),
      14,
      "stream terminated by RST_STREAM with error code: REFUSED_STREAM",
    ],
    [
      "resets the stream",
      (s) => s.close(http2.constants.NGHTTP2_INTERNAL_ERROR),
      13,
      "stream terminated by RST_STREAM with error code: INTERNAL_ERROR",
    ],
    ["closes the connection", (s) => s.session?.destroy(), 14, "transport is closing"],
  ];
  for (const [does, serve, code, words] of rows) {
    it(`reports the same error as grpc-go when the server ${does}`, async () => {
      const server = http2.createServer();
      server.on("stream", (stream) => {
        stream.on("error", () => undefined);
        serve(stream);
      });
      const response = await call(await listenOnFreePort(server));
      assert.deepEqual([response.code, response.message, response.reply], [code, words, undefined]);
    });
  }

  it("sends the request and its timeout, and returns the reply if there is one", async () => {
    const seen: unknown[] = [];
    const server = http2.createServer();
    server.on("stream", (stream, headers) => {
      seen.push(
        headers[":path"],
        headers[":authority"],
        headers["content-type"],
        headers["te"],
        headers["grpc-timeout"],
      );
      stream.on("data", (chunk: Buffer) => {
        seen.push([...chunk]);
        respondWith(chunk.length === 7 ? SERVING : [], { "grpc-status": "0" })(stream);
      });
    });
    const target = await listenOnFreePort(server);
    const { code, reply } = await call(target);
    assert.deepEqual([code, [...(reply ?? [])]], [0, [8, 1]]);
    assert.deepEqual(seen, [
      "/grpc.health.v1.Health/Check",
      target,
      "application/grpc",
      "trailers",
      "60000m",
      [0, 0, 0, 0, 2, 1, 2],
    ]);
    assert.deepEqual(await call(target, { message: new Uint8Array() }), {
      code: 0,
      message: "",
      reply: undefined,
    });
  });

  it("times out at every stage of a call", async () => {
    const held = (server: Server): Promise<string> => listenOnFreePort(server);
    const mute = http2.createServer();
    mute.on("stream", (stream) => stream.on("error", () => undefined));
    const half = http2.createServer();
    half.on("stream", (stream) => {
      stream.on("error", () => undefined);
      stream.respond({ "content-type": "application/grpc" });
      stream.write(Buffer.from(SERVING.slice(0, 5)));
    });
    const silent = net.createServer((socket) => socket.on("error", () => undefined));
    for (const server of [mute, half, silent]) {
      const late = await call(await held(server), { timeoutMs: 300 });
      assert.deepEqual([late.code, late.message], [4, "context deadline exceeded"]);
    }
    assert.equal(
      (
        await call(await held(net.createServer((socket) => socket.on("error", () => undefined))), {
          tls: true,
          timeoutMs: 300,
        })
      ).code,
      4,
    );
  });

  it("reports protocol and TLS mismatches", async () => {
    const startRawServer = (text: string): Promise<string> =>
      listenOnFreePort(
        net.createServer((socket) => {
          socket.on("error", () => undefined);
          socket.once("data", () => socket.end(text));
        }),
      );
    const words = async (target: string, changes: object = {}): Promise<string> =>
      (await call(target, changes)).message;
    assert.equal(
      await words(await startRawServer("HTTP/1.1 400 Bad Request\r\n\r\n")),
      "connection closed",
    );
    assert.equal(await words(await startRawServer("garbage")), "connection closed");
    const handshake = (why: string): string =>
      `connection error: desc = "transport: authentication handshake failed: ${why}"`;
    assert.equal(
      await words(await startRawServer("HTTP/1.1 400 Bad Request\r\n\r\n"), { tls: true }),
      handshake("tls: first record does not look like a TLS handshake"),
    );
    const secure = http2.createSecureServer({ cert: SERVER_CERT, key: SERVER_KEY });
    secure.on("sessionError", () => undefined);
    const target = await listenOnFreePort(secure);
    assert.equal(await words(target), "connection closed");
    assert.equal(
      await words(target, { tls: true }),
      handshake("x509: certificate signed by unknown authority"),
    );
  });

  it("reports unreachable or invalid targets like Go's net.Dial", async () => {
    const rows: readonly (readonly [target: string, why: string])[] = [
      ["127.0.0.1:1", "dial tcp 127.0.0.1:1: connect: connection refused"],
      ["127.0.0.1", "dial tcp: address 127.0.0.1: missing port in address"],
      ["127.0.0.1:99999", "dial tcp: address 99999: invalid port"],
      ["ipv4:127.0.0.1:1", "dial tcp: address ipv4:127.0.0.1:1: too many colons in address"],
      ["unix:", "dial unix: missing address"],
      ["127.0.0.1 :1", "dial tcp: lookup 127.0.0.1 : no such host"],
    ];
    for (const [target, why] of rows) {
      const { code, message } = await call(target);
      assert.deepEqual(
        [code, message],
        [14, `connection error: desc = "transport: Error while dialing ${why}"`],
      );
    }
  });
});

describe("parseGoAddress (Go net.SplitHostPort)", () => {
  const rows: readonly (readonly [
    text: string,
    found: { readonly host: string; readonly port: number } | string,
  ])[] = [
    ["a:1", { host: "a", port: 1 }],
    [":1", { host: "", port: 1 }],
    ["a:", { host: "a", port: 0 }],
    ["a:http", { host: "a", port: 80 }],
    ["[::1]:2", { host: "::1", port: 2 }],
    ["a:nothing", "dial tcp: address tcp/nothing: unknown port"],
    ["[::1]", "dial tcp: address [::1]: missing port in address"],
    ["[::1", "dial tcp: address [::1: missing ']' in address"],
    ["[::1]x:1", "dial tcp: address [::1]x:1: missing port in address"],
    ["::1", "dial tcp: address ::1: too many colons in address"],
    ["a]:1", "dial tcp: address a]:1: unexpected ']' in address"],
  ];
  for (const [text, found] of rows)
    it(`parses ${text} as ${JSON.stringify(found)}`, () =>
      assert.deepEqual(parseGoAddress(text), found));
});
