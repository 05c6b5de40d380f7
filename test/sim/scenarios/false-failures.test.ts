import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Settings, WorldAgent } from "../world/interfaces.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

/** Cuts one agent off from gossip, while its Raft and RPC connections keep working. */
function cutGossip(world: AgentWorld, { host }: WorldAgent): Disposable {
  return world.internet.blockPort(host, 8301);
}

async function getStatus(observer: WorldAgent, { name }: WorldAgent): Promise<string> {
  const response = await observer.http("GET", "/v1/agent/members");
  const member = response
    .json<{ Name: string; Status: number }[]>()
    .find(({ Name }) => Name === name);
  return ["unknown", "alive", "leaving", "left", "failed"][member?.Status ?? 0] ?? "";
}

async function createSession(agent: WorldAgent): Promise<void> {
  const { status, text } = await agent.http("PUT", "/v1/session/create");
  assert.equal(status, 200, text);
}

function countSessions(world: AgentWorld, { name }: WorldAgent): number | undefined {
  return world.leader()?.server?.state.sessions.node(name).value.length;
}

function findFollower(world: AgentWorld): WorldAgent {
  return world.servers.find((server) => server !== world.leader()) ?? assert.fail();
}

async function transferLeadership(world: AgentWorld, to: WorldAgent): Promise<void> {
  await to.http("POST", `/v1/operator/raft/transfer-leader?id=${to.id}`);
  assert.equal(world.leader()?.name, to.name);
}

const settings = (): Settings => ({ autopilot: { cleanup_dead_servers: false } });

describe("a healthy client keeps its session [slow]", () => {
  for (const seed of [1, 2, 3]) {
    it(`when a server that considers it failed becomes the leader (seed ${seed})`, () =>
      runScenario({ seed, settings }, async (world) => {
        const [follower, client] = [findFollower(world), world.getAgent(3)];
        await createSession(client);
        {
          using _cut = cutGossip(world, follower);
          assert.ok(
            await world.until(
              async () => (await getStatus(follower, client)) === "failed",
              120_000,
            ),
          );
        }
        await transferLeadership(world, follower);
        await world.scheduler.sleep(15_000);
        assert.equal(countSessions(world, client), 1);
      }));

    it(`when a server that missed its join becomes the leader (seed ${seed})`, () =>
      runScenario({ seed, settings }, async (world) => {
        const [follower, client] = [findFollower(world), world.addAgent("c6")];
        {
          using _cut = cutGossip(world, follower);
          client.start();
          await world.scheduler.sleep(2_000);
          await createSession(client);
        }
        assert.equal(await getStatus(follower, client), "unknown");
        await transferLeadership(world, follower);
        await world.scheduler.sleep(15_000);
        assert.equal(countSessions(world, client), 1);
      }));
  }

  it("when a server that missed its move to another address becomes the leader", () =>
    runScenario({ seed: 1, settings }, async (world) => {
      const [follower, client] = [findFollower(world), world.getAgent(3)];
      const moved = world.addAgent(client.name);
      moved.id = client.id;
      {
        using _cut = cutGossip(world, follower);
        client.stop(true);
        await expectWithin(world, 10_000, () => client.run === undefined);
        moved.start();
        await world.scheduler.sleep(2_000);
        await createSession(moved);
      }
      assert.equal(await getStatus(follower, client), "alive");
      await transferLeadership(world, follower);
      await world.scheduler.sleep(40_000);
      assert.equal(countSessions(world, moved), 1);
    }));

  it("while it cannot reach only the leader, and loses it when it crashes", () =>
    runScenario({ seed: 1 }, async (world) => {
      const client = world.getAgent(3);
      await createSession(client);
      using _cut = world.partition([client], [world.leader() ?? assert.fail()]);
      await world.scheduler.sleep(60_000);
      assert.equal(countSessions(world, client), 1);
      client.crash(true);
      await expectWithin(world, 12_000, () => countSessions(world, client) === 0);
    }));
});
