// Incidents in which an operator runs `kvorum recover`, while the clients keep working.

import assert from "node:assert/strict";
import { WALL_START } from "../../engine/process.ts";
import type { SimRandom } from "../../engine/random.ts";
import { defineCases } from "../cases.ts";
import type { Feature, World, WorldAgent } from "../interfaces.ts";
import { MARK_KEY, readMark, writeMark } from "./marks.ts";
import { IncidentOperator } from "./operator.ts";
import { createBackupHooks, writeMarkToBackup } from "./shared-backup.ts";

/** The most time whose writes an incident loses or undoes, unless it returns to the setup. */
const MAX_LOST_MS = 5_000;
/** The most time that the operator takes to react. */
const MAX_REACTION_MS = 5_000;

type Incident = (operator: IncidentOperator, world: World, random: SimRandom) => Promise<void>;

/** A time to which the operator can return, and the mark that the store had then. */
interface Moment {
  readonly mark: string;
  readonly atMs: number;
}

const recoveriesFeature: Feature = {
  name: "recoveries",
  share: 0,
  // The initial servers must stay the voters, and the operator has no keys for their files.
  excludes: ["membership-changes", "workloads", "encryption", "bit-flips"],
  create(world, random) {
    // Without a backup, only a long log lets a rewind go far back.
    const keepsLog = !world.has("small-logs") && random.chance(0.6);
    return {
      settings: () => (keepsLog ? { raft_snapshot_threshold: 16_384 } : {}),
      setUp: async () => void (await writeMark(world)),
    };
  },
};

function defineIncident(
  choice: Pick<Feature, "name" | "requires" | "minServers">,
  incident: Incident,
): Feature {
  return {
    ...choice,
    share: 0,
    requires: ["recoveries", ...(choice.requires ?? [])],
    create: (world, random) => ({
      async causeIncident() {
        const operator = new IncidentOperator(world);
        await operator.prepare();
        await incident(operator, world, random);
      },
    }),
  };
}

/** Forces a recovery on a healthy cluster, which must lose nothing. */
const forceRecovery: Incident = async (operator, world, random) => {
  const via = random.pick(operator.site.servers);
  const mark = await writeMark(world);
  const result = await operator.recover(via, { isForced: true });
  await operator.expectMark(via, result, mark);
  assert.ok(world.recoveries.at(-1)?.isLossless, result.output);
  await operator.rejoin(via);
};

/** Recovers on a server that had fallen behind. The others return, with or without their disks. */
const loseQuorum: Incident = async (operator, world, random) => {
  const { site } = operator;
  const survivor = random.pick(site.servers);
  const lost = site.servers.filter((agent) => agent !== survivor);
  const mark = await writeMarkOn(operator, world, survivor);
  {
    using _cut = world.partition([survivor], lost);
    await world.scheduler.sleep(random.between(0, MAX_LOST_MS));
    for (const agent of lost) agent.crash(random.chance(0.5));
  }
  await site.until("the survivor has no leader", () => !survivor.server?.raft.status().leader);
  await world.scheduler.sleep(random.between(0, MAX_REACTION_MS));
  await operator.expectMark(survivor, await operator.recover(survivor), mark);
  for (const agent of lost) if (random.chance(0.3)) agent.wipe();
  await operator.rejoin(survivor);
};

/** Replaces all servers with empty ones, and recovers from the backup. */
const loseDisks: Incident = async (operator, world, random) => {
  const { site } = operator;
  const mark = await writeMarkToBackup(world);
  for (const agent of site.servers) agent.wipe();
  await world.scheduler.sleep(random.between(0, MAX_REACTION_MS));
  for (const agent of site.servers) agent.start();
  await site.untilAllConnected();
  const via = random.pick(site.servers);
  await operator.expectMark(via, await operator.recover(via), mark);
  await operator.rejoin(via);
};

/** Runs the command on a server that is only cut off, which must not replace the majority. */
const isolateOperator: Incident = async (operator, world, random) => {
  const via = random.pick(operator.site.servers);
  using _cut = world.partition([via], world.agents);
  await operator.site.until("the server has no leader", () => !via.server?.raft.status().leader);
  if (!world.has("shared-backup")) {
    // The command cannot tell this from a lost majority, so it can only warn.
    const { output } = await operator.run(via, {});
    assert.match(output, /network/, `the plan does not say to check the network:\n${output}`);
    return;
  }
  await writeMarkToBackup(world);
  let hasEnded = false;
  const keepWriting = async (): Promise<void> => {
    for (; !hasEnded; await world.scheduler.sleep(1_000)) await writeMark(world);
  };
  const writing = keepWriting();
  const { outcome, output } = await operator.run(via, { isConfirmed: true });
  hasEnded = true;
  assert.ok(outcome === "refused", `the recovery is ${outcome} while the backup grows:\n${output}`);
  await writing;
};

/**
 * Restores the backup on another machine with the same `backup` settings, and writes there. No later
 * recovery of the cluster may return those writes.
 */
const runDrill: Incident = async (operator, world, random) => {
  const hooks = createBackupHooks(world);
  const machine = world.addOutsider("drill", {
    ...hooks,
    settings: (agent) => ({ ...hooks.settings?.(agent), server: true, bootstrap_expect: 1 }),
  });
  const mark = await writeMarkToBackup(world);
  machine.start();
  await operator.site.until("the drill's server runs", () => machine.server !== undefined);
  await operator.expectMark(machine, await operator.insist(machine), mark);
  await writeMark(world, machine);
  await world.scheduler.sleep(random.between(2_000, 8_000));
  machine.crash(false);
  assert.equal(await readMark(world, random.pick(world.agents)), mark);
  if (random.chance(0.5)) await loseDisks(operator, world, random);
};

/** Defines a recovery with `-at`, which returns to the setup or undoes the last seconds. */
function defineRewind(name: string, { stopsServers }: { readonly stopsServers: boolean }): Feature {
  const countRewind = defineCases(name, [name]);
  const rewind = async (
    operator: IncidentOperator,
    world: World,
    random: SimRandom,
    { mark, atMs }: Moment,
  ): Promise<void> => {
    const { site } = operator;
    const via = random.pick(site.servers);
    await world.scheduler.sleep(random.between(0, MAX_LOST_MS));
    await writeMarkOn(operator, world, via);
    if (stopsServers) {
      for (const agent of site.servers) agent.stop(false);
      await site.until("the servers stop", () => site.servers.every(({ run }) => !run));
    }
    // Stamps have whole milliseconds.
    const result = await operator.recover(via, { atMs: WALL_START + atMs }, atMs + 1);
    if (result.outcome === "failed" && result.output.includes("no intact snapshot is old enough")) {
      for (const agent of site.servers) agent.start();
      return;
    }
    via.start();
    await operator.expectMark(via, result, mark);
    countRewind();
    await operator.rejoin(via);
  };
  return {
    name,
    share: 0,
    requires: ["recoveries"],
    // After a jump, a time no longer identifies one state.
    excludes: ["clock-jumps"],
    create(world, random) {
      let early: Moment | undefined;
      return {
        async setUp() {
          if (random.chance(0.5)) early = await noteMoment(world);
        },
        async causeIncident() {
          const operator = new IncidentOperator(world);
          await operator.prepare();
          await rewind(operator, world, random, early ?? (await noteMoment(world)));
        },
      };
    },
  };
}

async function noteMoment(world: World): Promise<Moment> {
  const moment = { mark: await writeMark(world), atMs: Math.ceil(world.scheduler.now) };
  await world.scheduler.sleep(2);
  return moment;
}

/** Writes a mark, and returns it once a server has applied it. */
async function writeMarkOn(
  { site }: IncidentOperator,
  world: World,
  agent: WorldAgent,
): Promise<string> {
  const mark = await writeMark(world);
  await site.until(
    `${agent.name} has the mark`,
    () => agent.server?.state.tables.kv.rows.get(MARK_KEY)?.value === mark,
  );
  return mark;
}

export const RECOVERY_FEATURES: readonly Feature[] = [
  recoveriesFeature,
  defineIncident({ name: "forced-recovery" }, forceRecovery),
  defineRewind("rewind", { stopsServers: false }),
  defineRewind("offline-rewind", { stopsServers: true }),
  defineIncident({ name: "lost-quorum", minServers: 2 }, loseQuorum),
  defineIncident({ name: "isolated-operator", minServers: 3 }, isolateOperator),
  defineIncident({ name: "drill", requires: ["shared-backup"] }, runDrill),
  defineIncident({ name: "lost-disks", requires: ["shared-backup"] }, loseDisks),
];
