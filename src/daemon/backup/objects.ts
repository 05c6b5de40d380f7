// Lists and reads the snapshots and logs of a destination.
import { decryptBackup, type MasterKey } from "../../cluster/storage/index.ts";
import { ignoreNotFound, KvorumError } from "../../lib/util/errors.ts";
import { inspectArchive } from "../../server/snapshot-archive/index.ts";
import type { Destination } from "./destination/interfaces.ts";
import { type FrameScan, scanFrames } from "./frames.ts";
import { type BackupName, parseBackupName, selectByIndex } from "./names.ts";
import type { BackupOptions } from "./options.ts";

type ReadableDestination = Pick<Destination, "location" | "list" | "get">;

export interface BackupObject extends BackupName {
  readonly destination: ReadableDestination;
  readonly name: string;
  /** The object's path or URL, for messages. */
  readonly path: string;
}

/** One datacenter's backups of one epoch. */
export interface EpochListing {
  readonly epoch: string;
  /** All names in the destination, including those of other epochs and programs. */
  readonly names: readonly string[];
  /** In the order of their times. */
  readonly snapshots: readonly BackupObject[];
  /** In the order of their indexes. */
  readonly logs: readonly BackupObject[];
}

/** Lists the backups of a destination. Those of one datacenter are in the order of their times. */
export async function listBackups(destination: ReadableDestination): Promise<BackupObject[]> {
  return toBackupObjects(destination, await destination.list());
}

/** Lists the server's backups of an epoch. */
export async function listEpoch(
  { destination, datacenter }: BackupOptions,
  epoch: string,
): Promise<EpochListing> {
  const names = await destination.list();
  const own = toBackupObjects(destination, names).filter(
    (object) => object.datacenter === datacenter && object.epoch === epoch,
  );
  const snapshots = own.filter(({ kind }) => kind === "snap");
  return { epoch, names, snapshots, logs: selectByIndex(own, "log") };
}

function toBackupObjects(
  destination: ReadableDestination,
  names: readonly string[],
): BackupObject[] {
  return names.flatMap((name) => {
    const parsed = parseBackupName(name);
    const path = `${destination.location}/${name}`;
    return parsed === undefined ? [] : { ...parsed, destination, name, path };
  });
}

/** Returns the intact frames of a log object, or none if it was deleted after it was listed. */
export async function readFrames({ destination, name }: BackupObject): Promise<FrameScan> {
  return scanFrames((await readObject(destination, name)) ?? Buffer.alloc(0));
}

/** Lets the leader treat a file that the disk cannot read like a damaged one. Rethrows others. */
export function ignoreDiskError(error: unknown): undefined {
  if (error instanceof KvorumError && error.code === "disk") return undefined;
  throw error;
}

/** Reads a snapshot, and rejects if it is damaged or needs another key. */
export async function verifySnapshot(
  { destination, name }: Pick<BackupObject, "destination" | "name">,
  master: MasterKey | undefined,
): Promise<void> {
  await inspectArchive(decryptBackup(destination.get(name), master ? [master] : []));
}

/** Returns the content of a small object, or `undefined` if it does not exist. */
export async function readObject(
  destination: ReadableDestination,
  name: string,
): Promise<Buffer | undefined> {
  const chunks: Uint8Array[] = [];
  try {
    for await (const chunk of destination.get(name)) chunks.push(chunk);
  } catch (error) {
    return ignoreNotFound(error);
  }
  return Buffer.concat(chunks);
}
