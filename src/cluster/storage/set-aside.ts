import { join } from "node:path";
import type { FileSystem } from "../../lib/platform/index.ts";
import { DAMAGED_SETS_RETAINED } from "./limits.ts";

/** The file in `raft` that marks its other files as untrusted. It holds the reason. */
export const REFILL_FILE = "refill";

export function getDamagedDirectory(dataDir: string): string {
  return join(dataDir, "raft", "damaged");
}

/**
 * Moves the named entries of `raft` into a new directory that `salvage` can read as a data
 * directory, and deletes the oldest such directories.
 */
export async function setAside(
  files: FileSystem,
  dataDir: string,
  names: readonly string[],
): Promise<void> {
  const parent = getDamagedDirectory(dataDir);
  const numbers = (await files.list(parent))
    .map(Number)
    .filter(Number.isInteger)
    .sort((a, b) => b - a);
  for (const number of numbers.slice(DAMAGED_SETS_RETAINED - 1))
    await files.remove(join(parent, String(number)));
  const target = join(parent, String((numbers[0] ?? 0) + 1));
  for (const path of [parent, target, join(target, "raft")])
    await files.makeDirectory(path, { private: true });
  // Without `node-id`, a salvage does not take these files for the server's current log.
  const keys = await files.read(join(dataDir, "encryption.json"));
  if (keys !== undefined) await files.replace(join(target, "encryption.json"), keys);
  const present = await files.list(join(dataDir, "raft"));
  for (const name of names.filter((each) => present.includes(each)))
    await files.rename(join(dataDir, "raft", name), join(target, "raft", name));
}
