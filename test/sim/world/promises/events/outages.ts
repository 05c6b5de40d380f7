import assert from "node:assert/strict";
import { IncidentOperator } from "../../incidents/operator.ts";
import type { WorldAgent } from "../../interfaces.ts";
import { STALE_READ_AGE } from "../decisions/keys.ts";
import type { OperatedCluster } from "../site/cluster.ts";
import type { Site } from "../site/site.ts";

const LOCK_REFUSAL_MS = 60_000;
const PARTITION_MS = [1_500, 4_000] as const;
const LONG_OUTAGE_MS = [20_000, 100_000] as const;
/** The longest time for which a server is polled closely after a partition. */
const CATCH_UP_MS = 300;

export async function waitForLeader(site: Site): Promise<WorldAgent> {
  const isElected = (): boolean =>
    site.runningServers.some(
      (agent) => agent === site.world.leader() && !site.isolated.includes(agent),
    );
  await site.waitFor("a leader is elected", isElected);
  return site.world.leader() ?? assert.fail("There is no leader");
}

/** Kills the agents of the leader and the clients. */
export async function crash({ site, ledger }: OperatedCluster): Promise<boolean> {
  const victims = [await waitForLeader(site), ...site.runningClients];
  for (const agent of victims) agent.crash(false);
  if (site.runningServers.length > 0) await ledger.revise(victims);
  await Promise.all(victims.map((agent) => site.start(agent)));
  return true;
}

/** Cuts the power of all machines, whose disks lose what they have not synced. */
export async function cutAllPower({ site }: OperatedCluster): Promise<boolean> {
  const { agents } = site.world;
  for (const agent of agents) agent.crash(true);
  await Promise.all(agents.map((agent) => site.start(agent)));
  return true;
}

export async function transferLeadership({ site, operator }: OperatedCluster): Promise<boolean> {
  const previous = await waitForLeader(site);
  const { id } = site.random.pick(site.runningServers.filter((agent) => agent !== previous));
  const http = ["POST", `operator/raft/transfer-leader?id=${id}`] as const;
  await operator.send({ cli: `operator raft transfer-leader -id=${id}`, http });
  await site.waitFor("another server leads", () => site.world.leader() !== previous);
  return true;
}

/** Cuts off a server and the last client, while the operator works with the majority. */
export async function partition({ site, ledger }: OperatedCluster): Promise<boolean> {
  const { world, random } = site;
  const { scheduler } = world;
  const server = random.chance(0.5) ? await waitForLeader(site) : site.pickServer();
  site.isolated = [server, ...site.runningClients.slice(-1)];
  {
    using _cut = world.partition(site.isolated, world.agents);
    await waitForLeader(site);
    await ledger.revise(site.isolated);
    await scheduler.sleep(random.between(...PARTITION_MS));
  }
  site.isolated = [];
  const getIndex = (agent?: WorldAgent): number => agent?.server?.raft.status().appliedIndex ?? 0;
  const [index, deadline] = [getIndex(world.leader()), scheduler.now + CATCH_UP_MS];
  const isDone = (): boolean => getIndex(server) >= index || scheduler.now > deadline;
  await ledger.pollClosely(STALE_READ_AGE, server, isDone);
  return true;
}

/** Cuts the leader's power for a long time, so that its connections end without a reset. */
export async function loseLeader({ site }: OperatedCluster): Promise<boolean> {
  const leader = await waitForLeader(site);
  leader.crash(true);
  await site.world.scheduler.sleep(site.random.between(...LONG_OUTAGE_MS));
  await site.start(leader);
  return true;
}

export async function freezeLeader({ site }: OperatedCluster): Promise<boolean> {
  const durationMs = site.random.between(...LONG_OUTAGE_MS);
  site.world.pause(await waitForLeader(site), durationMs);
  await site.world.scheduler.sleep(durationMs);
  return true;
}

/** Cuts off the leader and the last client for a long time. */
export async function isolateLeader({ site }: OperatedCluster): Promise<boolean> {
  const { world, random } = site;
  site.isolated = [await waitForLeader(site), ...site.runningClients.slice(-1)];
  using _cut = world.partition(site.isolated, world.agents);
  await world.scheduler.sleep(random.between(...LONG_OUTAGE_MS));
  site.isolated = [];
  return true;
}

/** Recovers the store on the leader, while the others run or have crashed. They then join it. */
export async function recover({ site }: OperatedCluster): Promise<boolean> {
  const operator = new IncidentOperator(site.world);
  await operator.prepare();
  const survivor = await waitForLeader(site);
  const others = site.runningServers.filter((agent) => agent !== survivor);
  if (site.random.chance(0.5)) for (const agent of others) agent.crash(false);
  const { outcome, output } = await operator.insist(survivor, { isForced: true });
  if (outcome !== "done") site.fail("routine command", `kvorum recover: ${output}`);
  await site.waitFor("the survivor leads", () => site.world.leader() === survivor);
  if (!output.includes("No acknowledged write is missing"))
    site.locksRefusedUntilMs = site.world.scheduler.now + LOCK_REFUSAL_MS;
  await operator.rejoin(survivor);
  return true;
}
