// Lists and reads the snapshots and logs of a destination.
import { KvorumError } from "../../lib/util/errors.ts";
import type { Destination } from "./destination/interfaces.ts";
import { type FrameScan, scanFrames } from "./frames.ts";
import { type BackupName, parseBackupName } from "./names.ts";

export interface BackupObject extends BackupName {
  readonly destination: Destination;
  readonly name: string;
  /** The object's path or URL, for messages. */
  readonly path: string;
}

/** Lists the backups of a destination. Those of one datacenter are in the order of their times. */
export async function listBackups(destination: Destination): Promise<BackupObject[]> {
  return (await destination.list()).flatMap((name) => {
    const parsed = parseBackupName(name);
    const path = `${destination.location.replace(/\/+$/, "")}/${name}`;
    return parsed === undefined ? [] : { ...parsed, destination, name, path };
  });
}

/** Returns the intact frames of a log object, or none if it was deleted after it was listed. */
export async function readFrames({ destination, name }: BackupObject): Promise<FrameScan> {
  return scanFrames((await readObject(destination, name)) ?? Buffer.alloc(0));
}

/** Returns the content of a small object, or `undefined` if it does not exist. */
async function readObject(destination: Destination, name: string): Promise<Buffer | undefined> {
  const chunks: Uint8Array[] = [];
  try {
    for await (const chunk of destination.get(name)) chunks.push(chunk);
  } catch (error) {
    if (error instanceof KvorumError && error.code === "not-found") return undefined;
    throw error;
  }
  return Buffer.concat(chunks);
}
