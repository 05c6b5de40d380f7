import { type Clock, sleepUnlessAborted } from "../../lib/platform/index.ts";
import type { Destination } from "./destination/interfaces.ts";
import { ARCHIVE_INTERVAL_MS, DESTINATION_TIMEOUT_MS } from "./limits.ts";
import { type BackupName, selectByIndex } from "./names.ts";
import { listBackups, readFrames } from "./objects.ts";

/** Waits until a continuous backup reaches an index. Returns false if it does not in time. */
export async function waitForBackupIndex(
  clock: Clock,
  destinations: readonly Destination[],
  { epoch, index }: Pick<BackupName, "epoch" | "index">,
): Promise<boolean> {
  const deadline = clock.now() + DESTINATION_TIMEOUT_MS;
  while (clock.now() < deadline) {
    const listed = await Promise.all(destinations.map(listBackups));
    const backups = listed.flat().filter((backup) => backup.epoch === epoch);
    if (backups.some((backup) => backup.index >= index)) return true;
    const log = selectByIndex(backups, "log").at(-1);
    const frames = log === undefined ? [] : (await readFrames(log)).frames;
    if (frames.some(({ last }) => last >= index)) return true;
    await sleepUnlessAborted(clock, ARCHIVE_INTERVAL_MS);
  }
  return false;
}
