import { join } from "node:path";
import { encryptBackup, type MasterKey } from "../../cluster/storage/index.ts";
import {
  type Counter,
  type Gauge,
  type Logger,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { assert, crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { explain } from "../../model/index.ts";
import type { ChainChecker } from "./chain-checker.ts";
import { BACKUP_CHECK_INTERVAL_MS, BACKUP_RETRY_MS } from "./limits.ts";
import { createBackupFile, inspectBackup, listEpochFiles } from "./local-files.ts";
import { type BackupFile, formatBackupName, parseBackupName, selectByIndex } from "./names.ts";
import type { BackupOptions } from "./options.ts";

const PARTIAL_SUFFIX = ".partial";

/**
 * Saves verified snapshots to a directory while this server is the leader. The times of earlier
 * backups are read from the file names, so the schedule survives restarts. It also survives leader
 * changes if the servers share the directory.
 */
export class BackupScheduler {
  readonly #options: BackupOptions;
  readonly #chain: ChainChecker | undefined;
  readonly #logger: Logger;
  readonly #age: Gauge;
  readonly #failures: Counter;
  /** Settles when the backups that have been started are finished. */
  #saving: Promise<unknown> = Promise.resolve();
  /**
   * Unix time of the newest known backup, or the time at which the scheduler started if there is no
   * backup.
   */
  #newestAt: number;
  #retryAt = 0;
  /** The number of backups saved since each backup that is dated in the future was found. */
  #savedAfter: ReadonlyMap<string, number> = new Map();

  constructor(options: BackupOptions, chain?: ChainChecker) {
    const { log, metrics, clock } = options.platform;
    this.#options = options;
    this.#chain = chain;
    this.#logger = log.logger.named("backup");
    this.#newestAt = clock.wall();
    this.#age = metrics.gauge("backup.age_seconds", "Age of the newest backup in the directory");
    metrics
      .gauge("backup.interval_seconds", "Configured interval between backups")
      .set(options.settings.intervalMs / 1000);
    this.#failures = metrics.counter("backup.failures", "Scheduled backups that failed");
  }

  async run(signal: AbortSignal): Promise<void> {
    const { platform, settings } = this.#options;
    while (!signal.aborted) {
      await this.check(signal);
      const delayMs = Math.min(settings.intervalMs, BACKUP_CHECK_INTERVAL_MS);
      await sleepUnlessAborted(platform.clock, delayMs, signal);
    }
  }

  /** Saves a backup if one is due, and updates the age metric. Logs and counts failures. */
  async check(signal: AbortSignal): Promise<void> {
    const { platform, settings, failures, isLeader } = this.#options;
    const { clock } = platform;
    try {
      if (clock.now() >= this.#retryAt) {
        await this.saveIfDue(signal);
        failures.delete("directory");
      }
    } catch (error) {
      crashOnBug(error);
      if (signal.aborted) return;
      this.#retryAt = clock.now() + Math.min(settings.intervalMs, BACKUP_RETRY_MS);
      this.#failures.add(1);
      this.#logger.error("Scheduled backup failed", { error });
      const explanation = explain("backup-snapshot-failed", { text: getErrorMessage(error) });
      failures.set("directory", explanation);
    }
    if (!isLeader()) failures.delete("directory");
    this.#age.set(Math.max(0, Math.floor((clock.wall() - this.#newestAt) / 1000)));
  }

  /** Saves a backup if the interval has passed, or if none includes `minIndex`. */
  saveIfDue(signal: AbortSignal, minIndex = 0): Promise<void> {
    const saved = this.#saving.then(() => this.#saveAndExpire(signal, minIndex));
    this.#saving = Promise.allSettled([saved]);
    return saved;
  }

  async #saveAndExpire(signal: AbortSignal, minIndex: number): Promise<void> {
    const { platform, settings, isLeader, getEpoch } = this.#options;
    const epoch = getEpoch();
    if (epoch === undefined) return;
    const wasLeader = isLeader();
    const neededIndex = Math.max(minIndex, (await this.#chain?.check(epoch)) ?? 0);
    const now = platform.clock.wall();
    const found = await listEpochFiles(this.#options, epoch);
    // Ignore backups dated far in the future, which a wrong clock can produce. They would delay the
    // next backup until that date.
    const all = found.filter(({ kind }) => kind === "snap");
    const backups = all.filter(({ savedAt }) => savedAt < now + settings.intervalMs);
    const newest = backups.at(-1);
    this.#newestAt = newest?.savedAt ?? Math.min(this.#newestAt, now);
    const isRecent = newest !== undefined && now - newest.savedAt < settings.intervalMs;
    if (!wasLeader || !isLeader() || (isRecent && newest.index >= neededIndex)) return;
    const savedPath = await this.#save(now, epoch, signal);
    if (savedPath === undefined) return;
    this.#newestAt = now;
    // Delete old backups only after the new one is verified and durable.
    const excess = settings.retain === 0 ? 0 : Math.max(0, backups.length + 1 - settings.retain);
    const superseded = this.#ageFutureBackups(all.slice(backups.length));
    // The new backup has replaced any file with the same time and index.
    const expired = [...backups.slice(0, excess), ...superseded].filter(
      ({ path }) => path !== savedPath,
    );
    const keptCount = all.length + 1 - expired.length;
    assert(expired.length === 0 || settings.retain > 0, "no snapshot expires if all are retained");
    assert(excess === 0 || keptCount >= settings.retain, "the retained snapshots remain");
    for (const { path } of expired) await platform.files.remove(path);
    for (const { path } of listExpiredLogs(await listEpochFiles(this.#options, epoch)))
      await platform.files.remove(path);
  }

  /**
   * Counts a new backup against those dated in the future, and returns the ones that `retain` newer
   * backups have followed. Their names do not tell their age, but they precede every later backup.
   */
  #ageFutureBackups(future: readonly BackupFile[]): readonly BackupFile[] {
    const { retain } = this.#options.settings;
    const counts = new Map(future.map(({ path }) => [path, (this.#savedAfter.get(path) ?? 0) + 1]));
    this.#savedAfter = counts;
    return future.filter(({ path }) => retain > 0 && (counts.get(path) ?? 0) >= retain);
  }

  /**
   * Returns the path of the backup, or `undefined` if a restore has ended the epoch, because the
   * snapshot may belong to either.
   */
  async #save(savedAt: number, epoch: string, signal: AbortSignal): Promise<string | undefined> {
    const { platform, settings, datacenter, getMasterKey, getEpoch } = this.#options;
    const { files } = platform;
    await this.#prepareDirectory();
    const master = getMasterKey();
    const name = {
      datacenter,
      savedAt,
      epoch,
      kind: "snap",
      isEncrypted: master !== undefined,
    } as const;
    const getPath = (index: number): string =>
      join(settings.directory, formatBackupName({ ...name, index }));
    const partial = getPath(0) + PARTIAL_SUFFIX;
    try {
      await this.#write(partial, master, signal);
      const index = await inspectBackup(files, partial, master);
      if (getEpoch() !== epoch) return undefined;
      const path = getPath(index);
      await files.rename(partial, path);
      await this.#chain?.markVerified(path, master);
      this.#logger.info("Saved and verified a backup", { path, index });
      return path;
    } finally {
      await files.remove(partial);
    }
  }

  async #write(path: string, master: MasterKey | undefined, signal: AbortSignal): Promise<void> {
    const file = await createBackupFile(this.#options, path);
    try {
      const archive = await this.#options.saveSnapshot();
      for await (const chunk of master === undefined ? archive : encryptBackup(archive, master)) {
        signal.throwIfAborted();
        await file.write(chunk);
      }
      await file.sync();
    } finally {
      await file.close();
    }
  }

  /** Creates the directory if it is missing, and deletes the files of interrupted backups. */
  async #prepareDirectory(): Promise<void> {
    const { files } = this.#options.platform;
    const { directory } = this.#options.settings;
    // Do not change the permissions of an existing directory, because other programs may use it.
    if ((await files.size(directory)) === undefined)
      await files.makeDirectory(directory, { private: true });
    for (const name of await files.list(directory)) {
      const isPartial = name.endsWith(PARTIAL_SUFFIX);
      const parsed = parseBackupName(name.slice(0, -PARTIAL_SUFFIX.length));
      if (isPartial && parsed?.datacenter === this.#options.datacenter)
        await files.remove(join(directory, name));
    }
  }
}

/** Returns the log files that end before the oldest snapshot. */
function listExpiredLogs(files: readonly BackupFile[]): readonly BackupFile[] {
  const oldest = selectByIndex(files, "snap")[0]?.index ?? 0;
  const earlier = selectByIndex(files, "log").filter(({ index }) => index <= oldest);
  const expired = earlier.filter(({ index }) => index < (earlier.at(-1)?.index ?? 0));
  assert(
    expired.length === 0 || expired.length < earlier.length,
    "the log that spans the oldest snapshot remains",
  );
  return expired;
}
