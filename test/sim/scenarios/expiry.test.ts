import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { World } from "../world/interfaces.ts";
import { runScenario } from "./scenario.ts";

/** Repeats a fault until the key `k` is gone, and returns how long that took. */
async function measureLifetime(world: World, intervalMs: number, fault: () => unknown) {
  const startedAt = world.scheduler.now;
  const isGone = async () => (await world.leader()?.http("GET", "/v1/kv/k"))?.status === 404;
  for (let round = 0; round < 20 && !(await world.until(isGone, intervalMs)); round++)
    await fault();
  return world.scheduler.now - startedAt;
}

describe("a key with a lifetime [slow]", () => {
  it("expires on time although the leader changes every two seconds", () =>
    runScenario({ seed: 1, clients: 1 }, async (world, api) => {
      await api.put("kv/k?expires-after=15s");
      const ms = await measureLifetime(world, 2_000, () =>
        api.expectStatus(200, "POST", "operator/raft/transfer-leader"),
      );
      assert.ok(ms >= 15_000 && ms < 16_000, `${ms} ms`);
    }));

  for (const seed of [1, 2, 3])
    it(`expires on time after the followers stalled with a reading in flight (seed ${seed})`, () =>
      runScenario({ seed, clients: 1 }, async (world, api) => {
        await api.put("kv/k?expires-after=40s");
        const startedAt = world.scheduler.now;
        await world.scheduler.sleep(4_000);
        await api.put("kv/other?expires-after=1h");
        const leader = world.leader();
        for (const server of world.servers) if (server !== leader) world.pause(server, 14_000);
        await measureLifetime(world, 5_000, () => undefined);
        const ms = world.scheduler.now - startedAt;
        assert.ok(ms >= 40_000 && ms < 41_000, `${ms} ms`);
      }));

  it("does not expire early when the previous leader's clock ran slow", () =>
    runScenario({ seed: 1, clients: 1 }, async (world, api) => {
      world.leader()?.run?.process.runClockAt(0.95);
      await api.put("kv/other?expires-after=1h");
      await world.scheduler.sleep(60_000);
      await api.put("kv/k?expires-after=10s");
      const ms = await measureLifetime(world, 2_000, () =>
        api.expectStatus(200, "POST", "operator/raft/transfer-leader"),
      );
      assert.ok(ms >= 10_000 && ms < 12_000, `${ms} ms`);
    }));

  it("expires although the only server restarts more often", () =>
    runScenario({ seed: 1, servers: 1, clients: 1 }, async (world, api) => {
      await api.put("kv/k?expires-after=30s");
      const ms = await measureLifetime(world, 13_000, () => world.getAgent(0).restart());
      assert.ok(ms >= 30_000 && ms < 60_000, `${ms} ms`);
    }));

  it("continues with its remaining time after a restore", () =>
    runScenario({ seed: 1, servers: 1, clients: 1 }, async (world, api) => {
      await api.put("kv/k?expires-after=20s");
      await world.scheduler.sleep(11_000);
      const { body } = await api.send("GET", "snapshot");
      await world.scheduler.sleep(30_000);
      await api.put("snapshot", body);
      const ms = await measureLifetime(world, 1_000, () => undefined);
      assert.ok(ms >= 9_000 && ms < 15_000, `${ms} ms`);
    }));
});
