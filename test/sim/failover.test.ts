import assert from "node:assert/strict";
import { it } from "node:test";
import { NO_FAULTS } from "./fault-profile.ts";
import { ServerWorld } from "./server/server-world.ts";

/** Seeds for which the simulation enables the orchestrator. */
const SEEDS = [8, 12, 13];
const MAX_ATTEMPTS = 10;

for (const seed of SEEDS) {
  it(`services converge when a new leader briefly loses its only follower, seed ${seed}`, async () => {
    const world = new ServerWorld({ seed, servers: 3, weather: NO_FAULTS });
    const { scheduler, places } = world;
    const findLeader = () => places.find(({ raft }) => raft?.status().role === "leader");
    await world.run(500);
    const killed = findLeader();
    killed?.crash(false);
    await scheduler.run(10_000, () => findLeader() !== undefined);

    // Either server can win the next election, so repeat until a leader succeeds itself.
    for (let attempt = 1, isReelected = false; !isReelected; attempt++) {
      assert.ok(attempt <= MAX_ATTEMPTS, "a leader is elected again");
      await scheduler.run(200);
      const leader = findLeader();
      assert.ok(leader?.raft !== undefined && leader !== killed);
      const { term } = leader.raft.status();
      const hasNewTerm = () => (findLeader()?.raft?.status().term ?? 0) > term;
      for (const place of places) if (place !== leader) place.process?.stall(1_000);
      await scheduler.run(10_000, hasNewTerm);
      assert.ok(hasNewTerm(), "the servers elect a leader");
      isReelected = findLeader() === leader;
    }

    await world.calm();
    await world.untilConverged(15_000);
  });
}
