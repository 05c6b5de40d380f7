import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Creates a backup directory with its marker before the servers start, and returns its path. */
export function markBackupDirectory(directory: string): string {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, ".kvorum-dc1.marker"), "");
  return directory;
}
