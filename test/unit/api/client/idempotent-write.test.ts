import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it, type TestContext } from "node:test";
import { Client, KvClient } from "../../../../src/api/client/index.ts";

type Reply = number | "hang up" | "hang";
type Version = "current" | "mixed" | "consul";

function reply(response: ServerResponse, how: Reply): void {
  if (how === "hang up") response.destroy();
  else if (how !== "hang") response.writeHead(how).end("true");
}

/** Starts a fake agent that gives these replies in turn, and then succeeds. */
async function startAgent(t: TestContext, version: Version, ...replies: Reply[]) {
  const requests: IncomingHttpHeaders[] = [];
  const probes: string[] = [];
  const server = createServer(({ url = "", headers }, response) => {
    if (!url.startsWith("/v1/status/idempotency"))
      return reply(response, replies[requests.push(headers) - 1] ?? 200);
    const Since = `${address}/${probes.push(url)}`;
    if (version === "consul") return reply(response, 404);
    response.end(JSON.stringify({ WindowSeconds: version === "current" ? 300 : 0, Since }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address: string = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const stop = () => server.close().closeAllConnections();
  t.after(stop);
  return { address, requests, probes, stop };
}

function connect(t: TestContext, ...agents: { readonly address: string }[]) {
  const [address = "", ...fallbackAddresses] = agents.map((agent) => agent.address);
  const client = new Client({ address, fallbackAddresses });
  t.after(() => client[Symbol.dispose]());
  return { client, kv: new KvClient(client) };
}

const getIdentity = (headers: IncomingHttpHeaders = {}) =>
  ["idempotency-key", "idempotency-since", "x-consul-token"].map((name) => headers[name]);

describe("a write of a client", () => {
  for (const fault of ["hang up", 500, "hang"] as const)
    it(`moves on with the same key, mark and token after: ${fault}${fault === "hang" ? " [slow]" : ""}`, async (t) => {
      const [first, second] = [
        await startAgent(t, "current", fault),
        await startAgent(t, "current"),
      ];
      const { client, kv } = connect(t, first, second);
      Client.setTokenSource(client, () => `rotated-${first.requests.length}`);
      assert.ok(await kv.put("k", "v"));
      assert.ok(getIdentity(first.requests[0]).every(Boolean));
      assert.deepEqual(second.requests.map(getIdentity), first.requests.map(getIdentity));
    });

  it("is repeated on its only agent, which is first asked again about keys", async (t) => {
    const agent = await startAgent(t, "current", "hang up");
    assert.ok(await connect(t, agent).kv.delete("k"));
    assert.deepEqual(getIdentity(agent.requests[1]), getIdentity(agent.requests[0]));
    assert.equal(agent.probes.length, 2);
  });

  it("does not wait for its only agent if waitForRestart is false", async (t) => {
    const agent = await startAgent(t, "current", "hang up");
    using client = new Client({ address: agent.address, waitForRestart: false });
    await assert.rejects(new KvClient(client).put("k", "v"), /EOF/);
    assert.equal(agent.requests.length, 1);
  });

  for (const version of ["mixed", "consul"] as const) {
    it(`is not repeated after an agent that ignores keys (${version})`, async (t) => {
      const [first, second] = [
        await startAgent(t, version, "hang up"),
        await startAgent(t, "current"),
      ];
      await assert.rejects(connect(t, first, second).kv.put("k", "v"), /EOF/);
      assert.deepEqual([first.requests.length, second.requests.length], [1, 0]);
    });

    it(`is not repeated on an agent that ignores keys (${version})`, async (t) => {
      const [first, second] = [await startAgent(t, "current", 500), await startAgent(t, version)];
      await assert.rejects(connect(t, first, second).kv.put("k", "v"), { status: 500 });
      assert.deepEqual([first.requests.length, second.requests.length], [1, 0]);
    });

    it(`is not sent if its caller's key would be ignored (${version})`, async (t) => {
      const agent = await startAgent(t, version);
      await assert.rejects(
        connect(t, agent).kv.put("k", "v", {}, { idempotencyKey: "a" }),
        /ignored/,
      );
      assert.equal(agent.requests.length, 0);
    });
  }

  it("starts again with a new mark if its first attempt gets 412", async (t) => {
    const agent = await startAgent(t, "current", 412);
    assert.ok(await connect(t, agent).kv.put("k", "v"));
    assert.equal(agent.requests[1]?.["idempotency-since"], `${agent.address}/2`);
  });

  it("reports its first failure if a repeat gets 412", async (t) => {
    const [first, second] = [
      await startAgent(t, "current", "hang up"),
      await startAgent(t, "current", 412),
    ];
    await assert.rejects(connect(t, first, second).kv.put("k", "v"), /EOF/);
    assert.deepEqual([first.requests.length, second.requests.length], [1, 1]);
  });

  const DOUBTS: readonly (readonly [Reply[], Reply[], RegExp])[] = [
    [[500, 500], ["hang up"], /EOF/],
    [["hang up"], [403], /EOF/],
    [[500], [504], /may have taken effect/],
    [[500], [500], /code: 500/],
  ];
  for (const [first, second, expected] of DOUBTS)
    it(`reports only what is true of all attempts: ${first} and ${second}`, async (t) => {
      const agents = [
        await startAgent(t, "current", ...first),
        await startAgent(t, "current", ...second),
      ];
      await assert.rejects(connect(t, ...agents).kv.put("k", "v"), expected);
    });

  it("sends a valid key of its caller without a mark", async (t) => {
    const agent = await startAgent(t, "current");
    const { kv } = connect(t, agent);
    for (const idempotencyKey of ["", "é", " a", "a".repeat(256)])
      await assert.rejects(kv.delete("k", {}, { idempotencyKey }), { code: "bad-request" });
    await kv.delete("k", {}, { idempotencyKey: "a b" });
    assert.deepEqual(agent.requests.map(getIdentity), [["a b", undefined, undefined]]);
  });

  it("shares one question per datacenter with concurrent writes, but not its key", async (t) => {
    const agent = await startAgent(t, "current");
    const { kv } = connect(t, agent);
    await Promise.all(
      ["a", "a", "b", "b"].map((datacenter) => kv.put("k", "v", {}, { datacenter })),
    );
    assert.deepEqual(agent.probes.map((url) => url.split("?")[1]).sort(), ["dc=a", "dc=b"]);
    assert.equal(new Set(agent.requests.map((headers) => headers["idempotency-key"])).size, 4);
  });

  it("fails after one try if no agent was ever reachable", async (t) => {
    const agent = await startAgent(t, "current");
    agent.stop();
    const { client, kv } = connect(t, agent);
    const open = t.mock.method(client, "open");
    await assert.rejects(kv.put("k", "v"), /Put "\S+\/v1\/kv\/k": .*connection refused/);
    assert.equal(open.mock.callCount(), 1);
  });
});

describe("a read of a client", () => {
  it("leaves an agent that hangs before its own timeout [slow]", async (t) => {
    const { client } = connect(
      t,
      await startAgent(t, "consul", "hang"),
      await startAgent(t, "consul"),
    );
    assert.equal(await client.json("GET", "/v1/kv/k", { timeoutMs: 7_000 }), true);
  });
});
