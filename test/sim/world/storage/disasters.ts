// Disasters that strike after a seed's faults and checks, each with the operator's recovery.

import assert from "node:assert/strict";
import { openDestination } from "../../../../src/daemon/backup/index.ts";
import { buildFromBackups } from "../../../../src/daemon/recovery/index.ts";
import { hashState } from "../../../support/state-hash.ts";
import type { SimRandom } from "../../engine/random.ts";
import type { Feature, FeatureRun, World, WorldAgent } from "../interfaces.ts";
import { checkVerification, requestVerification } from "../replicas.ts";
import { backUpToOwnDisk } from "./backup-marker.ts";
import {
  backupRetentionFeature,
  checkRetainedStates,
  getBackupDirectory,
  writeUntilExpiry,
} from "./backup-retention.ts";
import { DisasterSite } from "./disaster-site.ts";
import { damageLog, followAdvice } from "./recovery-operator.ts";

type Strike = (site: DisasterSite, world: World, random: SimRandom) => Promise<void>;

function defineDisaster(
  name: string,
  excludes: readonly string[],
  strike: Strike,
  hooks: FeatureRun = {},
): Feature {
  return {
    name,
    share: 0.4,
    // The initial servers must still be the voters, and have room for the writes.
    excludes: ["membership-changes", "departures", "quota", ...excludes],
    minServers: 3,
    create: (world, random) => ({
      ...hooks,
      async strike() {
        const site = new DisasterSite(world, name);
        await site.untilAllVote();
        await site.write(20);
        await strike(site, world, random);
        await site.checkRecovered();
      },
    }),
  };
}

/** One replica gains a row. It stays without a majority, and is replaced with one. */
const divergence = defineDisaster("divergence", [], async (site, world, random) => {
  const alter = (agent: WorldAgent) =>
    agent.server?.state.tables.prefixIndexes.rows.set(agent.name, 1);
  const victim = random.pick(site.servers);
  const others = site.servers.filter((server) => server !== victim);
  const runs = site.servers.map(({ server }) => server);
  // A replica that was copied since the last verification would not count as a witness.
  await checkVerification(world);
  // The rows are later removed only from memory, so no snapshot may become due meanwhile.
  // The first request may only wait for an older snapshot that is still being written.
  for (let round = 0; round < 2; round++)
    await Promise.allSettled(runs.map((server) => server?.raft.snapshotNow()));
  site.servers.forEach(alter);
  assert.equal((await requestVerification(world))?.HasMajority, false);
  await site.untilReported(random.pick(others), "data-mismatch", victim);
  assert.ok(
    site.servers.every(({ server }, at) => server === runs[at]),
    "no server restarts",
  );
  for (const { server, name } of others) server?.state.tables.prefixIndexes.rows.delete(name);
  victim.disk.isDamaged = true;
  const { Servers = [] } = (await requestVerification(world)) ?? {};
  const differing = Servers.flatMap(({ Name, Tables }) =>
    Tables.map((table) => `${Name} ${table}`),
  );
  assert.deepEqual(differing, [`${victim.name} prefixIndexes`]);
  await site.until("the server restarts", () => !runs.includes(victim.server));
});

/** One server is recovered alone, while the others continue behind a partition that then ends. */
const lostMajority = defineDisaster("lost-majority", [], async (site, world, random) => {
  const survivor = random.pick(site.servers);
  const lost = site.servers.filter((server) => server !== survivor);
  await world.scheduler.sleep(1_000);
  survivor.crash(true);
  await site.write(5, { isDoomed: true });
  const partition = world.partition(lost, world.agents);
  survivor.start();
  await site.until("the server runs", () => survivor.server !== undefined);
  assert.equal((await followAdvice(world, survivor)).outcome, "done");
  await world.scheduler.sleep(random.between(1_000, 40_000));
  partition[Symbol.dispose]();
  for (const agent of lost) {
    await site.until(
      `${agent.name} restarts without its files`,
      () => agent.server?.raft.fault?.kind === "replaced" && agent.server.raft.status().term === 0,
    );
    assert.equal((await agent.http("GET", "/v1/kv/?keys&stale")).status, 500);
    await site.untilReported(survivor, "data-replaced", agent);
  }
  const via = random.pick(site.servers);
  await site.untilAllConnected();
  assert.equal((await followAdvice(world, via)).outcome, "refused");
  assert.equal((await followAdvice(world, via, { keep: survivor.name })).outcome, "done");
});

/** Every server loses a bit of its log, and the operator combines them. */
const allDamaged = defineDisaster("salvage", [], async (site, world, random) => {
  const { servers } = site;
  for (const [at, agent] of servers.entries()) {
    agent.crash(false);
    damageLog(agent, at / servers.length);
    agent.start();
  }
  await world.scheduler.sleep(10_000);
  assert.ok(
    servers.every(({ server }) => server?.raft.fault?.kind === "damaged"),
    "all wait",
  );
  await site.untilAllConnected();
  const { output } = await followAdvice(world, random.pick(servers));
  assert.match(output, /No acknowledged write is missing.*Recovered/s);
});

/** The servers keep only their continuous backups, which ran through all of the seed's faults. */
const lostDisks = defineDisaster(
  "continuous-backup",
  ["encryption", "workloads"],
  async (site, world, random) => {
    const { servers } = site;
    const states = world.has("backup-retention") ? await writeUntilExpiry(site, world) : undefined;
    const leader = world.leader();
    assert.ok(leader?.server !== undefined);
    const expected = leader.server.state.freeze();
    // The state may end with network coordinates, which are saved only with the next write.
    await site.write(1);
    await world.scheduler.sleep(5_000);
    for (const agent of servers) agent.crash(true);
    if (states !== undefined) await checkRetainedStates(world, leader, states, random);
    const { files } = world.createOperatorPlatform(servers);
    for (const { disk } of servers) await files.remove(disk.dataDir);
    for (const agent of servers) agent.start();
    await world.scheduler.sleep(20_000);
    assert.equal(world.leader(), undefined, "the empty servers form no cluster");
    const platform = world.createOperatorPlatform(servers);
    for (const agent of servers) await platform.files.makeDirectory(getBackupDirectory(agent));
    const built = await buildFromBackups({
      destinations: await Promise.all(
        servers.map((agent) => openDestination(getBackupDirectory(agent), { platform })),
      ),
      masters: [],
      epoch: expected.epoch,
      at: { index: expected.lastIndex },
    });
    assert.equal(hashState(built.state.freeze()), hashState(expected));
    // Each server has a backup directory of its own, which the recovery must find.
    const { outcome, output } = await followAdvice(world, random.pick(servers));
    assert.equal(outcome, "done", output);
  },
  backUpToOwnDisk("backups"),
);

/** The backup comes first, because the other disasters would end the epoch that it has followed. */
export const DISASTER_FEATURES: readonly Feature[] = [
  lostDisks,
  backupRetentionFeature,
  divergence,
  lostMajority,
  allDamaged,
];
