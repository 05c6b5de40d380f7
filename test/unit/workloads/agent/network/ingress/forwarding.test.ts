import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { type AddressInfo, connect, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { afterEach, beforeEach, it } from "node:test";
import { Scope } from "../../../../../../src/lib/util/scope.ts";
import {
  MAX_HEADER_BYTES,
  MAX_WAITING_CLIENT_REQUESTS,
} from "../../../../../../src/workloads/agent/network/ingress/limits.ts";
import { freeLoopback } from "../../../../../support/addresses.ts";
import { describeWithLoopbackRange } from "../../../../../support/missing.ts";
import { until } from "../../../../../support/until.ts";
import { buildEndpoint, buildTask, HTTP_PORT, TestRouter } from "../proxy/test-router.ts";

const OK = "HTTP/1.1 200 OK\r\n";
const CHUNKED_BODY = "2\r\nhi\r\n0\r\n\r\n";
const CLOSE = "Connection: close\r\n";

function buildRequest(line: string, headers = ""): string {
  return `${line}\r\nHost: shop.test\r\n${headers}\r\n`;
}

describeWithLoopbackRange("the ingress proxy on the wire", () => {
  let scope: Scope;
  let host: string;
  let node: TestRouter;
  beforeEach(async () => {
    scope = new Scope();
    host = `${await freeLoopback()}.1`;
    node = new TestRouter(scope, host);
  });
  afterEach(() => scope[Symbol.asyncDispose]());

  async function startTask(serve: RequestListener): Promise<void> {
    const server = createServer({ maxHeaderSize: 2 * MAX_HEADER_BYTES }, serve).listen(0, host);
    await once(server, "listening");
    scope.defer(() => server.close().closeAllConnections());
    const task = buildTask("a", host, (server.address() as AddressInfo).port);
    await node.set([buildEndpoint("web", [task])], {
      routes: [{ host: "shop.test", path: "/", match: "prefix", backend: { id: "web", port: 80 } }],
    });
    await node.waitForLog("Opened an ingress port");
  }

  function send(requests: string): Socket {
    const client = connect(HTTP_PORT, host);
    client.write(requests);
    return client;
  }

  /** Returns all the data that the proxy sends before it closes the connection. */
  async function exchange(requests: string): Promise<string> {
    return String(await buffer(send(requests)));
  }

  it("reports each route's requests, and counts server errors but not client errors", async () => {
    await startTask(({ url = "" }, response) => response.writeHead(Number(url.slice(1))).end());
    for (const status of [200, 404, 500])
      await exchange(buildRequest(`GET /${status} HTTP/1.1`, CLOSE));
    await node.set([]);
    const [{ upstream, total, failed, cause } = assert.fail()] =
      node.lastRequest?.signals?.requests ?? [];
    assert.deepEqual([upstream, total, failed, cause], ["web:80", 3, 1, "server-error"]);
  });

  it("forwards request headers up to its limit, and responds to larger ones with 431", async () => {
    const cookie = "a".repeat(MAX_HEADER_BYTES - 1_024);
    await startTask(({ headers }, response) =>
      response.writeHead(headers.cookie === cookie ? 200 : 400).end(),
    );
    const ask = (value: string) =>
      send(buildRequest("GET / HTTP/1.1", `Cookie: ${value}\r\n${CLOSE}`));
    assert.match(String(await once(ask(cookie), "data")), /^HTTP.1.1 200/);
    const refused = ask(cookie + "a".repeat(2_048)).on("error", () => undefined);
    assert.match(String(await once(refused, "data")), /^HTTP.1.1 431/);

    const session = connectHttp2(`http://${host}:${HTTP_PORT}`);
    scope.defer(() => session.destroy());
    const [head] = await once(session.request({ ":authority": "shop.test", cookie }), "response");
    assert.equal(head[":status"], 200);
  });

  it("forwards response headers that are not ASCII unchanged", async () => {
    const header = 'Content-Disposition: attachment; filename="résumé 履歴書.pdf"\r\n';
    await startTask(({ socket, url }) =>
      socket.end(
        url === "/length"
          ? `${OK}${CLOSE}Content-Length: 2\r\n${header}\r\nhi`
          : `${OK}${CLOSE}Transfer-Encoding: chunked\r\n${header}\r\n${CHUNKED_BODY}`,
      ),
    );
    for (const path of ["/chunked", "/length"]) {
      const response = await exchange(buildRequest(`GET ${path} HTTP/1.1`, CLOSE));
      assert.ok(response.includes(header), response);
    }
  });

  it("forwards a response that announces trailers, even if it cannot be chunked", async () => {
    const head = `${OK}${CLOSE}Trailer: Sum\r\nTransfer-Encoding: chunked\r\n\r\n`;
    await startTask(({ socket, method }) =>
      socket.end(method === "HEAD" ? head : head + CHUNKED_BODY),
    );
    for (const line of ["HEAD / HTTP/1.1", "GET / HTTP/1.0", "GET / HTTP/1.1"]) {
      const response = await exchange(buildRequest(line, CLOSE));
      assert.ok(response.startsWith(OK), response);
      assert.doesNotMatch(response, /Trailer/);
    }
  });

  it("responds to pipelined requests in order", async () => {
    await startTask(({ url }, response) => response.end(`<${url}>`));
    const unrouted = "GET / HTTP/1.1\r\nHost: other.test\r\n\r\n";
    const post = `${buildRequest("POST /2 HTTP/1.1", "Content-Length: 1\r\n")}x`;
    const last = buildRequest("GET /3 HTTP/1.1", CLOSE);
    const responses = await exchange(buildRequest("GET /1 HTTP/1.1") + unrouted + post + last);
    assert.deepEqual(responses.match(/<.*?>|1\.1 404/g), ["</1>", "1.1 404", "</2>", "</3>"]);
  });

  it("releases a task when a client with pipelined requests disconnects", async () => {
    await startTask((_, response) => response.write("endless"));
    const client = send(buildRequest("GET / HTTP/1.1").repeat(3));
    await once(client, "data");
    await node.set([]);
    assert.deepEqual(node.lastRequest?.busy, ["a"]);
    client.destroy();
    await until("the task is drained", () => node.lastRequest?.busy.length === 0);
  });

  it("closes a connection on which too many pipelined requests are waiting", async () => {
    await startTask(() => undefined);
    const client = send(buildRequest("GET / HTTP/1.1").repeat(MAX_WAITING_CLIENT_REQUESTS + 2));
    client.on("error", () => undefined).resume();
    await until("the connection is closed", () => client.closed);
  });
});
