import type { SimRandom } from "../../engine/random.ts";
import { findDisagreement } from "../agreement.ts";
import type { Feature, World, WorldAgent } from "../interfaces.ts";

/**
 * The time allowed for agreement. The slowest path is a failed leader: an election, gossip's
 * failure detection, and the grace period for members that a restarted server does not know.
 */
const AGREE_WITHIN_MS = 30_000;
/**
 * An agent that is killed before it has saved any live member, and whose join addresses are down,
 * is found only by the periodic push/pull of the others.
 */
const PUSH_PULL_WITHIN_MS = 150_000;
/** Agreement must last this long, because a write or a broadcast may still be in flight. */
const STABLE_MS = 3_000;
/** The time after which a cluster without a leader is assumed to lack a quorum. */
const ELECTION_MS = 20_000;
const ACTIONS = 10;

/**
 * Lets agents leave, crash, be forced to leave and restart on a healthy network. All views must then
 * agree promptly, also about the agents that stay down.
 */
export const departuresFeature: Feature = {
  name: "departures",
  share: 0.25,
  excludes: ["workloads", "quota"],
  create: (world, random) => ({
    async check() {
      for (let action = 0; action < ACTIONS; action++) {
        act(world, random);
        await world.scheduler.sleep(random.exponential(random.pick([100, 1_500, 6_000])));
      }
      if (!(await world.until(() => hasQuorum(world), ELECTION_MS)))
        for (const server of world.agents.slice(0, world.plan.servers)) server.start();
      await waitForAgreement(world);
      const removed = world.agents.filter(
        (agent) => agent.run === undefined && forceLeave(world, random, agent),
      );
      await waitForAgreement(world, new Set(removed.map(({ name }) => name)));
      for (const agent of world.agents) agent.start();
      await waitForAgreement(world);
    },
  }),
};

function act(world: World, random: SimRandom): void {
  const { agents } = world;
  const stopped = agents.filter(({ running }) => running === undefined);
  const leaders = agents.filter((agent) => agent === world.leader());
  const preferred = random.pick([stopped, stopped, leaders, agents, agents]);
  const agent = random.pick(preferred.length > 0 ? preferred : agents);
  if (random.chance(agent.run === undefined ? 0.4 : 0.2)) forceLeave(world, random, agent);
  else if (agent.run === undefined) agent.start();
  else if (random.chance(0.4)) agent.crash(random.chance(0.5));
  else agent.stop(random.chance(0.75));
  // A registration with an agent that is leaving must not bring its node back.
  const body = { Name: "late", Port: 1 + random.int(9_999) };
  world.scheduler.scheduleGlobal(
    random.exponential(1_000),
    () => void agent.http("PUT", "/v1/agent/service/register", { body }),
  );
}

/** Runs `force-leave` on a random agent that knows the target. Returns whether there was one. */
function forceLeave({ agents }: World, random: SimRandom, { name }: WorldAgent): boolean {
  const informed = agents.filter(({ running }) => running?.pools?.lan.member(name) !== undefined);
  if (informed.length === 0) return false;
  const query = random.chance(0.5) ? "?prune" : "";
  void random.pick(informed).http("PUT", `/v1/agent/force-leave/${name}${query}`);
  return true;
}

/** Returns whether a leader exists and a majority of its voters is running. */
function hasQuorum(world: World): boolean {
  const servers = world.leader()?.server?.raft.status().configuration.servers ?? [];
  const voters = servers.filter(({ suffrage }) => suffrage === "voter");
  const running = voters.filter(({ id }) => world.agents.some(({ server }) => server?.id === id));
  return running.length > voters.length / 2;
}

async function waitForAgreement(world: World, departed?: ReadonlySet<string>): Promise<void> {
  const { scheduler, agents } = world;
  const startedAt = scheduler.now;
  let deadline = startedAt + AGREE_WITHIN_MS;
  for (let since = scheduler.now; scheduler.now - since < STABLE_MS; ) {
    await scheduler.sleep(250);
    const disagreement = findDisagreement(world, departed);
    if (disagreement === undefined) continue;
    since = scheduler.now;
    const hasIsolatedAgent = agents.some(
      ({ running }) => running?.pools?.lan.members().length === 1,
    );
    if (since > deadline && hasIsolatedAgent) deadline = startedAt + PUSH_PULL_WITHIN_MS;
    if (since > deadline) scheduler.fail("membership", disagreement);
  }
}
