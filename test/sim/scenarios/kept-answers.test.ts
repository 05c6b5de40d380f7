import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Api, select } from "../world/api.ts";
import type { World, WorldAgent } from "../world/interfaces.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const HEALTH = "/v1/health/service/web?stale";

function register(api: Api, Address: string): Promise<unknown> {
  return api.put("catalog/register", { Node: "n", Address, Service: { Service: "web" } });
}

async function resolve(agent: WorldAgent, name = "web.service.consul"): Promise<string> {
  const type = name.endsWith(".arpa") ? "PTR" : "A";
  const addresses = select(await agent.dns(name, type), "answers.*.data");
  return Array.isArray(addresses) ? addresses.sort().join() : "no response";
}

/** Repeats a lookup until the agent keeps its answer. */
async function repeat<T>({ scheduler }: World, lookUp: () => Promise<T>): Promise<T> {
  for (let round = 0; round < 4; round++, await scheduler.sleep(50)) await lookUp();
  return lookUp();
}

describe("an answer that a client keeps", () => {
  const lookups: Record<string, (agent: WorldAgent) => Promise<string>> = {
    "a service": (agent) => resolve(agent),
    "a node": (agent) => resolve(agent, "n.node.consul"),
    "a prepared query": (agent) => resolve(agent, "q.query.consul"),
    "an address": (agent) => resolve(agent, "1.0.9.10.in-addr.arpa"),
    ...Object.fromEntries(
      ["catalog/nodes", "catalog/service/web", "catalog/node/n", "health/service/web"].map(
        (path) => [
          path,
          async (agent: WorldAgent) => (await agent.http("GET", `/v1/${path}?stale`)).text,
        ],
      ),
    ),
  };
  for (const [name, lookUp] of Object.entries(lookups))
    it(`needs no server for ${name}, and shows a change at once [slow]`, () =>
      runScenario({ seed: 1, clients: 1 }, async (world, api) => {
        const { scheduler } = world;
        const client = world.getAgent(3);
        await register(api, "10.9.0.1");
        await api.expectStatus(200, "POST", "query", { Name: "q", Service: { Service: "web" } });
        const before = await repeat(world, () => lookUp(client));
        const partition = world.partition([client], world.agents);
        const startMs = scheduler.now;
        assert.equal(await lookUp(client), before);
        assert.ok(scheduler.now - startMs < 50, "the lookup has waited for a server");
        partition[Symbol.dispose]();
        const body = { Node: "n", Address: "10.9.0.2", Service: { Service: "web" } };
        await world.getAgent(0).http("PUT", "/v1/catalog/register", { body });
        await scheduler.sleep(100);
        assert.notEqual(await lookUp(client), before);
      }));

  it("is not served over HTTP after a second without its server [slow]", () =>
    runScenario({ seed: 1, clients: 1 }, async (world, api) => {
      const client = world.getAgent(3);
      await register(api, "10.9.0.1");
      await repeat(world, () => client.http("GET", HEALTH));
      using _ = world.partition([client], world.agents);
      await world.scheduler.sleep(1_000);
      assert.notEqual((await client.http("GET", HEALTH)).status, 200);
    }));

  it("has its age with ?cached while the servers are silent [slow]", () =>
    runScenario({ seed: 1, clients: 1 }, async (world, api) => {
      const client = world.getAgent(3);
      await register(api, "10.9.0.1");
      const getAge = async () =>
        Number((await client.http("GET", "/v1/health/service/web?cached")).headers["age"]);
      assert.equal(await repeat(world, getAge), 0);
      const partition = world.partition([client], world.agents);
      await world.scheduler.sleep(10_000);
      assert.ok((await getAge()) >= 6);
      partition[Symbol.dispose]();
      const deadline = world.scheduler.now + 60_000;
      for (; (await getAge()) !== 0; await world.scheduler.sleep(500))
        assert.ok(world.scheduler.now < deadline, "the age has not returned to 0");
    }));

  it("ends with a restore [slow]", () =>
    runScenario({ seed: 1, clients: 1 }, async (world, api) => {
      const [server, client] = [world.getAgent(0), world.getAgent(3)];
      await register(api, "10.9.0.1");
      const { body } = await server.http("GET", "/v1/snapshot");
      await register(api, "10.9.0.2");
      assert.equal(await repeat(world, () => resolve(client)), "10.9.0.2");
      assert.equal((await server.http("PUT", "/v1/snapshot", { body })).status, 200);
      await world.scheduler.sleep(100);
      for (const agent of world.agents) assert.equal(await resolve(agent), "10.9.0.1");
    }));

  it("ends when its token expires [slow]", () =>
    runScenario({ seed: 1, clients: 1, featureNames: ["acls"] }, async (world, api) => {
      const { scheduler } = world;
      const client = world.getAgent(3);
      await register(api, "10.9.0.1");
      const Policies = [{ Name: "global-management" }];
      const created = await api.put("acl/token", { Policies, ExpirationTTL: "1m" });
      const expiredAt = scheduler.now + 60_000;
      const token = String(select(created, "SecretID"));
      const getStatus = async () => (await client.http("GET", HEALTH, { token })).status;
      for (; scheduler.now < expiredAt - 500; await scheduler.sleep(100))
        assert.equal(await getStatus(), 200);
      await scheduler.sleep(expiredAt - scheduler.now);
      assert.equal(await getStatus(), 403);
    }));
});

describe("DNS in a zone that is cut off with one server", () => {
  it("omits failed nodes and the agent's own critical instance [slow]", () =>
    runScenario({ seed: 1 }, async (world, api) => {
      const [server, client, other] = [0, 3, 4].map((at) => world.getAgent(at));
      assert(server && client && other);
      await register(api, "10.9.0.1");
      await api.expectStatus(200, "POST", "query", { Name: "q", Service: { Service: "web" } });
      const body = { Name: "web", Check: { CheckID: "c", TTL: "1h", Status: "passing" } };
      for (const agent of [client, other])
        await agent.http("PUT", "/v1/agent/service/register", { body });
      const zone = [server, client];
      using _ = world.partition(zone, world.agents);
      const hasFailed = ({ running }: WorldAgent) =>
        running?.pools?.lan.member(other.name)?.status === "failed";
      await expectWithin(world, 60_000, () => zone.every(hasFailed));
      for (const name of ["web.service.consul", "q.query.consul"])
        for (const agent of zone)
          assert.equal(await resolve(agent, name), [client.host, "10.9.0.1"].sort().join());
      await client.http("PUT", "/v1/agent/check/fail/c");
      assert.equal(await resolve(client), "10.9.0.1");
      await client.http("PUT", "/v1/agent/service/deregister/web");
      assert.equal(await resolve(client), "10.9.0.1");
    }));
});

describe("a last answer", () => {
  for (const change of ["nothing", "its policy", "its token"])
    it(`is ${change === "nothing" ? "served" : "gone"} in an outage after ${change} has changed [slow]`, () =>
      runScenario({ seed: 1, clients: 1, featureNames: ["acls"] }, async (world, api) => {
        const client = world.getAgent(3);
        await register(api, "10.9.0.1");
        const rules = 'node "n" { policy = "read" } service "web" { policy = "read" }';
        const reader = await api.withRules("dns", rules);
        await client.http("PUT", "/v1/agent/token/dns", { body: { Token: reader.token } });
        assert.equal(await resolve(client), "10.9.0.1");
        await world.scheduler.sleep(500);
        if (change === "its policy")
          await api.put(`acl/policy/${await api.get("acl/policy/name/dns", "ID")}`, {
            Name: "dns",
          });
        if (change === "its token")
          await api.delete(`acl/token/${await reader.get("acl/token/self", "AccessorID")}`);
        await world.scheduler.sleep(31_000);
        using _ = world.partition([client], world.agents);
        assert.equal((await resolve(client)) === "10.9.0.1", change === "nothing");
      }));
});

describe("a client that restarts without a quorum", () => {
  it("accepts heartbeats with a token that the remaining server knows [slow]", () =>
    runScenario({ seed: 1, clients: 1, featureNames: ["acls"] }, async (world, api) => {
      const client = world.getAgent(3);
      const { token } = await api.withRules("app", 'service "web" { policy = "write" }');
      const body = { Name: "web", Check: { CheckID: "c", TTL: "15s" } };
      await client.http("PUT", "/v1/agent/service/register", { body, token });
      await world.scheduler.sleep(1_000);
      for (const at of [0, 1, 3]) world.getAgent(at).crash(false);
      client.start();
      await world.scheduler.sleep(10_000);
      assert.equal((await client.http("PUT", "/v1/agent/check/pass/c", { token })).status, 200);
    }));
});

describe("a client without a quorum, whose cached tokens have expired", () => {
  for (const stopped of [2, 3])
    it(`answers local requests at once while ${stopped} servers are down [slow]`, () =>
      runScenario({ seed: 1, clients: 1, featureNames: ["acls"] }, async (world, api) => {
        const { scheduler } = world;
        const client = world.getAgent(3);
        const { token } = await api.withRules("app", 'service "web" { policy = "write" }');
        const body = { Name: "web", Check: { CheckID: "c", TTL: "5s" } };
        const time = async (path: string, options: object, status: number): Promise<number> => {
          const startMs = scheduler.now;
          assert.equal((await client.http("PUT", `/v1/agent/${path}`, options)).status, status);
          return scheduler.now - startMs;
        };
        await time("service/register", { body, token }, 200);
        for (let at = 0; at < stopped; at++) world.getAgent(at).crash(true);
        await time("service/register", { body: { ...body, Port: 1 }, token }, 200);
        await scheduler.sleep(35_000);
        assert.ok((await time("check/pass/c", { token }, 200)) <= 2_000);
        for (let round = 0; round < 20; round++, await scheduler.sleep(1_000)) {
          assert.ok((await time("check/pass/c", { token }, 200)) < 200);
          assert.ok((await time("service/register", { body, token }, 200)) < 200);
        }
        const unknown = { token: "11111111-2222-4333-8444-555555555555" };
        assert.ok((await time("check/pass/c", unknown, 500)) < 200);
      }));
});
