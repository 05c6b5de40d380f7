import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getRaftTiming, getTickMs } from "../../../../src/cluster/raft/timing.ts";
import { voter, worlds } from "./groups.ts";
import { World } from "./world.ts";

const NAMES = ["a", "b", "c"];

interface IdleGroup {
  readonly world: World;
  readonly leader: string;
  readonly follower: string;
}

/** Starts three voters with the default multiplier, and runs until the leader is idle. */
async function startIdleGroup(): Promise<IdleGroup> {
  const world = new World();
  worlds.push(world);
  for (const name of NAMES) await world.start(name, { raftMultiplier: 5 });
  for (const name of NAMES)
    await Promise.all([world.node(name).bootstrap(NAMES.map(voter)), world.clock.settle()]);
  const leader = await world.leader();
  await world.until(() => world.node(leader).status().heartbeatPostponedMs > 0);
  return { world, leader, follower: leader === "a" ? "b" : "a" };
}

/** Counts the heartbeats that the follower is sent during `run`. */
async function countHeartbeats(group: IdleGroup, run: () => Promise<void>): Promise<number> {
  group.world.sent.length = 0;
  await run();
  return group.world.sent.filter(
    ({ to, message }) =>
      to === group.follower && (message as { kind: string }).kind === "heartbeat",
  ).length;
}

describe("an idle leader", () => {
  it("sends a heartbeat every 400 ms and never loses its lease", async () => {
    const group = await startIdleGroup();
    const count = await countHeartbeats(group, async () => {
      for (let ms = 0; ms < 4_000; ms += 50) {
        await group.world.clock.run(50);
        assert.ok(group.world.node(group.leader).holdsLease());
      }
    });
    assert.equal(count, 10);
  });

  it("does not report its own silence as lost contact", async () => {
    const { world, leader } = await startIdleGroup();
    await world.clock.run(2_000);
    const longestMs = world.at(leader).metrics.maxima.get("raft.leader.lastContact") ?? Infinity;
    assert.ok(longestMs <= 110, `${longestMs} ms`);
  });

  it("returns to 100 ms while a follower is down, and replicates to it afterward", async () => {
    const group = await startIdleGroup();
    const { world, leader, follower } = group;
    world.kill(follower);
    await world.clock.run(900);
    assert.equal(await countHeartbeats(group, () => world.clock.run(1_000)), 10);
    await world.finish(world.propose(leader, "missed"));
    await world.start(follower, { raftMultiplier: 5 });
    await world.until(() => world.at(follower).machine.list.includes("missed"), 500);
  });

  it("replicates a write without waiting for a heartbeat", async () => {
    const { world, leader, follower } = await startIdleGroup();
    await world.finish(world.propose(leader, "x"), 20);
    await world.until(() => world.at(follower).machine.list.includes("x"), 20);
  });

  it("keeps a follower with the shortest election timeout from campaigning", async () => {
    const { world, leader, follower } = await startIdleGroup();
    world.kill(follower);
    const node = await world.start(follower, { raftMultiplier: 1 });
    await world.until(() => node.status().leader?.id === leader);
    const roles: string[] = [];
    using _listening = node.onLeadership(({ role }) => void roles.push(role));
    await world.clock.run(10_000);
    assert.deepEqual(roles, []);
  });

  it("fits two heartbeats within the lease at every multiplier", () => {
    for (let raftMultiplier = 1; raftMultiplier <= 10; raftMultiplier++) {
      const timing = getRaftTiming(getTickMs({ raftMultiplier }));
      assert.ok(timing.idleHeartbeatTicks >= timing.heartbeatTicks);
      assert.ok(2 * timing.idleHeartbeatTicks <= timing.leaseTicks);
    }
  });
});
