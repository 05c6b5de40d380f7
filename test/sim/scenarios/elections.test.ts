import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runScenario } from "./scenario.ts";

/** The time that the servers may need to elect their own leader. */
const RAFT_ELECTION_MS = 10_000;

describe("an elected leader whose host crashes", () => {
  for (const [host, ttlMs] of [
    ["client", undefined],
    ["client", 3_000],
    ["follower", 15_000],
    ["leader", 15_000],
  ] as const)
    it(`is replaced in time, but not before it stops (${host}, TTL ${ttlMs}) [slow]`, () =>
      runScenario({ seed: 1 }, async (world, _api, { Client }) => {
        const { scheduler } = world;
        const leader = world.leader();
        const follower = world.servers.find((server) => server !== leader);
        const agent = { client: world.getAgent(3), follower, leader }[host] ?? assert.fail();
        using first = new Client({ address: agent.httpAddress });
        using second = new Client({ address: world.getAgent(4).httpAddress });
        const leadership = await first.elect("leader", { ttlMs });
        const waiting = second.elect("leader", { ttlMs });
        await scheduler.sleep(16_000);
        assert.equal(leadership.lost.aborted, false);

        agent.crash(false);
        const crashedMs = scheduler.now;
        await using _successor = await waiting;
        assert.equal(leadership.lost.aborted, true);
        const limitMs = (ttlMs ?? 15_000) + (host === "leader" ? RAFT_ELECTION_MS : 0);
        assert(scheduler.now - crashedMs <= limitMs, `took ${scheduler.now - crashedMs} ms`);
      }));

  it("keeps its lock delay if its session is destroyed [slow]", () =>
    runScenario({ seed: 1 }, async (world, _api, { Client }) => {
      using client = new Client({ address: world.getAgent(3).httpAddress });
      const { session } = await client.elect("leader");
      await client.sessions.destroy(session);
      const destroyedMs = world.scheduler.now;
      await using _successor = await client.elect("leader");
      assert(world.scheduler.now - destroyedMs > 14_000);
    }));
});
