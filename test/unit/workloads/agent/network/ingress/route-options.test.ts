import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, type RequestListener, request } from "node:http";
import * as http2 from "node:http2";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, connect, type Server } from "node:net";
import { buffer, text } from "node:stream/consumers";
import { afterEach, beforeEach, it } from "node:test";
import { createRealPlatform } from "../../../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../../../src/lib/util/scope.ts";
import { type RouteOptions, readPasswordFile } from "../../../../../../src/model/workload/index.ts";
import { HttpIngressProxy } from "../../../../../../src/workloads/agent/network/ingress/index.ts";
import { BODY_IDLE_TIMEOUT_MS } from "../../../../../../src/workloads/agent/network/ingress/limits.ts";
import { listenOnPort } from "../../../../../../src/workloads/agent/network/proxy/index.ts";
import { freeLoopback } from "../../../../../support/addresses.ts";
import { describeWithLoopbackRange } from "../../../../../support/missing.ts";
import { reuseRsaKeys } from "../../../../../support/rsa-keys.ts";
import { TickingClock } from "../../../../../support/ticking-clock.ts";
import { SERVER_CERT, SERVER_KEY } from "../../../../../support/tls.ts";
import { until } from "../../../../../support/until.ts";
import { buildEndpoint, buildTask, HTTP_PORT, HTTPS_PORT } from "../proxy/test-router.ts";

const PASSWORD = "pä:ss";
/** Hashes of `PASSWORD` that OpenSSL and libxcrypt have computed. */
const HASHES = {
  bcrypt: "$2y$04$abcdefghijklmnopqrstuuhC0bPoUtF5o8bp2gaL0R3/vQ51MSUoO",
  apr1: "$apr1$saltsalt$F5yPPOd14zFcpbP8a8Fla.",
  md5: "$1$salt$cpd28tmhLSkQEiHkEBRIb.",
  sha1: "{SHA}bGkQtTTkOUsshX+8+f+zizTHrUw=",
  sha256: "$5$salt$.FAgXS16WrEESusnXhHp0V0l2TwjcDoZXeWQxJO6Xn2",
  sha512:
    "$6$salt$7Kxk9f8acqfTIFOnTWf/ZmAU.1.ubXkpUT5vcFXv9Y/68qxYGjYp66hNvFKRBSRu3EwyhX5WTC6cmVDBd2/970",
};
const BasicAuth = { Secret: "users", Realm: 'The "shop"\r\n' };
const TLS = { cert: SERVER_CERT, key: SERVER_KEY };

const echo: RequestListener = (incoming, response) =>
  void text(incoming).then(
    (body) => response.end(JSON.stringify({ ...incoming.headers, url: incoming.url, body })),
    () => undefined,
  );

let scope: Scope;
let host: string;
let clock: TickingClock;

/** Starts a task, and a proxy with one route to it for each path. */
async function start(
  routes: Readonly<Record<string, RouteOptions>>,
  task: Server = createServer(echo),
  trustedProxies: readonly string[] = [],
  httpsPort = HTTPS_PORT,
): Promise<void> {
  await once(task.listen(0, host), "listening");
  scope.defer(() => void task.close());
  const web = buildEndpoint("web", [buildTask("a", host, (task.address() as AddressInfo).port)]);
  const { random, log } = createRealPlatform(scope, {
    log: { level: "error", write: assert.fail },
  });
  const ports = { http: HTTP_PORT, https: httpsPort };
  const common = { clock, random, logger: log.logger, hosts: [host], ports, trustedProxies };
  const proxy = scope.use(
    new HttpIngressProxy({ ...common, listen: listenOnPort, findService: () => web }),
  );
  const lines = Object.entries(HASHES).map((user) => user.join(":"));
  const file = readPasswordFile(BasicAuth, { Data: btoa(lines.join("\n")) });
  assert.ok("users" in file);
  const backend = { id: "web", port: 80 };
  await proxy.update({
    openPorts: [HTTP_PORT, HTTPS_PORT],
    config: {
      routes: Object.entries(routes).map(([path, options]) => ({
        host: "",
        path,
        match: "prefix",
        backend,
        options,
      })),
      certificates: [
        {
          name: "tls",
          hosts: ["tls.test", "*.tls.test"],
          certificate: SERVER_CERT,
          key: SERVER_KEY,
        },
      ],
      passwordFiles: [file],
    },
  });
}

/** Returns the response, and in `seen` the request that `echo` has received. */
async function send(path: string, headers = {}, body?: string) {
  const method = body === undefined ? "GET" : "POST";
  const outgoing = request({ host, port: HTTP_PORT, path, method, headers, agent: false });
  const [response] = (await once(outgoing.end(body), "response")) as [IncomingMessage];
  const content = await text(response);
  const seen = response.statusCode === 200 ? JSON.parse(content) : undefined;
  return { status: response.statusCode, headers: response.headers, seen };
}

const getStatus = async (...args: Parameters<typeof send>) => (await send(...args)).status;
const logIn = (user: string, password: string) => ({
  Authorization: `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`,
});

/** Sends raw bytes, and collects everything that the proxy sends back. */
function sendRaw(data: string) {
  const client = { socket: connect(HTTP_PORT, host), received: "" };
  client.socket.on("data", (chunk) => (client.received += chunk)).write(data);
  client.socket.on("error", () => undefined);
  return client;
}

function connectHttp2(scheme: "http" | "https"): http2.ClientHttp2Session {
  const port = scheme === "http" ? HTTP_PORT : HTTPS_PORT;
  const options = { rejectUnauthorized: false, servername: "localhost" };
  const session = http2.connect(`${scheme}://${host}:${port}`, options);
  scope.defer(() => session.destroy());
  return session;
}

function useProxyHost(): void {
  reuseRsaKeys();
  beforeEach(async () => {
    scope = new Scope();
    host = `${await freeLoopback()}.1`;
    clock = new TickingClock();
    scope.use(clock.start());
  });
  afterEach(() => scope[Symbol.asyncDispose]());
}

describeWithLoopbackRange("the restrictions of a route", () => {
  useProxyHost();

  it("admits only correct passwords, in every hash format, and hides them from the task [slow]", async () => {
    await start({ "/": { BasicAuth }, "/lost": { BasicAuth: { Secret: "missing" } } });
    assert.equal((await send("/")).headers["www-authenticate"], 'Basic realm="The shop"');
    for (const user of Object.keys(HASHES)) {
      const { seen } = await send("/", logIn(user, PASSWORD), "data");
      assert.deepEqual([seen?.body, seen?.authorization], ["data", undefined], user);
      assert.equal(await getStatus("/", logIn(user, "wrong")), 401, user);
    }
    assert.equal(await getStatus("/", logIn("nobody", PASSWORD)), 401);
    assert.equal(await getStatus("/lost", logIn("md5", PASSWORD)), 503);
  });

  it("redirects before it asks for a password if the host has a certificate [slow]", async () => {
    await start({ "/": { BasicAuth }, "/open": {}, "/off": { BasicAuth, RedirectToHttps: false } });
    const headers = { ...logIn("md5", PASSWORD), Host: "a.tls.test", "X-Forwarded-Proto": "https" };
    for (const Host of ["tls.test", "A.tls.test.:80"])
      assert.equal(await getStatus("/", { Host }), 308, Host);
    assert.equal(await getStatus("/", headers), 308);
    assert.equal(await getStatus("/", { ...headers, Host: "plain.test" }), 200);
    for (const path of ["/open", "/off"]) assert.equal(await getStatus(path, headers), 200, path);
  });

  it("asks for a password without a redirect if the HTTPS port is disabled", async () => {
    await start({ "/": { BasicAuth } }, undefined, [], -1);
    assert.equal(await getStatus("/", { Host: "tls.test" }), 401);
  });

  it("accepts a password that a trusted proxy has received over HTTPS", async () => {
    await start({ "/": { BasicAuth } }, undefined, ["127.0.0.0/8"]);
    const headers = { ...logIn("md5", PASSWORD), Host: "tls.test" };
    assert.equal(await getStatus("/", { ...headers, "X-Forwarded-Proto": "https" }), 200);
    assert.equal(await getStatus("/", { ...headers, "X-Forwarded-Proto": "http" }), 308);
  });

  it("applies to every spelling of its path, although a broader route is open", async () => {
    await start({ "/": {}, "/admin": { Allow: ["192.0.2.0/24"] }, "/é": { Closed: "test" } });
    for (const path of ["/admin", "/%61dmin", "//admin/x", "/x/../admin", "/x/%2E%2e/admin?a"])
      assert.equal(await getStatus(path), 403, path);
    for (const path of ["/admin%2fx", "/admin;a/x", "/x/..;/admin", "/x%2F..%2Fadmin", "/%5Cadmin"])
      assert.equal(await getStatus(path), 400, path);
    assert.equal(await getStatus("/%C3%a9/x"), 503);
    assert.equal((await send("/a%2Fb//%63;d?/.e'")).seen.url, "/a%2Fb//%63;d?/.e'");
  });

  it("ignores the forwarding headers of a client that is not a trusted proxy", async () => {
    await start({ "/": {}, "/in": { Allow: ["192.0.2.1"] }, "/tls": { RedirectToHttps: true } });
    const forged = Object.fromEntries(
      ["For", "Prefix", "Uri", "Server"].map((name) => [`X-Forwarded-${name}`, "192.0.2.1"]),
    );
    assert.equal(await getStatus("/in", forged), 403);
    const { seen } = await send("/", { ...forged, X_Real_Ip: "192.0.2.1" });
    assert.doesNotMatch(JSON.stringify(seen), /192\.0\.2/);
    const redirect = await send("/tls?a", { Host: "shop.test", "X-Forwarded-Proto": "https" });
    assert.deepEqual(
      [redirect.status, redirect.headers.location],
      [308, "https://shop.test/tls?a"],
    );
    assert.equal((await send("/tls")).headers.location, `https://${host}:${HTTPS_PORT}/tls`);
  });

  it("takes the last untrusted address from a trusted proxy as the client", async () => {
    const options = { Allow: ["192.0.2.0/24"], Deny: ["192.0.2.9"], RedirectToHttps: true };
    await start({ "/": options }, undefined, ["127.0.0.0/8"]);
    const via = (hops: string) => ({ "X-Forwarded-For": hops, "X-Forwarded-Proto": "https" });
    const { seen } = await send("/", via("198.51.100.1, 192.0.2.1:4711, 127.0.0.9"));
    assert.deepEqual([seen["x-real-ip"], seen["x-forwarded-proto"]], ["192.0.2.1", "https"]);
    for (const hops of ["192.0.2.1, 198.51.100.1", "192.0.2.9", "192.0.2.1, unknown"])
      assert.equal(await getStatus("/", via(hops)), 403, hops);
  });

  it("forwards the client's port if a trusted proxy states only the protocol", async () => {
    await start({ "/": {} }, undefined, ["127.0.0.0/8"]);
    const via = { "X-Forwarded-Proto": "https", "X-Forwarded-Host": "a.test" };
    for (const [headers, port] of [
      [via, "443"],
      [{ ...via, "X-Forwarded-Host": "a.test:444" }, "444"],
      [{ ...via, "X-Forwarded-Port": "445" }, "445"],
    ] as const)
      assert.equal((await send("/", headers)).seen["x-forwarded-port"], port);
  });

  it("limits the size of a body, with or without a stated length", async () => {
    await start({ "/": { MaxBodyBytes: 4 } });
    for (const headers of [{}, { "Transfer-Encoding": "chunked" }]) {
      assert.equal((await send("/", headers, "1234")).seen.body, "1234");
      assert.equal(await getStatus("/", headers, "12345"), 413);
    }
  });

  it("rewrites paths, and keeps them below the new prefix", async () => {
    await start({
      "/a/b": { RewritePrefix: "/" },
      "/": { RewritePrefix: "/site" },
      "/c": { RewritePath: "/d" },
    });
    const urls = { "/a/b": "/", "//%61/b/%78/?q": "/%78/?q", "/x": "/site/x", "/c/e?q": "/d?q" };
    for (const [from, to] of Object.entries(urls)) assert.equal((await send(from)).seen.url, to);
    assert.equal((await send("//a/b/c")).seen["x-forwarded-prefix"], "/a/b");
    assert.equal(await getStatus("/x/..%2F..%2Fsecret"), 400);
  });
});

describeWithLoopbackRange("the ingress proxy with HTTP/1.1", () => {
  useProxyHost();
  const expecting = (path: string) =>
    `POST ${path} HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n`;

  it("rejects a request with two hosts or an invalid one", async () => {
    await start({ "/": {} });
    for (const hosts of ["a\r\nhost: b", "a:b", "a/b"]) {
      const client = sendRaw(`GET / HTTP/1.1\r\nHost: ${hosts}\r\n\r\n`);
      await until("the proxy rejects it", () => client.received.startsWith("HTTP/1.1 400"));
    }
  });

  it("lets the task decide whether the client sends its body, and relays early hints", async () => {
    const task = createServer().on("checkContinue", (incoming, response) => {
      if (incoming.url === "/a/large") return void response.writeHead(413).end();
      response.writeContinue();
      response.writeEarlyHints({ link: "</style.css>; rel=preload" });
      echo(incoming, response);
    });
    await start({ "/a": {} }, task);
    for (const [path, status] of Object.entries({ "/a/large": 413, "/other": 404 })) {
      const client = sendRaw(expecting(path));
      await until("the proxy responds", () => client.received !== "");
      assert.ok(client.received.startsWith(`HTTP/1.1 ${status}`), client.received);
    }
    const client = sendRaw(expecting("/a"));
    await until("the task agrees", () => client.received.startsWith("HTTP/1.1 100"));
    client.socket.write("hi");
    await until("the task responds", () => /103 Early.*style.*200 OK.*"hi"/s.test(client.received));
  });

  it("disconnects a client that stalls in its body, but not one that is slow", async (t) => {
    let received = "";
    const task = createServer((incoming) => incoming.on("data", (data) => (received += data)));
    await start({ "/": {} }, task);
    const after = t.mock.method(clock, "after");
    let nowMs = 0;
    t.mock.method(clock, "now", () => nowMs);
    const client = sendRaw("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\n1");
    const expireTimer = (time: number): void => {
      nowMs = time;
      after.mock.calls.findLast((call) => call.arguments[0] > 20_000)?.arguments[1]();
    };
    await until("the task has one byte", () => received === "1");
    nowMs = BODY_IDLE_TIMEOUT_MS / 2;
    client.socket.write("2");
    await until("the task has two bytes", () => received === "12");
    expireTimer(BODY_IDLE_TIMEOUT_MS);
    client.socket.write("3");
    await until("the task has three bytes", () => received === "123");
    expireTimer(2 * BODY_IDLE_TIMEOUT_MS);
    await until("the client is disconnected", () => client.socket.closed);
    assert.match(client.received, /^HTTP\/1.1 408/);
  });

  it("declines an upgrade to HTTP/2, whose requests would avoid all restrictions", async () => {
    await start({ "/": {} });
    const { seen } = await send("/", { Connection: "Upgrade", Upgrade: "h2c" });
    assert.deepEqual([seen.url, seen.upgrade], ["/", undefined]);
  });

  it("reaches a task over HTTPS", async () => {
    await start({ "/": { Protocol: "https" }, "/plain": {} }, createTlsServer(TLS, echo));
    assert.equal((await send("/", {}, "data")).seen.body, "data");
    assert.equal(await getStatus("/plain"), 502);
  });
});

describeWithLoopbackRange("the ingress proxy with HTTP/2", () => {
  useProxyHost();

  it("serves HTTP/2 clients from an HTTP/1.1 task, with and without TLS", async () => {
    const task = createServer((incoming, response) =>
      echo(
        incoming,
        response.setHeader("Set-Cookie", ["a=1", "b=2"]).setHeader("ETag", ["x", "y"]),
      ),
    );
    await start({ "/": {}, "/private": { BasicAuth } }, task);
    const large = "x".repeat(600_000);
    for (const scheme of ["http", "https"] as const) {
      const session = connectHttp2(scheme);
      const stream = session.request({ ":method": "POST", cookie: ["c=1", "d=2"] }).end(large);
      const [headers] = await once(stream, "response");
      const seen = JSON.parse(await text(stream));
      assert.deepEqual(headers["set-cookie"], ["a=1", "b=2"]);
      assert.deepEqual(
        [seen.cookie, seen["x-forwarded-proto"], seen.body === large],
        ["c=1; d=2", scheme, true],
      );
      assert.equal(await text(session.request({ ":path": "/private" })), "401 Unauthorized\n");
      assert.equal(await text(session.request({ ":method": "HEAD" })), "");
    }
  });

  it("forwards an empty body that ends while the password is being checked [slow]", async () => {
    await start({ "/": { BasicAuth } });
    const stream = connectHttp2("http").request({ ":method": "PUT", ...logIn("md5", PASSWORD) });
    assert.equal(JSON.parse(await text(stream.end())).body, "");
  });

  for (const Protocol of ["h2c", "h2"] as const)
    it(`relays gRPC streams, trailers and errors to a task that speaks ${Protocol}`, async () => {
      const task = Protocol === "h2" ? http2.createSecureServer(TLS) : http2.createServer();
      task.on("stream", (stream: http2.ServerHttp2Stream, headers: http2.IncomingHttpHeaders) => {
        if (headers[":path"] === "/fail")
          return stream.respond({ "grpc-status": "5" }, { endStream: true });
        stream.respond({ "x-te": headers["te"] }, { waitForTrailers: true });
        stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" })).pipe(stream);
      });
      await start({ "/": { Protocol } }, task);
      const session = connectHttp2("https");
      const call = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };
      const stream = session.request(call);
      assert.equal((await once(stream, "response"))[0]["x-te"], "trailers");
      for (const message of ["one", "two"]) {
        stream.write(message);
        assert.equal(String(await once(stream, "data")), message);
      }
      assert.equal((await once(stream.end(), "trailers"))[0]["grpc-status"], "0");
      const failed = session.request({ ...call, ":path": "/fail" }).end("request");
      const [headers, flags] = await once(failed, "response");
      assert.deepEqual(
        [headers["grpc-status"], flags & http2.constants.NGHTTP2_FLAG_END_STREAM],
        ["5", 1],
      );
      assert.deepEqual((await send("/", {}, "[1]")).seen, [1]);
    });

  it("does not present a cancelled request or a truncated response as complete", async () => {
    const results: string[] = [];
    const task = createServer((incoming, response) => {
      if (incoming.method === "GET") return void response.write("x", () => response.destroy());
      incoming.once("data", () => results.push("started"));
      incoming.on("close", () => results.push(incoming.complete ? "complete" : "aborted"));
    });
    await start({ "/": {} }, task);
    const session = connectHttp2("http");
    const upload = session.request({ ":method": "POST" }).on("error", () => undefined);
    upload.write("part");
    await until("the task has the first part", () => results.length === 1);
    upload.destroy(new Error("cancelled"));
    await until("the task's request has ended", () => results.length === 2);
    assert.equal(results[1], "aborted");
    await assert.rejects(buffer(session.request()), { code: "ERR_HTTP2_STREAM_ERROR" });
  });

  it("aborts the response if an HTTP/2 task resets its stream or drops the connection", async () => {
    let drop = (): void => undefined;
    const task = http2.createServer().on("stream", (stream, headers) => {
      stream.on("error", () => undefined).respond();
      stream.write("part");
      drop = () =>
        headers[":path"] === "/reset"
          ? stream.destroy(new Error("reset"))
          : stream.session?.destroy();
    });
    await start({ "/": { Protocol: "h2c" } }, task);
    for (const path of ["/reset", "/drop"]) {
      const [response] = await once(request({ host, port: HTTP_PORT, path }).end(), "response");
      drop();
      await assert.rejects(text(response), { code: "ECONNRESET" }, path);
    }
    task.close();
    assert.equal(await getStatus("/"), 502);
  });
});
