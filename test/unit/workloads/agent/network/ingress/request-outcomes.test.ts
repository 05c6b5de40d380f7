// What the ingress proxy reports about requests that do not simply succeed.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener, request } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { buffer } from "node:stream/consumers";
import { afterEach, beforeEach, it } from "node:test";
import type { MonotonicMs } from "../../../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../../../src/lib/util/scope.ts";
import { trafficSignalsSchema } from "../../../../../../src/model/signal-schemas.ts";
import { HANG_TIMEOUT_MS, type IngressRoute } from "../../../../../../src/model/workload/index.ts";
import { freeLoopback } from "../../../../../support/addresses.ts";
import { describeWithLoopbackRange } from "../../../../../support/missing.ts";
import { TickingClock } from "../../../../../support/ticking-clock.ts";
import { until } from "../../../../../support/until.ts";
import { buildEndpoint, buildTask, HTTP_PORT, TestRouter } from "../proxy/test-router.ts";

/** A clock that can skip ahead without firing its timers. */
class SkippingClock extends TickingClock {
  skippedMs = 0;

  override now(): MonotonicMs {
    return (super.now() + this.skippedMs) as MonotonicMs;
  }
}

describeWithLoopbackRange("the outcomes of routed requests", () => {
  let scope: Scope;
  let host: string;
  let clock: SkippingClock;
  let node: TestRouter;
  let setTasks: (isListed: boolean) => Promise<void>;
  beforeEach(async () => {
    scope = new Scope();
    host = `${await freeLoopback()}.1`;
    clock = new SkippingClock();
    scope.use(clock.start());
    node = new TestRouter(scope, host, { clock });
  });
  afterEach(() => scope[Symbol.asyncDispose]());

  async function route(server: Server, options?: IngressRoute["options"]): Promise<void> {
    await once(server.listen(0, host), "listening");
    scope.defer(() => void server.close());
    const task = { ...buildTask("a", host, (server.address() as AddressInfo).port), revision: 1 };
    const backend = { id: "web", port: 80 };
    const routes = [
      { host: "", path: "/", match: "prefix", backend, ...(options && { options }) },
    ] as const;
    setTasks = (isListed) => node.set([buildEndpoint("web", isListed ? [task] : [])], { routes });
    await setTasks(true);
  }

  function startTask(serve: RequestListener): Promise<void> {
    const server = createServer(serve);
    scope.defer(() => server.closeAllConnections());
    return route(server);
  }

  function send(path: string, options: { method?: string; headers?: { accept: string } } = {}) {
    const sent = request({ host, port: HTTP_PORT, path, agent: false, ...options });
    return sent.on("error", () => undefined).end();
  }

  async function read(sent: ReturnType<typeof send>): Promise<void> {
    const [response] = await once(sent, "response");
    await buffer(response);
  }

  async function getReport(isListed = true) {
    await setTasks(isListed);
    const [signal = assert.fail()] = node.lastRequest?.signals?.requests ?? [];
    return { signal, revision: signal.revisions?.[0] ?? assert.fail() };
  }

  it("counts a broken body as a failure, with a cause that older servers accept", async () => {
    await startTask((_request, response) => response.write("half", () => response.destroy()));
    await assert.rejects(read(send("/")));
    const { signal, revision } = await getReport();
    assert.deepEqual([signal.failed, signal.cause, signal.isBroken], [1, "server-error", true]);
    assert.deepEqual([revision.succeeded, revision.failed], [[0], [1]]);
    // The next release sends the cause itself.
    const decoded = trafficSignalsSchema({ requests: [{ ...signal, cause: "broken" }] }, "signals");
    assert.equal(decoded.requests?.[0]?.cause, "broken");
  });

  it("counts a reset HTTP/2 stream as a failure", async () => {
    const server = createHttp2Server().on("stream", (stream) => {
      stream.on("error", () => undefined).respond({ ":status": 200 });
      stream.write("half", () => stream.destroy(new Error("broken")));
    });
    await route(server, { Protocol: "h2c" });
    await assert.rejects(read(send("/")));
    assert.equal((await getReport()).signal.isBroken, true);
  });

  it("does not blame a task for a stream that ends because the task is stopped", async () => {
    let stop = (): void => undefined;
    await startTask((_request, response) => {
      response.write("first");
      stop = () => void response.destroy();
    });
    const [response] = await once(send("/"), "response");
    await setTasks(false);
    stop();
    await assert.rejects(buffer(response));
    const { signal } = await getReport(false);
    assert.deepEqual([signal.total, signal.failed], [1, 0]);
  });

  it("does not blame a task for a client that leaves during a download", async () => {
    await startTask((_request, response) => response.write("first"));
    const [response] = await once(send("/"), "response");
    response.destroy();
    await until("the request has ended", async () => (await getReport()).signal.total === 1);
    const { signal, revision } = await getReport();
    assert.deepEqual([signal.failed, revision.succeeded, revision.hung], [0, [1], 0]);
  });

  it("counts silent requests as waiting and then as hung, except for an event stream", async () => {
    let received = 0;
    await startTask(({ url }, response) => {
      received++;
      if (url !== "/silent") response.write("first");
    });
    send("/silent");
    await once(send("/stalled"), "response");
    await once(send("/events", { headers: { accept: "text/event-stream" } }), "response");
    await until("the task has all requests", () => received === 3);
    for (const [skippedMs, expected] of [
      [3_000, [2, 0]],
      [HANG_TIMEOUT_MS, [0, 2]],
    ] as const) {
      clock.skippedMs = skippedMs;
      const { revision } = await getReport();
      assert.deepEqual([revision.waiting, revision.hung], expected);
    }
  });

  it("counts 4xx separately, and a dropped connection once the task has answered", async () => {
    await startTask(({ method, socket }, response) =>
      method === "POST" ? socket.destroy() : response.writeHead(404).end(),
    );
    for (const method of ["POST", "GET", "POST"]) await read(send("/", { method }));
    const { succeeded, clientErrors, failed } = (await getReport()).revision;
    assert.deepEqual([succeeded, clientErrors, failed], [[1], 1, [1]]);
  });
});
