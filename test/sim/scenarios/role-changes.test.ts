import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SimAgent } from "../world/agent.ts";
import { findDisagreement } from "../world/agreement.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const SWARM = { seed: 1, servers: 2, clients: 0, featureNames: ["workloads", "swarm", "acls"] };

async function demote(world: AgentWorld, { name }: SimAgent): Promise<void> {
  const leader = world.leader() ?? assert.fail("no leader");
  const node = await leader.http("GET", `/v1/engine/nodes/${name}`);
  const { ID, Version } = node.json<{ ID: string; Version: { Index: number } }>();
  const path = `/v1/engine/nodes/${ID}/update?version=${Version.Index}`;
  const body = { Role: "worker", Availability: "active" };
  assert.equal((await leader.http("POST", path, { body })).status, 200);
}

/** Waits until the agent is a healthy client, is out of Raft, and can register a service. */
async function expectClient(world: AgentWorld, agent: SimAgent): Promise<void> {
  await expectWithin(world, 60_000, () => agent.running !== undefined && !agent.server);
  const listPeers = () => world.leader()?.server?.raft.status().configuration.servers;
  await expectWithin(world, 30_000, () => listPeers()?.length === world.servers.length);
  await agent.http("PUT", "/v1/agent/service/register", { body: { Name: "web" } });
  await expectWithin(world, 30_000, () => findDisagreement(world) === undefined);
  const token = agent.running?.tokens.forAgent ?? "";
  assert.equal((await agent.http("GET", "/v1/catalog/nodes", { token })).status, 200);
}

describe("a server that becomes a client [slow]", () => {
  it("keeps its log until it is out of the Raft configuration", () =>
    runScenario(SWARM, async (world) => {
      const agent = world.getAgent(1);
      const lan = agent.running?.pools?.lan;
      await demote(world, agent);
      while (lan?.member(agent.name)?.status === "alive") await world.scheduler.sleep(0.1);
      const partition = world.partition([agent], world.agents);
      await world.scheduler.sleep(20_000);
      partition[Symbol.dispose]();
      await expectClient(world, agent);
    }));

  it("keeps stale reads monotonic when a failed demotion restarts it", () =>
    runScenario({ ...SWARM, featureNames: ["workloads", "swarm"] }, async (world) => {
      const agent = world.getAgent(1);
      const read = () => agent.http("GET", "/v1/kv/color?stale&raw");
      const replicate = async (body: string): Promise<void> => {
        await agent.http("PUT", "/v1/kv/color", { body });
        const index = world.leader()?.server?.state.lastIndex ?? assert.fail("no leader");
        await expectWithin(world, 5_000, () => (agent.server?.state.lastIndex ?? 0) >= index);
      };
      await replicate("1");
      await agent.server?.raft.snapshotNow();
      await replicate("2");
      assert.equal((await read()).json(), 2);
      const before = agent.running;
      await demote(world, agent);
      while (before?.pools?.lan.member(agent.name)?.status === "alive")
        await world.scheduler.sleep(0.1);
      const partition = world.partition([agent], world.agents);
      await expectWithin(world, 20_000, () => agent.running !== before);
      assert.equal((await read()).status, 500);
      partition[Symbol.dispose]();
      await expectClient(world, agent);
      assert.equal((await read()).json(), 2);
    }));

  it("keeps a token that it renews at the same time", () =>
    runScenario({ ...SWARM, servers: 3 }, async (world) => {
      const agent = world.getAgent(2);
      agent.crash(false);
      await demote(world, agent);
      agent.start();
      await expectClient(world, agent);
    }));

  for (const moment of ["before", "after"])
    it(`finds the cluster again if its disk fills ${moment} it has left`, () =>
      runScenario({ ...SWARM, servers: 3 }, async (world) => {
        // The founder has no join addresses.
        const agent = world.getAgent(0);
        const lan = agent.running?.pools?.lan;
        await demote(world, agent);
        while (moment === "after" && !lan?.stopped) await world.scheduler.sleep(0.1);
        agent.disk.full = true;
        await world.scheduler.sleep(3_000);
        agent.disk.full = false;
        await expectClient(world, agent);
      }));

  it("stops if a signal came before the demotion", () =>
    runScenario({ ...SWARM, servers: 3 }, async (world) => {
      const agent = world.getAgent(2);
      world.pause(agent, 200);
      agent.stop(false);
      await demote(world, agent);
      await expectWithin(world, 30_000, () => agent.run === undefined);
    }));

  it("is removed from Raft and from the consul service if it did not leave", () => {
    let role = {};
    const settings = () => ({ autopilot: { cleanup_dead_servers: false }, ...role });
    return runScenario({ seed: 1, clients: 0, settings }, async (world) => {
      const agent = world.getAgent(2);
      role = { server: false, bootstrap_expect: 0 };
      agent.restart();
      await expectClient(world, agent);
    });
  });
});
