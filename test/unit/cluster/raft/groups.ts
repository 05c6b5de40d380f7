import { afterEach } from "node:test";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { FakeDisk } from "./fakes.ts";
import { voter, World } from "./world.ts";

export { voter };
export const hasErrorCode = (expected: string) => (error: unknown) =>
  error instanceof KvorumError && error.code === expected;
/** The simulated clusters that the current test has created. They are closed after each test. */
export const worlds: World[] = [];

/** Starts three voters and waits for a leader. */
export async function startThreeServers(): Promise<{
  readonly world: World;
  readonly leader: string;
  readonly others: readonly string[];
}> {
  const world = await World.of("a", "b", "c");
  worlds.push(world);
  const leader = await world.leader();
  return { world, leader, others: ["a", "b", "c"].filter((name) => name !== leader) };
}

/** Starts a single-server cluster. */
export async function startSingleServer(
  overrides: Parameters<World["start"]>[1] = {},
  disk?: FakeDisk,
): Promise<World> {
  const world = new World();
  worlds.push(world);
  if (disk !== undefined) world.setDisk("a", disk);
  const node = await world.start("a", overrides);
  if (node.status().lastLogIndex === 0 && node.status().snapshotIndex === 0)
    await world.finish(node.bootstrap([voter("a")]));
  await world.clock.settle();
  return world;
}

afterEach(async () => {
  for (const world of worlds.splice(0)) await world.close();
});
