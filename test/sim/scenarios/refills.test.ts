import assert from "node:assert/strict";
import { it } from "node:test";
import { expectWithin, runScenario } from "./scenario.ts";

const SWARM = { seed: 1, clients: 0, featureNames: ["workloads", "swarm"] };

it("refills a swarm's first server if its damaged files name no other server [slow]", () =>
  runScenario(SWARM, async (world, api) => {
    const agent = world.getAgent(0);
    await api.put("kv/key");
    await world.scheduler.sleep(5_000);
    agent.crash(false);
    const { disk } = agent;
    for (const path of disk.listFiles(`${disk.dataDir}/raft`))
      disk.tree.getFile(path).content.fill(0);
    disk.isDamaged = true;
    agent.start();
    await expectWithin(world, 60_000, () => agent.server?.state.tables.kv.rows.size === 1);
    assert.notDeepEqual(disk.listFiles(`${disk.dataDir}/raft/damaged`), []);
  }));
