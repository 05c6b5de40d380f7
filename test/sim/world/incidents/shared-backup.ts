// A continuous backup on a share that all servers mount, and that no fault of a machine affects.

import { openDestination } from "../../../../src/daemon/backup/index.ts";
import { buildFromBackups } from "../../../../src/daemon/recovery/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { SimDisk } from "../../disk/disk.ts";
import { SimProcess } from "../../engine/process.ts";
import { NO_FAULTS } from "../../fault-profile.ts";
import { defineCases } from "../cases.ts";
import type { Feature, FeatureRun, World } from "../interfaces.ts";
import { markBackupDirectory } from "../storage/backup-marker.ts";
import { MARK_KEY, writeMark } from "./marks.ts";

const RULE = "the backup continues";
const countCurrent = defineCases(RULE, ["shared-backup"]);

const OPERATOR_MOUNT = "/share";
/** The backup, as the operator's commands see it. */
export const BACKUP_DIRECTORY = `${OPERATOR_MOUNT}/backups`;
const EXPIRE_EVERY_MS = 15_000;
/** Covers the retry of a failed snapshot, which takes up to a minute. */
const CURRENT_WITHIN_MS = 90_000;

export const sharedBackupFeature: Feature = {
  name: "shared-backup",
  share: 0,
  excludes: ["encryption", "workloads", "continuous-backup"],
  create(world, random) {
    const disk = new SimDisk(0, random, NO_FAULTS);
    const process = new SimProcess(world.scheduler, "operator", 0);
    world.mounts.attach({ disk, process }, OPERATOR_MOUNT);
    return {
      ...createBackupHooks(world),
      prepare: () => markBackupDirectory(world, BACKUP_DIRECTORY),
      setUp: async () => void (await writeMark(world)),
      check: async () => void (await writeMarkToBackup(world)),
    };
  },
};

/** Deletes a random share of the oldest files, as a bucket's expiry rule does. The newest stays. */
export const expiringBackupsFeature: Feature = {
  name: "expiring-backups",
  share: 0,
  requires: ["shared-backup"],
  create: (world, random) => ({
    run: async () =>
      world.repeatFault("expiring-backups", EXPIRE_EVERY_MS, () => {
        const { tree } = world.mounts.resolve(BACKUP_DIRECTORY).disk;
        if (tree.find(BACKUP_DIRECTORY) === undefined) return false;
        // A simulated directory lists its files in the order of their creation.
        const names = [...tree.getDirectory(BACKUP_DIRECTORY).entries.keys()];
        const complete = names.filter((name) => !name.endsWith(".partial"));
        const expired = complete.slice(0, Math.floor(random.float() * complete.length));
        world.scheduler.trace(`backups expire: ${expired.join(" ")}`);
        for (const name of expired) tree.remove(`${BACKUP_DIRECTORY}/${name}`);
        return expired.length > 0;
      }),
  }),
};

/** Returns the hooks that mount the share on a machine, and configure the backup. */
export function createBackupHooks({ mounts }: World): FeatureRun {
  return {
    settings: ({ name }) => ({
      backup: { directory: `/share-${name}/backups`, interval: "30s" },
    }),
    extendPlatform({ agent, process }) {
      const { disk } = mounts.resolve(OPERATOR_MOUNT);
      mounts.attach({ disk, process }, `/share-${agent.name}`);
      return {};
    },
  };
}

/** Writes a mark, and returns it once the backup would restore it. Fails the seed otherwise. */
export async function writeMarkToBackup(world: World): Promise<string> {
  const { scheduler } = world;
  const mark = await writeMark(world);
  const deadlineMs = scheduler.now + CURRENT_WITHIN_MS;
  for (let delayMs = 2_000; ; delayMs *= 1.5) {
    await scheduler.sleep(delayMs);
    const found = await readMarkFromBackup(world);
    if (found === mark) break;
    if (scheduler.now > deadlineMs) scheduler.fail(RULE, `it lacks "${mark}", and gives: ${found}`);
  }
  countCurrent();
  return mark;
}

/** Builds the current epoch from the backup. Returns its mark, or why the build has failed. */
async function readMarkFromBackup(world: World): Promise<string | undefined> {
  const epoch = world.leader()?.server?.state.epoch ?? "";
  const platform = world.createOperatorPlatform([]);
  try {
    const destinations = [await openDestination(BACKUP_DIRECTORY, { platform })];
    const { state } = await buildFromBackups({ destinations, masters: [], epoch, at: {} });
    return state.tables.kv.rows.get(MARK_KEY)?.value;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return error.message;
  }
}
