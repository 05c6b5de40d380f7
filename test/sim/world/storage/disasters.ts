// Disasters that strike after a seed's faults and checks, each with the operator's recovery.
import assert from "node:assert/strict";
import { DataEncryption } from "../../../../src/cluster/storage/index.ts";
import {
  buildFromBackups,
  openDestination,
  salvage,
  saveStateFile,
} from "../../../../src/daemon/backup/index.ts";
import { recoverCluster, recoverFromSnapshot } from "../../../../src/daemon/roles/index.ts";
import type { SimRandom } from "../../engine/random.ts";
import type { Feature, FeatureRun, OperatorPlatform, World, WorldAgent } from "../interfaces.ts";
import { requestVerification } from "../replicas.ts";
import {
  backupRetentionFeature,
  checkRetainedStates,
  getBackupDirectory,
  writeUntilExpiry,
} from "./backup-retention.ts";
import { DisasterSite } from "./disaster-site.ts";

type Strike = (site: DisasterSite, world: World, random: SimRandom) => Promise<void>;

/** The offline commands here get no keys. The guide's test recovers real encrypted servers. */
const OFFLINE = ["encryption"];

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

/** Opens a directory as its agent does, because the simulated files have no owner to switch to. */
async function openForRecovery(platform: OperatorPlatform, directory: string) {
  const encryption = await DataEncryption.open({ platform, directory, keyFile: "" });
  return { platform, directory, encryption, address: "" };
}

/** One replica gains a row. It stays without a majority, and is replaced with one. */
const divergence = defineDisaster("divergence", [], async (site, world, random) => {
  const alter = (agent: WorldAgent) =>
    agent.server?.state.tables.prefixIndexes.rows.set(agent.name, 1);
  const victim = random.pick(site.servers);
  const others = site.servers.filter((server) => server !== victim);
  const runs = site.servers.map(({ server }) => server);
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
const lostMajority = defineDisaster("lost-majority", OFFLINE, async (site, world, random) => {
  const survivor = random.pick(site.servers);
  const lost = site.servers.filter((server) => server !== survivor);
  await world.scheduler.sleep(1_000);
  survivor.crash(true);
  await site.write(5, { isDoomed: true });
  const partition = world.partition(lost, world.agents);
  const platform = world.createOperatorPlatform([survivor]);
  await recoverCluster(await openForRecovery(platform, survivor.disk.dataDir));
  world.beginHistory();
  survivor.start();
  await world.scheduler.sleep(random.between(1_000, 40_000));
  partition[Symbol.dispose]();
  for (const agent of lost) {
    await site.until(
      `${agent.name} is refused`,
      () => agent.server?.raft.fault?.kind === "replaced",
    );
    assert.equal((await agent.http("GET", "/v1/kv/?keys&stale")).status, 500);
    await site.untilReported(survivor, "data-replaced", agent);
  }
  for (const agent of lost) {
    agent.crash(false);
    await world.createOperatorPlatform([agent]).files.remove(`${agent.disk.dataDir}/raft`);
    agent.start();
  }
});

/** Every server loses a bit of its log, and the operator combines them. */
const allDamaged = defineDisaster("salvage", OFFLINE, async (site, world, random) => {
  const { servers } = site;
  for (const [at, agent] of servers.entries()) {
    agent.crash(false);
    const { disk } = agent;
    const files = disk
      .listFiles(`${disk.dataDir}/raft/log`)
      .filter((path) => /\.(log|ldb)$/.test(path));
    const getSize = (path: string): number => disk.tree.getFile(path).size;
    const [largest = ""] = files.sort((a, b) => getSize(b) - getSize(a));
    disk.flipBit(largest, Math.floor((getSize(largest) * at) / servers.length));
    agent.start();
  }
  await world.scheduler.sleep(10_000);
  assert.ok(
    servers.every(({ server }) => server?.raft.fault?.kind === "damaged"),
    "all wait",
  );
  for (const agent of servers) agent.crash(false);
  const platform = world.createOperatorPlatform(servers);
  const directories = servers.map(({ disk }) => disk.dataDir);
  const report = await salvage({ platform, directories, keyFile: "", skipsGaps: false });
  assert.deepEqual([...report.missing, ...report.uncertain], []);
  const { mountPoint, dataDir: directory } = random.pick(servers).disk;
  await saveStateFile(platform, `${mountPoint}/salvaged.snap`, report);
  await recoverFromSnapshot(
    await openForRecovery(platform, directory),
    `${mountPoint}/salvaged.snap`,
    () => true,
  );
  world.beginHistory();
  for (const agent of servers) agent.start();
});

const getRestorePath = ({ disk }: WorldAgent): string => `${disk.mountPoint}/restore.snap`;

/** The servers keep only their continuous backups, which ran through all of the seed's faults. */
const lostDisks = defineDisaster(
  "continuous-backup",
  [...OFFLINE, "workloads"],
  async (site, world, random) => {
    const { servers } = site;
    const states = world.has("backup-retention") ? await writeUntilExpiry(site, world) : undefined;
    const leader = world.leader();
    assert.ok(leader?.server !== undefined);
    const expected = leader.server.state.freeze();
    // The state may end with network coordinates, which are saved only with the next write.
    await site.write(1, { isDoomed: true });
    await world.scheduler.sleep(5_000);
    for (const agent of servers) agent.crash(true);
    if (states !== undefined) await checkRetainedStates(world, leader, states, random);
    const { files } = world.createOperatorPlatform(servers);
    for (const { disk } of servers) await files.remove(disk.dataDir);
    world.beginHistory();
    for (const agent of servers) agent.start();
    await world.scheduler.sleep(20_000);
    assert.equal(world.leader(), undefined, "the empty servers form no cluster");
    for (const agent of servers) agent.crash(false);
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
    assert.equal(built.state.freeze().stateHash(), expected.stateHash());
    for (const agent of servers) await saveStateFile(platform, getRestorePath(agent), built);
    for (const agent of servers) agent.start();
  },
  {
    settings: (agent) => {
      const hasSnapshot = agent.disk
        .listFiles(agent.disk.mountPoint)
        .includes(getRestorePath(agent));
      return {
        backup: { directory: getBackupDirectory(agent), continuous: true },
        ...(hasSnapshot && { migration: { snapshot: getRestorePath(agent) } }),
      };
    },
  },
);

/** The backup comes first, because the other disasters would end the epoch that it has followed. */
export const DISASTER_FEATURES: readonly Feature[] = [
  lostDisks,
  backupRetentionFeature,
  divergence,
  lostMajority,
  allDamaged,
];
