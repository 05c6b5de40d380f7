import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { after, before, describe, it, type TestContext } from "node:test";
import { explainCatalogService } from "../../../src/cli/catalog/explain.ts";
import { type Agent, type Client, startAgent, TransportError } from "../../../src/index.ts";
import { findClosedPort } from "../../support/listening.ts";
import { until } from "../../support/until.ts";

const POST = { method: "POST", body: "order" };
const echo: RequestListener = async (request, response) =>
  response.end(`${request.url} ${await text(request)}`);
const hangUp: RequestListener = (_request, response) => response.destroy();
const refuse: RequestListener = (_request, response) => response.writeHead(503).end("busy");
const hang: RequestListener = () => undefined;

async function listen(t: TestContext, listener: RequestListener) {
  const server = createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  return { server, port, url: `http://127.0.0.1:${port}/` };
}

describe("services in the library [slow]", () => {
  let agent: Agent;
  let client: Client;
  before(async () => {
    agent = await startAgent();
    client = agent.client();
  });
  after(() => agent[Symbol.asyncDispose]());

  /** Resolves a new service, whose instances are tried in the given order. */
  async function serve(t: TestContext, ...listeners: readonly (RequestListener | "closed")[]) {
    const Name = randomUUID();
    for (const [at, listener] of listeners.entries()) {
      const Port =
        listener === "closed" ? await findClosedPort() : (await listen(t, listener)).port;
      const Service = { Service: Name, ID: `${Name}-${at}`, Port };
      await client.catalog.register({ Node: "n", Address: "127.0.0.1", Service });
    }
    const resolver = await client.resolve(Name, { near: "_agent" });
    t.after(() => resolver[Symbol.asyncDispose]());
    return resolver.fetch;
  }

  it("repeat a PUT with its body after each kind of failure", async (t) => {
    const send = await serve(t, "closed", hangUp, refuse, hang, echo);
    const response = await send("/a?b", {
      ...POST,
      method: "put",
      maxAttempts: 9,
      hedgeAfterMs: 50,
    });
    assert.equal(await response.text(), "/a?b order");
  });

  it("repeat a POST only if it was not sent, or is declared idempotent", async (t) => {
    assert.equal((await (await serve(t, "closed", echo))("/", POST)).status, 200);
    assert.equal((await (await serve(t, refuse, echo))("/", POST)).status, 503);
    await assert.rejects((await serve(t, hangUp, echo))("/", POST), /fetch failed/);
    const send = await serve(t, hangUp, echo);
    assert.equal((await send("/", { ...POST, idempotent: true })).status, 200);
  });

  it("do not repeat a POST whose redirect leads to a closed port", async (t) => {
    const location = `http://127.0.0.1:${await findClosedPort()}/`;
    const redirect = t.mock.fn<RequestListener>((_request, response) =>
      response.writeHead(303, { location }).end(),
    );
    const send = await serve(t, redirect, redirect);
    assert.equal((await send("/", POST)).status, 303);
    await assert.rejects(send("/", { ...POST, redirect: "follow" }), /fetch failed/);
    assert.equal(redirect.mock.callCount(), 2);
  });

  it("do not repeat a streamed body", async (t) => {
    const send = await serve(t, refuse, echo);
    const body = new Blob(["order"]).stream();
    assert.equal((await send("/", { method: "PUT", body, duplex: "half" })).status, 503);
  });

  it("send a whole stream to the next instance if the first has no connection", async (t) => {
    for (const body of [new Blob(["or", "der"]).stream(), Readable.from(["or", "", "der"])]) {
      const send = await serve(t, "closed", echo);
      const request = { method: "POST", body, duplex: "half" } as const;
      assert.equal(await (await send("/", request)).text(), "/ order");
      await assert.rejects(send("/", request), /already read/);
    }
  });

  it("close the connection of a request that has lost to its hedge", async (t) => {
    const onClose = t.mock.fn();
    const stall = t.mock.fn<RequestListener>((_request, response) => response.on("close", onClose));
    const send = await serve(t, stall, async (_request, response) => {
      await until("the first request has arrived", () => stall.mock.callCount());
      response.end("hedge");
    });
    assert.equal(await (await send("/", { hedgeAfterMs: 1 })).text(), "hedge");
    await until("the first request is closed", () => onClose.mock.callCount());
  });

  it("give up after timeoutMs", async (t) => {
    await assert.rejects((await serve(t, hang))("/", { timeoutMs: 10 }), { name: "TimeoutError" });
  });

  it("return the last refusal if no attempt succeeds", async (t) => {
    const send = await serve(t, refuse, refuse, "closed");
    assert.equal(await (await send("/")).text(), "busy");
  });

  it("retry the only instance after a broken connection", async (t) => {
    const send = await serve(t, t.mock.fn(echo, hangUp, { times: 1 }));
    assert.equal((await send("/")).status, 200);
  });

  it("keep a relative path out of the host, and name invalid arguments", async (t) => {
    const send = await serve(t, echo);
    const other = await listen(t, refuse);
    const path = `@127.0.0.1:${other.port}/a`;
    assert.equal(await (await send(path)).text(), `/${path} `);
    await assert.rejects(send(other.url), /takes a path/);
    await assert.rejects(send("/", { maxAttempts: 0 }), /at least 1/);
    await assert.rejects(send("/", { body: "order" }), /cannot have body/);
    await assert.rejects((await serve(t))("/"), { code: "unavailable" });
  });

  it("build an HTTPS URL for an IPv6 address without a port", async (t) => {
    await client.catalog.register({ Node: "v6", Address: "::1", Service: { Service: "v6" } });
    await using service = await client.resolve("v6", { scheme: "https" });
    t.mock.method(globalThis, "fetch", async (url: string) => new Response(url));
    assert.equal(await (await service.fetch("/a")).text(), "https://[::1]/a");
  });

  it("fail open to the instances that are not in maintenance, until one passes", async () => {
    for (const ID of ["a", "b", "c"])
      await client.agent.registerService({ Name: "db", ID, Checks: [{ CheckID: ID, TTL: "1h" }] });
    await client.agent.setMaintenance(true, { serviceId: "a" });
    await using db = await client.resolve("db", { failOpen: true });
    const waitForIds = (ids: string) =>
      until(ids, () => db.instances.map(({ id }) => id).join() === ids);
    await waitForIds("b,c");
    assert.equal(db.isFailingOpen, true);
    await client.agent.updateCheck("c", { Status: "passing" });
    await waitForIds("c");
    assert.equal(db.isFailingOpen, false);
    await client.agent.setMaintenance(true);
    await waitForIds("");
    await client.agent.setMaintenance(false);
  });

  it("keep an instance when its old process exits", async () => {
    const old = await client.register({ Name: "reloaded", Port: 80 });
    await using successor = await client.register({ Name: "reloaded", Port: 80 });
    await old.drain(undefined, { delayMs: 0 });
    assert(successor.id in (await client.agent.services()));
  });

  it("stay in maintenance mode through a redeploy, and are explained in between", async () => {
    const old = await client.register({ Name: "paused", Port: 80 });
    await client.agent.setMaintenance(true, { serviceId: old.id, reason: "bad disk" });
    await until("it is listed", async () => (await client.health.service("paused")).value.length);
    await old.drain(undefined, { delayMs: 0 });
    const explanation = await until("it has events", () => explainCatalogService(client, "paused"));
    assert.equal(explanation.summary, "no instance in the catalog");
    assert.equal(await explainCatalogService(client, "never-registered"), undefined);
    await using successor = await client.register({ Name: "paused", Port: 80 });
    const checks = await client.agent.checks();
    assert.equal(checks[`_service_maintenance:${successor.id}`]?.Notes, "bad disk");
  });

  it("restore the old process's definition when its successor exits", async () => {
    await using _old = await client.register({ Name: "web", ID: "w", Port: 1 }, { ttlMs: 900 });
    const successor = await client.register({ Name: "web", ID: "w", Port: 2 });
    await successor[Symbol.asyncDispose]();
    await until("the port is back", async () => (await client.agent.services())["w"]?.Port === 1);
  });

  it("take a port as text, and fail a check that returns an error response", async () => {
    const check = () => new Response("", { status: 500 });
    await using _api = await client.register({ Name: "api", Port: "8080" }, { check });
    const heartbeat = (await client.agent.checks())["heartbeat:api-8080"];
    assert.match(`${heartbeat?.Status} ${heartbeat?.Output}`, /^critical .* 500$/);
    await assert.rejects(client.register({ Name: "api", Port: "" }), /Port must be a number/);
  });

  it("drain a server only after the deregistration, and finish its requests", async (t) => {
    const { server, port, url } = await listen(t, hang);
    const registration = await client.register({ Name: "drained", Port: port });
    const outage = t.mock.method(client.agent, "deregisterService", () =>
      Promise.reject(new TransportError("down", { cause: undefined })),
    );
    const drained = registration.drain(server, { delayMs: 0 });
    await until("the deregistration fails", () => outage.mock.callCount());
    const pending = fetch(url);
    const [, response] = await once(server, "request");
    // The body exceeds the socket buffers, so it is not flushed until the caller reads it.
    const body = Buffer.alloc(32 * 2 ** 20);
    response.end(body);
    outage.mock.restore();
    await until("the server stops listening", () => !server.listening);
    assert.deepEqual((await client.health.service("drained")).value, []);
    assert.equal((await (await pending).arrayBuffer()).byteLength, body.length);
    assert.equal((await pending).headers.get("connection"), "close");
    assert.equal(await drained, true);
  });

  it("end the requests that outlast the timeout of a drain", async (t) => {
    const { server, port, url } = await listen(t, hang);
    const registration = await client.register({ Name: "stuck", Port: port });
    const failed = assert.rejects(fetch(url));
    await once(server, "request");
    await assert.rejects(registration.drain(echo as never), /takes a Node server/);
    assert.equal(await registration.drain(server, { delayMs: 0, closeTimeoutMs: 1 }), false);
    await failed;
  });
});
