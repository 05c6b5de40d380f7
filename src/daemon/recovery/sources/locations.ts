import { type Clock, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import {
  getSystemErrorCode,
  ignoreNotFound,
  ignoreOperationalError,
  KvorumError,
} from "../../../lib/util/errors.ts";
import {
  type BackupObject,
  DIVERGED_PREFIX,
  listBackups,
  openDestination,
} from "../../backup/index.ts";
import { openSnapshotFile } from "./archive.ts";
import { examineBackups } from "./backup.ts";
import { examineDirectory, type FileAccess } from "./directory.ts";
import { describeUnseen, joinSurveys, type Source, type Survey } from "./source.ts";

/** A leader uploads its writes every second. */
const GROWTH_WAIT_MS = 3_000;

export interface LocationAccess extends FileAccess {
  readonly clock: Clock;
  /** The variables for S3. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The agent's `backup.directory`, which may be empty, and its datacenter. */
  readonly backup?: { readonly location: string; readonly datacenter: string } | undefined;
}

/**
 * Examines the configured backup, and the given data directories, backups and snapshot files.
 * `peerBackups` has the objects in the backup directory of each other server.
 * Rejects if one of the given locations cannot be read, or holds no data.
 */
export async function examineLocations(
  access: LocationAccess,
  given: readonly string[],
  peerBackups: readonly (readonly BackupObject[])[] = [],
): Promise<Survey> {
  const surveys: Survey[] = [];
  let objects: BackupObject[] = [];
  for (const location of new Set(given)) {
    const kind = await classify(access, location);
    switch (kind) {
      case "snapshot":
        surveys.push({ sources: [await openSnapshotFile(access, location)], unseen: [] });
        break;
      case "directory":
        surveys.push(await examineDirectory(access, location, { name: location, kind }));
        break;
      case "backup": {
        const found = await listWithDiverged(access, location);
        if (found.every(({ epoch }) => epoch === ""))
          throw new KvorumError(
            "not-found",
            `"${location}" is neither a server's data directory nor a backup with epochs`,
          );
        objects = objects.concat(found);
      }
    }
  }
  const { location = "", datacenter } = access.backup ?? {};
  const addOnce = (listed: readonly BackupObject[]): void => {
    const known = new Set(objects.map(({ name }) => name));
    objects = objects.concat(
      listed.filter((each) => each.datacenter === datacenter && !known.has(each.name)),
    );
  };
  let failure: unknown;
  try {
    if (location !== "")
      addOnce((await listWithDiverged(access, location).catch(ignoreNotFound)) ?? []);
  } catch (error) {
    failure = error;
  }
  for (const listed of peerBackups) {
    const names = new Set(listed.map(({ name }) => name));
    const isShared = objects.some(({ name }) => names.has(name));
    if (!isShared) addOnce(listed);
  }
  if (location !== "" && objects.length === 0)
    failure ??= new KvorumError("not-found", "it has no backups. If it is a share, mount it");
  if (failure !== undefined) surveys.push(describeUnseen(location, failure, true));
  return joinSurveys([...surveys, await examineBackups(objects, access.masters)]);
}

/** Watches the backups among `sources` for a moment, and reports whether one gets a new object. */
export async function isBackupGrowing(
  access: LocationAccess,
  given: readonly string[],
  sources: readonly Source[],
): Promise<boolean> {
  const epochs = new Set(sources.flatMap((source) => source.stateEpoch ?? []));
  if (epochs.size === 0) return false;
  const listAll = async (): Promise<BackupObject[]> => {
    const lists: BackupObject[][] = [];
    for (const location of [access.backup?.location ?? "", ...given].filter(Boolean))
      lists.push((await listWithDiverged(access, location).catch(ignoreOperationalError)) ?? []);
    return lists.flat().filter(({ epoch }) => epochs.has(epoch));
  };
  const before = await listAll();
  if (before.length === 0) return false;
  await sleepUnlessAborted(access.clock, GROWTH_WAIT_MS);
  const known = new Set(before.map(({ name }) => name));
  return (await listAll()).some(({ name }) => !known.has(name));
}

/** Lists the backups of a destination, and those that a leader has moved to a subdirectory. */
async function listWithDiverged(access: LocationAccess, location: string): Promise<BackupObject[]> {
  const destination = await openDestination(location, { platform: access, env: access.env });
  const lists = [await listBackups(destination)];
  for (const name of await destination.list())
    if (name.startsWith(DIVERGED_PREFIX))
      lists.push(await listWithDiverged(access, `${location.replace(/\/+$/, "")}/${name}`));
  return lists.flat();
}

async function classify(
  { files }: FileAccess,
  location: string,
): Promise<"snapshot" | "directory" | "backup"> {
  if (location.includes("://")) return "backup";
  if ((await files.size(location)) === undefined)
    throw new KvorumError("not-found", `"${location}" does not exist`);
  try {
    return (await files.list(location)).includes("raft") ? "directory" : "backup";
  } catch (error) {
    if (error instanceof KvorumError && getSystemErrorCode(error.cause) === "ENOTDIR")
      return "snapshot";
    throw error;
  }
}
