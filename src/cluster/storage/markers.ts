// Two files in `raft` keep a server from using its log and snapshots, until those are replaced.
import { join } from "node:path";
import type { FileSystem } from "../../lib/platform/index.ts";
import type { ReplacementCause } from "../raft/index.ts";
import { readAroundBadBlocks } from "./read-errors.ts";

/** The files may be wrong or incomplete. This file holds the reason. */
export const REFILL_FILE = "refill";
/** The cluster continues with another history. This file holds the `ReplacementCause`. */
export const REPLACED_FILE = "replaced";
export const INTERRUPTED_REASON = "the replacement of its files was interrupted";

export interface Markers {
  readonly refillReason: string | undefined;
  readonly replacedBy: ReplacementCause | undefined;
}

export function markForRefill(files: FileSystem, dataDir: string, reason: string): Promise<void> {
  return files.replace(join(dataDir, "raft", REFILL_FILE), Buffer.from(reason));
}

export function markReplaced(
  files: FileSystem,
  dataDir: string,
  cause: ReplacementCause,
): Promise<void> {
  return files.replace(join(dataDir, "raft", REPLACED_FILE), Buffer.from(cause));
}

export async function readMarkers(files: FileSystem, dataDir: string): Promise<Markers> {
  const read = async (name: string): Promise<string | undefined> =>
    (await readAroundBadBlocks(files, join(dataDir, "raft", name)))?.toString("utf8");
  const cause = await read(REPLACED_FILE);
  // A damaged marker counts as a divergence, which only the operator can resolve.
  const replacedBy = cause === undefined || cause === "recovery" ? cause : "divergence";
  return { refillReason: await read(REFILL_FILE), replacedBy };
}

export async function removeMarkers(files: FileSystem, dataDir: string): Promise<void> {
  for (const name of [REPLACED_FILE, REFILL_FILE]) await files.remove(join(dataDir, "raft", name));
}
