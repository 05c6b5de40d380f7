import assert from "node:assert/strict";
import type { RequestListener } from "node:http";
import { describe, it, type TestContext } from "node:test";
import { Client, type ClientOptions, TransportError } from "../../../src/index.ts";
import { forwardTo, startProxy } from "../../support/agent-proxy.ts";
import { until } from "../../support/until.ts";
import { agent, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";

const hangUp: RequestListener = (_request, response) => response.destroy();

/** Returns a client that has written through a proxy, which can simulate an outage. */
async function connectThroughProxy(t: TestContext, options: ClientOptions = {}) {
  const proxy = await startProxy(t, forwardTo(agent));
  const client = new Client({ address: proxy.address, token: ROOT, ...options });
  t.after(() => client[Symbol.dispose]());
  await client.kv.put("count", "1");
  return { proxy, client };
}

function increment(client: Client, options: Parameters<Client["update"]>[1] = {}): Promise<void> {
  return client.update(
    async (keys) => keys.put("count", String(Number(await keys.get("count")) + 1)),
    options,
  );
}

describe("locks and updates during an outage [slow]", () => {
  useAclAgent();

  for (const [method, limit] of [
    ["lock", 1],
    ["tryLock", 1],
    ["lock", 2],
  ] as const)
    it(`${method} with limit ${limit} passes on after its TTL, once the holder has lost it`, async (t) => {
      const { proxy, client } = await connectThroughProxy(t);
      using other = agent.client({ token: ROOT });
      const key = `${method}-${limit}`;
      const options = { limit, ttlMs: 5_000 };
      await using _otherSlot = limit > 1 ? await other.lock(key, { limit }) : undefined;
      const held = await client[method](key, options);
      assert(held !== undefined);
      assert.equal((await other.sessions.get(held.session)).value?.LockDelay, 4_750_000_000);
      proxy.switchTo(hangUp);
      await using next = await other.lock(key, options);
      assert(held.lost.aborted);
      assert(next.fencingToken > held.fencingToken);
      proxy.switchTo(forwardTo(agent));
      await held[Symbol.asyncDispose]();
    });

  it("a lock refuses a TTL that is out of range", async () => {
    using client = agent.client({ token: ROOT });
    await assert.rejects(client.lock("range", { ttlMs: 10 }), /ttlMs must be from 3000/);
    await assert.rejects(client.tryLock("range", { ttlMs: 61_000 }), /ttlMs must be from 3000/);
  });

  it("an update waits until its agent is back and has a leader", async (t) => {
    const { proxy, client } = await connectThroughProxy(t);
    const noLeader: RequestListener = (_request, response) => response.writeHead(500).end();
    const outages = [hangUp, hangUp, noLeader];
    proxy.switchTo((request, response) => (outages.shift() ?? forwardTo(agent))(request, response));
    await increment(client, { timeoutMs: 120_000 });
    assert.equal(String((await client.kv.get("count")).value?.value), "2");
  });

  it("an update stops waiting at its timeout, its signal or the client's disposal", async (t) => {
    for (const end of ["timeout", "signal", "disposal"]) {
      const { proxy, client } = await connectThroughProxy(t);
      const outage = t.mock.fn(hangUp);
      proxy.switchTo(outage);
      const stop = new AbortController();
      const options = { signal: stop.signal, timeoutMs: end === "timeout" ? 500 : 3_600_000 };
      const rejected = assert.rejects(increment(client, options), TransportError);
      if (end !== "timeout") await until("it retries", () => outage.mock.callCount() > 1);
      if (end === "signal") stop.abort();
      if (end === "disposal") client[Symbol.dispose]();
      await rejected;
    }
  });

  it("an update does not wait if waitForRestart is false", async (t) => {
    const { proxy, client } = await connectThroughProxy(t, { waitForRestart: false });
    proxy.switchTo(hangUp);
    await assert.rejects(increment(client, { timeoutMs: 3_600_000 }), TransportError);
  });
});
