import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SimAgent } from "../world/agent.ts";
import type { AgentWorld } from "../world/world.ts";
import { runScenario } from "./scenario.ts";

const ONE_WAY_MS = 20;
const ZONES = { seed: 1, clients: 1, usesDefaults: true };

async function time(
  world: AgentWorld,
  request: () => Promise<{ status: number }>,
): Promise<number> {
  const startedAt = world.scheduler.now;
  assert.equal((await request()).status, 200);
  return world.scheduler.now - startedAt;
}

/** Moves all servers but one follower away from the client, and returns that follower. */
function spread(world: AgentWorld, follower: number): SimAgent {
  const near =
    world.servers.filter((server) => server !== world.leader())[follower] ?? assert.fail();
  for (const { host } of world.servers)
    if (host !== near.host)
      world.internet.links.impairments.set(host, { lossRate: 0, delayMs: ONE_WAY_MS });
  return near;
}

/** Sends two stale reads a second, and returns how many took as long as a trip to another zone. */
async function countFarReads(
  world: AgentWorld,
  seconds: number,
  limitMs = ONE_WAY_MS,
): Promise<number> {
  let count = 0;
  for (let read = 0; read < 2 * seconds; read++) {
    if ((await time(world, () => world.getAgent(3).http("GET", "/v1/kv/k?stale"))) > limitMs)
      count++;
    await world.scheduler.sleep(500);
  }
  return count;
}

describe("the stale reads of a client agent [slow]", () => {
  for (const follower of [0, 1])
    it(`go to the near follower ${follower + 1}, also after the agent has rebalanced`, () =>
      runScenario(ZONES, async (world, api) => {
        await api.put("kv/k", "1");
        spread(world, follower);
        await countFarReads(world, 30);
        assert.equal(await countFarReads(world, 200), 0);
      }));

  it("leave a near server that becomes slow only once, and return when it is quick again", () =>
    runScenario(ZONES, async (world, api) => {
      await api.put("kv/k", "1");
      const near = spread(world, 0);
      await countFarReads(world, 30);
      const { impairments } = world.internet.links;
      impairments.set(near.host, { lossRate: 0, delayMs: 300 });
      assert.equal(await countFarReads(world, 120, 250), 1);
      impairments.delete(near.host);
      await countFarReads(world, 30);
      assert.equal(await countFarReads(world, 5), 0);
    }));

  it("leave a near server while it is cut off from the others, and return to it", () =>
    runScenario(ZONES, async (world, api) => {
      const client = world.getAgent(3);
      await api.put("kv/k", "1");
      const near = spread(world, 0);
      await countFarReads(world, 30);
      {
        using _partition = world.partition([near], world.servers);
        await world.leader()?.http("PUT", "/v1/kv/k", { body: "2" });
        await countFarReads(world, 5);
        assert.equal(await countFarReads(world, 30), 60);
        assert.equal((await client.http("GET", "/v1/kv/k?stale&raw")).text, "2");
      }
      await countFarReads(world, 30);
      assert.equal(await countFarReads(world, 5), 0);
    }));
});

describe("a change of an agent's registrations [slow]", () => {
  const register = (agent: SimAgent, Name: string) =>
    agent.http("PUT", "/v1/agent/service/register", { body: { Name } });

  it("is shown by the next read", () =>
    runScenario(ZONES, async (world) => {
      const client = world.getAgent(3);
      spread(world, 0);
      const countPassing = async (name: string) =>
        (await client.http("GET", `/v1/health/service/${name}?passing`)).json<unknown[]>().length;
      await Promise.all(
        Array.from({ length: 20 }, async (_, number) => {
          const name = `web-${number}`;
          await world.scheduler.sleep(7 * number);
          await register(client, name);
          assert.equal(await countPassing(name), 1);
          for (const enable of [true, false]) {
            await client.http("PUT", `/v1/agent/service/maintenance/${name}?enable=${enable}`);
            assert.equal(await countPassing(name), enable ? 0 : 1);
          }
          await client.http("PUT", `/v1/agent/service/deregister/${name}`);
          assert.equal(await countPassing(name), 0);
        }),
      );
    }));

  it("waits only once while the servers are silent, and again when they are back", () =>
    runScenario(ZONES, async (world, api) => {
      const client = world.getAgent(3);
      {
        using _partition = world.partition([client], world.servers);
        assert.ok((await time(world, () => register(client, "first"))) < 2_500);
        for (let number = 0; number < 60; number++) {
          assert.ok((await time(world, () => register(client, "later"))) < 200);
          await world.scheduler.sleep(1_000);
        }
      }
      await api.expect("catalog/service/later", "length", 1, 60_000);
      await register(client, "last");
      assert.equal(
        (await client.http("GET", "/v1/catalog/service/last")).json<unknown[]>().length,
        1,
      );
    }));
});
