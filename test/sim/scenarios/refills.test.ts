import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const SWARM = { seed: 1, featureNames: ["workloads", "swarm"] };

/** Restarts the first server with zeros in all of its Raft files. */
async function damageFirstServer(world: AgentWorld) {
  const agent = world.getAgent(0);
  const { disk } = agent;
  const hasSavedMembers = () => {
    const { content } = disk.tree.getFile(`${disk.dataDir}/serf/local.snapshot`);
    return world.agents.every(({ name }) => Buffer.from(content).includes(`alive: ${name} `));
  };
  await expectWithin(world, 5_000, hasSavedMembers);
  agent.crash(false);
  for (const path of disk.listFiles(`${disk.dataDir}/raft`))
    disk.tree.getFile(path).content.fill(0);
  disk.isDamaged = true;
  agent.start();
  return agent;
}

describe("a swarm's first server whose damaged files name no other server [slow]", () => {
  it("is refilled by the other servers", () =>
    runScenario({ ...SWARM, clients: 0 }, async (world, api) => {
      await api.put("kv/key");
      const agent = await damageFirstServer(world);
      await expectWithin(world, 60_000, () => agent.server?.state.tables.kv.rows.size === 1);
      assert.notDeepEqual(agent.disk.listFiles(`${agent.disk.dataDir}/raft/damaged`), []);
    }));

  it("starts no empty cluster if the other members are clients", () =>
    runScenario({ ...SWARM, servers: 1, clients: 1 }, async (world) => {
      const agent = await damageFirstServer(world);
      assert.equal(await world.until(() => world.leader() !== undefined, 120_000), false);
      assert.equal(agent.server?.raft.fault?.kind, "damaged");
      assert.equal((await agent.http("GET", "/v1/kv/key?stale")).status, 500);
    }));
});
