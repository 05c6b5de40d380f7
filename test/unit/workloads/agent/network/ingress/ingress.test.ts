import assert from "node:assert/strict";
import { randomBytes, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type RequestListener, request } from "node:http";
import { request as requestTls } from "node:https";
import { type AddressInfo, connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterEach, beforeEach, it } from "node:test";
import type { TLSSocket } from "node:tls";
import { WebSocket, WebSocketServer } from "ws";
import { Scope } from "../../../../../../src/lib/util/scope.ts";
import type {
  IngressProxyConfig,
  TaskRoutingInfo,
} from "../../../../../../src/model/workload/index.ts";
import { freeLoopback } from "../../../../../support/addresses.ts";
import { describeWithLoopbackRange } from "../../../../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../../../../support/processes.ts";
import { reuseRsaKeys } from "../../../../../support/rsa-keys.ts";
import { CLIENT_CERT, CLIENT_KEY, SERVER_CERT, SERVER_KEY } from "../../../../../support/tls.ts";
import { until } from "../../../../../support/until.ts";
import {
  buildEndpoint,
  buildTask,
  HTTP_PORT,
  HTTPS_PORT,
  TestRouter,
} from "../proxy/test-router.ts";

const ROUTES: IngressProxyConfig["routes"] = [
  { host: "shop.test", path: "/app", match: "prefix", backend: { id: "web", port: 80 } },
];

describeWithLoopbackRange("the ingress proxy", () => {
  reuseRsaKeys();
  let scope: Scope;
  let host: string;
  let node: TestRouter;
  beforeEach(async () => {
    scope = new Scope();
    host = `${await freeLoopback()}.1`;
    node = new TestRouter(scope, host);
  });
  afterEach(() => scope[Symbol.asyncDispose]());

  async function startTask(name: string, serve?: RequestListener, port = 0) {
    const echo: RequestListener = (incoming, response) =>
      void text(incoming).then((body) => response.end(name + body));
    const server = createServer(serve ?? echo).listen(port, host);
    await once(server, "listening");
    const stop = (): void => server.close().closeAllConnections();
    scope.defer(stop);
    return { server, stop, info: buildTask(name, host, (server.address() as AddressInfo).port) };
  }

  async function route(...tasks: readonly TaskRoutingInfo[]): Promise<void> {
    await node.set([buildEndpoint("web", tasks)], { routes: ROUTES });
    await node.waitForLog("Opened an ingress port");
  }

  async function send(path = "/app", headers = {}, body?: string): Promise<string> {
    const method = body === undefined ? "GET" : "POST";
    const options = { host, port: HTTP_PORT, path, method, agent: false };
    const outgoing = request({ ...options, headers: { Host: "shop.test", ...headers } }).end(body);
    const [response] = (await once(outgoing, "response")) as [IncomingMessage];
    return (await text(response)).trim();
  }

  it("listens only while a route exists, and returns 404 for an unknown route or 503 for a route without tasks", async () => {
    await node.set([]);
    await assert.rejects(send(), { code: "ECONNREFUSED" });
    await route();
    assert.equal(await send(), "503 Service Unavailable");
    assert.equal(await send("/app", { Host: "other.test" }), "404 Not Found");
    assert.equal(await send("/app/%2e%2e/admin"), "404 Not Found");
    await node.set([]);
    await assert.rejects(send(), { code: "ECONNREFUSED" });
  });

  it("replaces forwarding headers and reuses its connection to a task", async () => {
    const ports = new Set<number | undefined>();
    const task = await startTask("a", ({ headers, socket }, response) => {
      ports.add(socket.remotePort);
      response.end(JSON.stringify(headers));
    });
    await route(task.info);
    await send();
    const sent = {
      "X-Forwarded-For": "192.0.2.9",
      Connection: "x-hop",
      "X-Hop": "1",
      "X-Own": "2",
    };
    const { "x-forwarded-for": client, ...headers } = JSON.parse(await send("/app", sent));
    assert.match(client, /^127\.[\d.]+$/);
    assert.deepEqual(headers, {
      host: "shop.test",
      connection: "keep-alive",
      "x-own": "2",
      "x-real-ip": client,
      "x-forwarded-host": "shop.test",
      "x-forwarded-port": String(HTTP_PORT),
      "x-forwarded-proto": "http",
    });
    assert.equal(ports.size, 1);
  });

  it("retries a request, including its body, on another task when the connection is refused", async () => {
    const [dead, live] = [await startTask("dead"), await startTask("live")];
    dead.stop();
    await route(dead.info, live.info);
    const large = "x".repeat(1_000_000);
    assert.equal(await send("/app", { "Transfer-Encoding": "chunked" }, "1"), "live1");
    assert.equal(await send("/app", {}, large), `live${large}`);
    await route(dead.info);
    assert.equal(await send(), "502 Bad Gateway");
  });

  it("holds a POST after a restore until a task accepts it", async () => {
    const [dead, live] = [await startTask("dead"), await startTask("live")];
    dead.stop();
    await route(live.info);
    const restored = { routes: ROUTES, restoreIndex: 7 };
    for (const tasks of [[], [dead.info]]) {
      await node.set([buildEndpoint("web", tasks)], restored);
      const held = send("/app", {}, "1");
      assert.equal(await send("/other"), "404 Not Found");
      await node.set([buildEndpoint("web", [live.info])], restored);
      assert.equal(await held, "live1");
    }
  });

  it("uses the previous port of an outdated task only if it refuses the current one", async () => {
    const [current, old] = [await startTask("current"), await startTask("old")];
    const ports = [...current.info.ports, { ...old.info.ports[0], TargetPort: 79 }];
    await route({ ...current.info, ports, previousRoutePorts: [{ port: 80, previous: 79 }] });
    assert.equal(await send(), "current");
    current.stop();
    assert.equal(await send(), "old");
    assert.equal(await send("/app", {}, "1"), "old1");
  });

  it("does not repeat a POST that a task has received", async () => {
    let received = 0;
    const crash: RequestListener = ({ socket }) => {
      received++;
      socket.destroy();
    };
    await route((await startTask("a", crash)).info, (await startTask("b", crash)).info);
    assert.deepEqual([await send("/app", {}, "order"), received], ["502 Bad Gateway", 1]);
  });

  it("repeats a GET when the task closes a pooled connection without responding", async () => {
    const used = new WeakSet<object>();
    const task = await startTask("a", ({ socket }, response) => {
      if (used.has(socket)) socket.destroy();
      else response.end("a");
      used.add(socket);
    });
    await route(task.info);
    assert.deepEqual([await send(), await send(), await send()], ["a", "a", "a"]);
  });

  it("streams large bodies in both directions at the same time [slow]", async () => {
    await route((await startTask("a", (incoming, response) => incoming.pipe(response))).info);
    const large = randomBytes(2_000_000).toString("hex");
    for (const headers of [
      {},
      { "Transfer-Encoding": "chunked" },
      { Connection: "content-length" },
    ])
      assert.ok((await send("/app", headers, large)) === large);
  });

  it("closes the connection to a task that responds before the request is complete", async () => {
    const task = await startTask("a", (_, response) => response.end("early"));
    await route(task.info);
    assert.equal(await send("/app", { "Content-Length": "1000" }, "part"), "early");
    assert.equal(await send(), "early");
  });

  it("aborts a truncated task response, and returns 502 for a malformed response", async () => {
    const task = await startTask("a", ({ socket, url }) => {
      const truncated = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n";
      socket.end(url === "/app/short" ? truncated : "nonsense\r\n");
    });
    await route(task.info);
    await assert.rejects(send("/app/short"), { code: "ECONNRESET" });
    assert.equal(await send(), "502 Bad Gateway");
  });

  it("forwards response headers before the body arrives, and closes the task's connection when the client disconnects", async () => {
    let isClosed = false;
    const task = await startTask("a", (_, response) =>
      response.on("close", () => (isClosed = true)).flushHeaders(),
    );
    await route(task.info);
    const outgoing = request({
      host,
      port: HTTP_PORT,
      path: "/app",
      headers: { Host: "shop.test" },
    });
    await once(outgoing.end(), "response");
    outgoing.destroy();
    await until("the task's connection is closed", () => isClosed);
  });

  it("reports a removed task as busy until it has responded", async () => {
    let finish: (() => void) | undefined;
    const old = await startTask("old", (_, response) => {
      finish = () => response.end("old");
    });
    await route(old.info);
    const slow = send();
    await until("the task has the request", () => finish !== undefined);
    await route((await startTask("new")).info);
    assert.deepEqual([node.lastRequest?.busy, await send()], [["old"], "new"]);
    finish?.();
    assert.equal(await slow, "old");
    await until("the task is drained", () => node.lastRequest?.busy.length === 0);
  });

  it("proxies WebSocket connections and forwards a task's rejection of an upgrade", async () => {
    const task = await startTask("a");
    new WebSocketServer({ server: task.server, path: "/app/ws" }).on("connection", (socket) =>
      socket.on("message", (data) => socket.send(`got ${data}`)),
    );
    await route(task.info);
    const open = (path: string): WebSocket =>
      new WebSocket(`ws://${host}:${HTTP_PORT}${path}`, { headers: { Host: "shop.test" } });
    const client = open("/app/ws");
    await once(client, "open");
    client.send("ping");
    assert.equal(String(await once(client, "message").then(([data]) => data)), "got ping");
    await route();
    assert.deepEqual(node.lastRequest?.busy, []);
    client.close();
    await once(client, "close");
    await route(task.info);
    await assert.rejects(once(open("/app/other"), "open"), /400/);
    await assert.rejects(once(open("/unrouted"), "open"), /404/);
  });

  it("declines an upgrade that has a body, and forwards the request with its body [slow]", async () => {
    const task = await startTask("a");
    const certificates = [{ name: "one", hosts: [""], certificate: SERVER_CERT, key: SERVER_KEY }];
    await node.set([buildEndpoint("web", [task.info])], { routes: ROUTES, certificates });
    await node.waitForLog(`port=${HTTP_PORT}`);
    await node.waitForLog(`port=${HTTPS_PORT}`);
    const headers = { Host: "shop.test", Connection: "Upgrade", Upgrade: "h2c" };
    const large = "x".repeat(1_000_000);
    assert.equal(await send("/app", headers, "1"), "a1");
    assert.equal(await send("/app", { ...headers, "Transfer-Encoding": "chunked" }, "2"), "a2");
    assert.equal(await send("/app", headers, large), `a${large}`);
    const options = { host, port: HTTPS_PORT, path: "/app", method: "POST", headers };
    const outgoing = requestTls({ ...options, agent: false, rejectUnauthorized: false });
    const [response] = (await once(outgoing.end(large), "response")) as [IncomingMessage];
    assert.equal(await text(response), `a${large}`);
  });

  it("closes a connection that pipelines an upgrade behind another request", async () => {
    await route((await startTask("a")).info);
    const head = "GET /app HTTP/1.1\r\nHost: shop.test\r\n";
    const client = connect(HTTP_PORT, host);
    client.write(`${head}\r\n${head}Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n`);
    assert.equal(await text(client), "");
    assert.equal(await send(), "a");
  });

  it("selects certificates by server name and never writes their private keys to disk", async () => {
    const directory = createTempDirectory("ingress");
    scope.defer(() => removeDirectory(directory));
    const inner = new Scope();
    scope.use(inner);
    node = new TestRouter(inner, host, { file: join(directory, "traffic") });
    const task = await startTask("a", ({ headers }, response) =>
      response.end(headers["x-forwarded-proto"]),
    );
    const certificates = [
      { name: "bad", hosts: ["shop.test"], certificate: SERVER_CERT, key: CLIENT_KEY },
      { name: "one", hosts: ["shop.test"], certificate: SERVER_CERT, key: SERVER_KEY },
      { name: "two", hosts: ["*.shop.test"], certificate: CLIENT_CERT, key: CLIENT_KEY },
    ];
    await node.set([buildEndpoint("web", [task.info])], { routes: ROUTES, certificates });
    await node.waitForLog(`port=${HTTPS_PORT}`);
    await node.waitForLog("secret=bad");
    for (const [servername, pem] of [
      ["shop.test", SERVER_CERT],
      ["eu.shop.test", CLIENT_CERT],
    ] as const) {
      const options = { host, port: HTTPS_PORT, path: "/app", headers: { Host: "shop.test" } };
      const outgoing = requestTls({
        ...options,
        servername,
        agent: false,
        rejectUnauthorized: false,
      });
      const [response] = (await once(outgoing.end(), "response")) as [IncomingMessage];
      const { fingerprint } = (response.socket as TLSSocket).getPeerCertificate();
      assert.deepEqual(
        [fingerprint, await text(response)],
        [new X509Certificate(pem).fingerprint, "https"],
      );
    }
    await inner[Symbol.asyncDispose]();
    const saved = readFileSync(join(directory, "traffic"), "utf8");
    assert.match(saved, /shop\.test/);
    assert.doesNotMatch(saved, /PRIVATE KEY/);
  });

  it("logs an error when its port is in use and binds the port once it is free", async () => {
    const other = await startTask("other", undefined, HTTP_PORT);
    await node.set([], { routes: ROUTES });
    await node.waitForLog("Cannot open an ingress port");
    other.stop();
    await node.waitForLog("Opened an ingress port");
    assert.equal(await send(), "503 Service Unavailable");
  });

  it("reports its port as closed while a service publishes it", async () => {
    const { endpoint: _, ...service } = buildEndpoint("blog", [], { published: [HTTP_PORT] });
    await node.set([service], { routes: ROUTES });
    assert.match(node.lastRequest?.closed?.[`${HTTP_PORT}/http`] ?? "", /service blog publishes/);
    await node.set([service]);
    assert.deepEqual(node.lastRequest?.closed, {});
  });

  it("takes its port from an endpoint while routes exist, and then releases the port to the oldest endpoint [slow]", async () => {
    const published = [HTTP_PORT];
    const endpoints = [
      buildEndpoint("young", [(await startTask("young")).info], { published, createIndex: 2 }),
      buildEndpoint("web", [(await startTask("old")).info], { published }),
    ];
    await node.set(endpoints);
    assert.equal(await send("/"), "old");
    await node.set(endpoints, { routes: ROUTES });
    await node.waitForLog("Opened an ingress port");
    assert.equal(await send("/"), "404 Not Found");
    await node.set(endpoints);
    await until("the endpoint has the port", async () => (await send("/").catch(String)) === "old");
  });
});
