import type { Clock } from "../../../lib/platform/index.ts";
import { getSystemErrorCode, KvorumError } from "../../../lib/util/errors.ts";
import { type BackupObject, listBackups, openDestination } from "../../backup/index.ts";
import { openSnapshotFile } from "./archive.ts";
import { examineBackups } from "./backup.ts";
import { examineDirectory, type FileAccess } from "./directory.ts";
import { describeUnseen, joinSurveys, type Survey } from "./source.ts";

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
  const list = async (location: string): Promise<BackupObject[]> =>
    listBackups(await openDestination(location, { platform: access, env: access.env }));
  for (const location of new Set(given)) {
    const kind = await classify(access, location);
    if (kind === "snapshot")
      surveys.push({ sources: [await openSnapshotFile(access, location)], unseen: [] });
    else if (kind === "directory")
      surveys.push(await examineDirectory(access, location, { name: location, kind }));
    else {
      const found = await list(location);
      if (found.every(({ epoch }) => epoch === ""))
        throw new KvorumError(
          "not-found",
          `"${location}" is neither a server's data directory nor a backup with epochs`,
        );
      objects = objects.concat(found);
    }
  }
  const { location = "", datacenter } = access.backup ?? {};
  if (location !== "" && !given.includes(location)) {
    try {
      const configured = (await list(location)).filter((each) => each.datacenter === datacenter);
      objects = objects.concat(configured);
    } catch (error) {
      const isAbsent = error instanceof KvorumError && error.code === "not-found";
      surveys.push(describeUnseen(location, error, !isAbsent));
    }
  }
  for (const listed of peerBackups) {
    const known = new Set(objects.map(({ name }) => name));
    const isShared = listed.some(({ name }) => known.has(name));
    if (!isShared)
      objects = objects.concat(listed.filter((each) => each.datacenter === datacenter));
  }
  return joinSurveys([...surveys, await examineBackups(objects, access.masters)]);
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
