import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { SimRandom } from "../../engine/random.ts";
import type { Feature, World, WorldAgent } from "../interfaces.ts";

const DAMAGE_EVERY_MS = 8_000;
const MAX_UNNOTICED_MS = 5_000;
const RECOVERS_WITHIN_MS = 300_000;
const UNUSED_FILE = /\/raft\/(peers\.info|damaged\/)/;

/**
 * Damages the synced Raft files of one server at a time. `StorageLedger` and the comparison of the
 * replicas detect a server that uses the damaged bytes.
 */
export const bitFlipsFeature: Feature = {
  name: "bit-flips",
  share: 0.3,
  requires: ["faults"],
  // The damaged server must remain a minority.
  excludes: ["membership-changes"],
  minServers: 3,
  create(world, random) {
    const servers = world.agents.slice(0, world.plan.servers);
    let isRecovering = false;
    const attempt = async (): Promise<boolean> => {
      if (isRecovering || !servers.every((server) => isVoter(world, server))) return false;
      isRecovering = true;
      const agent = random.pick(servers);
      damageFile(world, agent, random);
      if (random.chance(0.5)) startScrub(world, agent);
      await world.scheduler.sleep(random.between(0, MAX_UNNOTICED_MS));
      await restartAndRecover(world, agent);
      isRecovering = false;
      return true;
    };
    return {
      settings: () => ({ autopilot: { cleanup_dead_servers: false } }),
      run: async () => world.repeatFault("bit-flips", DAMAGE_EVERY_MS, attempt),
    };
  },
};

function damageFile(world: World, { disk, name }: WorldAgent, random: SimRandom): void {
  const paths = disk.listFiles(`${disk.dataDir}/raft`);
  const path = random.pick(paths.filter((each) => !UNUSED_FILE.test(each)));
  const damage = random.chance(0.6) ? "flipBit" : random.pick(["zeroBlock", "breakBlock"] as const);
  world.scheduler.trace(`${name} disk is damaged: ${damage} ${path}`);
  disk[damage](path);
}

/** Lets a running server repair its files from memory, which other faults may interrupt. */
function startScrub({ scheduler }: World, agent: WorldAgent): void {
  agent.run?.process.soon(() =>
    agent.server?.raft.checkStorage().catch((error: unknown) => {
      if (!(error instanceof KvorumError)) scheduler.failWith("bit-flips", error);
    }),
  );
}

/** Makes a server read its files, and waits until it runs as a voter again. */
async function restartAndRecover(world: World, agent: WorldAgent): Promise<void> {
  agent.crash(false);
  agent.start();
  if (!(await world.until(() => isVoter(world, agent), RECOVERS_WITHIN_MS)))
    world.scheduler.fail("bit-flips", `${agent.name} has not recovered from a damaged file`);
  agent.disk.isDamaged = false;
}

/** Returns whether a server has all its data, and both it and the leader count it as a voter. */
function isVoter(world: World, agent: WorldAgent): boolean {
  if (agent.server?.raft.fault !== undefined) return false;
  return [world.leader(), agent].every((observer) => {
    const members = observer?.server?.raft.status().configuration.servers ?? [];
    return members.some(({ id, suffrage }) => id === agent.id && suffrage === "voter");
  });
}
