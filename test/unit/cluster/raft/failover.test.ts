import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { startThreeServers } from "./groups.ts";
import type { World } from "./world.ts";

const NAMES = ["a", "b", "c"];
const leads = (world: World, name: string) => world.node(name).status().role === "leader";

/** Returns servers whose leader, `a`, has the first multiplier and the others the second. */
async function startWithMultipliers(leader: number, followers: number): Promise<World> {
  const { world } = await startThreeServers();
  for (const name of NAMES) world.kill(name);
  await world.clock.run(10);
  for (const name of NAMES)
    await world.start(name, { raftMultiplier: name === "a" ? leader : followers });
  const first = await world.leader();
  await world.clock.run(500);
  await world.finish(world.node(first).transferLeadership("a" as never));
  await world.until(() => world.node("a").holdsLease());
  return world;
}

function grantsVote(world: World, name: string): boolean {
  const { term, lastLogIndex: lastIndex } = world.node(name).status();
  const request = { kind: "vote-request", pre: true, force: false, epoch: "" };
  world.inject(name, "x", { ...request, term: term + 1, lastTerm: term, lastIndex });
  return Reflect.get(world.sent.at(-1)?.message ?? {}, "granted");
}

function cutAllLinks(world: World): void {
  for (const from of NAMES) for (const to of NAMES) world.cut.add(`${from}>${to}`);
}

describe("the lease of servers with different timing", () => {
  for (const [leader, followers, restartsWith] of [
    [5, 1],
    [10, 2],
    [1, 10],
    [10, 10, 1],
  ] as const)
    it(`ends before a follower votes, with multipliers ${[leader, followers, restartsWith ?? followers]}`, async () => {
      const world = await startWithMultipliers(leader, followers);
      cutAllLinks(world);
      if (restartsWith !== undefined) {
        world.kill("b");
        await world.start("b", { raftMultiplier: restartsWith });
      }
      await world.until(() => grantsVote(world, "b"));
      assert.equal(world.node("a").holdsLease(), false);
    });

  it("is honored by a follower that reads a heartbeat before its overdue timer", async () => {
    for (let phaseMs = 0; phaseMs < 250; phaseMs += 50) {
      const world = await startWithMultipliers(1, 1);
      cutAllLinks(world);
      await world.clock.run(phaseMs);
      const { term } = world.node("a").status();
      world.clock.freeze(300);
      const heartbeat = {
        kind: "heartbeat",
        epoch: "",
        term,
        commit: 0,
        sent: 1,
        read: 0,
        silentMs: 0,
      };
      world.inject("b", "a", heartbeat);
      await world.clock.run(200);
      assert.equal(grantsVote(world, "b"), false, `phase ${phaseMs}`);
    }
  });
});

describe("the handover of a leader that serves badly", () => {
  it("follows if only the leader's links are slow", async () => {
    const world = await startWithMultipliers(2, 2);
    world.getExtraLatencyMs = (from, to) => (from === "a" || to === "a" ? 150 : 0);
    await world.until(() => leads(world, "b") || leads(world, "c"), 5_000);
  });

  const harmless: Record<string, (world: World) => unknown> = {
    "all links are equally slow": (world) => Object.assign(world, { latencyMs: 150 }),
    "a follower is slow": (world) => {
      world.getExtraLatencyMs = (from) => (from === "b" ? 400 : 0);
    },
    "all disks stall": (world) => {
      for (const name of NAMES) world.at(name).disk.hold();
      void Promise.allSettled([world.propose("a", "x")]);
    },
    "all servers pause once": (world) => world.clock.freeze(900),
  };
  for (const [fault, inject] of Object.entries(harmless))
    it(`does not happen if ${fault}`, async () => {
      const world = await startWithMultipliers(2, 2);
      const { term } = world.node("a").status();
      inject(world);
      await world.clock.run(8_000);
      assert.deepEqual([leads(world, "a"), world.node("a").status().term], [true, term]);
    });

  it("happens once if the slowness follows the leadership", async () => {
    const world = await startWithMultipliers(2, 2);
    const { term } = world.node("a").status();
    world.getExtraLatencyMs = (from) => (leads(world, from) ? 300 : 0);
    await world.clock.run(15_000);
    assert.equal(world.node("a").status().term, term + 1);
  });

  it("needs no probes in a healthy cluster", async () => {
    const world = await startWithMultipliers(2, 2);
    await world.clock.run(2_000);
    assert.equal(
      world.sent.some(({ message }) => Reflect.get(message ?? {}, "kind") === "probe"),
      false,
    );
  });
});

describe("contact with the leader", () => {
  for (const link of ["a>b", "b>a"])
    it(`ends before an election timeout if the link ${link} is cut`, async () => {
      const world = await startWithMultipliers(2, 2);
      world.cut.add(link);
      await world.clock.run(800);
      assert.deepEqual(
        NAMES.map((name) => world.node(name).isInContact()),
        [true, false, true],
      );
    });
});
