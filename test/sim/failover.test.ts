import assert from "node:assert/strict";
import { it } from "node:test";
import { NO_FAULTS } from "./fault-profile.ts";
import { ServerWorld } from "./server/server-world.ts";

/** Seeds for which the simulation enables the orchestrator. */
const SEEDS = [8, 12, 13];

for (const seed of SEEDS) {
  it(`services converge when a new leader briefly loses its only follower, seed ${seed}`, async () => {
    const world = new ServerWorld({ seed, servers: 3, weather: NO_FAULTS });
    const { scheduler, places } = world;
    const findLeader = () => places.find(({ raft }) => raft?.status().role === "leader");
    await world.run(500);
    const killed = findLeader();
    killed?.crash(false);
    await scheduler.run(10_000, () => findLeader() !== undefined);
    await scheduler.run(200);

    const leader = findLeader();
    assert.ok(leader?.raft !== undefined && leader !== killed);
    const { term } = leader.raft.status();
    for (const place of places) if (place !== leader) place.process?.stall(1_000);
    await scheduler.run(10_000, () => (findLeader()?.raft?.status().term ?? 0) > term);
    assert.ok(
      findLeader() === leader && leader.raft.status().term > term,
      "the leader is elected again",
    );

    await world.calm();
    await world.untilConverged(15_000);
  });
}
