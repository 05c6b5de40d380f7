import { assert } from "../../lib/util/assert.ts";
import { PARTIAL_SUFFIX } from "./destination/directory.ts";
import { ABANDONED_LOG_AGE_MS } from "./limits.ts";
import { parseBackupName, selectByIndex } from "./names.ts";
import { type BackupObject, type EpochListing, readFrames } from "./objects.ts";
import type { BackupOptions } from "./options.ts";

/** Returns the snapshots that a wrong clock has not dated far in the future, oldest first. */
export function omitFutureSnapshots(
  { snapshots }: EpochListing,
  { platform, settings }: BackupOptions,
): readonly BackupObject[] {
  return snapshots.filter(({ savedAt }) => savedAt < platform.clock.wall() + settings.intervalMs);
}

/** Deletes the backups of the current epoch that `backup.retain` no longer covers. */
export class BackupRetention {
  readonly #options: BackupOptions;
  /** The number of backups saved since each backup that is dated in the future was found. */
  #savedAfter: ReadonlyMap<string, number> = new Map();
  #reportedOtherCount = 0;

  constructor(options: BackupOptions) {
    this.#options = options;
  }

  /** Deletes old snapshots after `savedName` has been verified. The listing precedes its upload. */
  async expireSnapshots(listing: EpochListing, savedName: string): Promise<void> {
    const { destination, settings } = this.#options;
    const all = listing.snapshots;
    const dated = omitFutureSnapshots(listing, this.#options);
    const excess = settings.retain === 0 ? 0 : Math.max(0, dated.length + 1 - settings.retain);
    const superseded = this.#ageFutureBackups(all.slice(dated.length));
    // The new backup has replaced any object with the same time and index.
    const expired = [...dated.slice(0, excess), ...superseded].filter(
      ({ name }) => name !== savedName,
    );
    const keptCount = all.length + 1 - expired.length;
    assert(expired.length === 0 || settings.retain > 0, "no snapshot expires if all are retained");
    assert(excess === 0 || keptCount >= settings.retain, "the retained snapshots remain");
    for (const { name } of expired) await destination.delete(name);
    this.#reportOtherEpochs(listing);
  }

  /** Deletes the logs that end at or before the oldest snapshot. */
  async expireLogs({ snapshots, logs }: EpochListing): Promise<void> {
    const oldest = selectByIndex(snapshots, "snap")[0]?.index ?? 0;
    // The last log stays, because a new leader compares it with its own.
    for (const log of logs.slice(0, -1).filter(({ index }) => index < oldest)) {
      const { frames } = await readFrames(log);
      if (frames.every(({ last }) => last <= oldest))
        await this.#options.destination.delete(log.name);
    }
  }

  /** Deletes the files of interrupted writes. The caller must not be saving a snapshot. */
  async removePartialFiles({ names, epoch }: EpochListing): Promise<void> {
    const { destination, datacenter, platform } = this.#options;
    for (const name of names.filter((one) => one.endsWith(PARTIAL_SUFFIX))) {
      const parsed = parseBackupName(name.slice(0, -PARTIAL_SUFFIX.length));
      // Another cluster may be writing the files of another epoch.
      if (parsed?.datacenter !== datacenter || parsed.epoch !== epoch) continue;
      if (parsed.kind === "snap" || platform.clock.wall() - parsed.savedAt > ABANDONED_LOG_AGE_MS)
        await destination.delete(name);
    }
  }

  /**
   * Counts a new backup against those dated in the future, and returns the ones that `retain` newer
   * backups have followed. Their names do not tell their age, but they precede every later backup.
   */
  #ageFutureBackups(future: readonly BackupObject[]): readonly BackupObject[] {
    const { retain } = this.#options.settings;
    const counts = new Map(future.map(({ name }) => [name, (this.#savedAfter.get(name) ?? 0) + 1]));
    this.#savedAfter = counts;
    return future.filter(({ name }) => retain > 0 && (counts.get(name) ?? 0) >= retain);
  }

  #reportOtherEpochs({ names, epoch }: EpochListing): void {
    const { datacenter, platform, settings } = this.#options;
    const count = names
      .flatMap((name) => parseBackupName(name) ?? [])
      .filter(
        (one) => one.datacenter === datacenter && one.kind === "snap" && one.epoch !== epoch,
      ).length;
    if (settings.retain > 0 && count > this.#reportedOtherCount)
      platform.log.logger
        .named("backup")
        .warn(
          "Snapshots of earlier epochs or versions do not expire. Delete them when you no longer " +
            "need them, and check that your scripts match the current names",
          { count, current: `kvorum-${datacenter}-*-${epoch}-*.snap*` },
        );
    this.#reportedOtherCount = count;
  }
}
