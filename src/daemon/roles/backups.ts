import { join } from "node:path";
import { decryptBackup, encryptBackup, type MasterKey } from "../../cluster/storage/index.ts";
import {
  type Counter,
  DiskSpaceGuard,
  type Gauge,
  getDiskReserveBytes,
  type Logger,
  type Platform,
  parseJsonTime,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { type Explanation, explain } from "../../model/index.ts";
import { inspectArchive, readFileChunks } from "../../server/snapshot-archive/index.ts";
import type { BackupSettings } from "../config/index.ts";
import { BACKUP_CHECK_INTERVAL_MS, BACKUP_RETRY_MS } from "./limits.ts";

const PARTIAL_SUFFIX = ".partial";

export interface BackupOptions {
  readonly settings: Pick<BackupSettings, "directory" | "intervalMs" | "retain">;
  readonly datacenter: string;
  readonly platform: Pick<Platform, "clock" | "files" | "log" | "metrics">;
  /** The server's data directory, whose disk space backups must not use up. Empty in dev mode. */
  readonly dataDir: string;
  /** Returns the disk space that Raft needs for its next snapshot. */
  readonly getSnapshotBytes: () => number;
  /** The current failures by their source, which the server lists as a problem. */
  readonly failures: Map<string, Explanation>;
  readonly isLeader: () => boolean;
  /** Streams a snapshot archive that includes every acknowledged write. */
  readonly saveSnapshot: () => Promise<AsyncIterable<Uint8Array>>;
  /** Returns the key that protects the data directory, if it is encrypted. */
  readonly getMasterKey: () => MasterKey | undefined;
}

interface BackupFile {
  readonly name: string;
  /** Unix time in milliseconds. */
  readonly savedAt: number;
}

/**
 * Saves verified snapshots to a directory while this server is the leader. The times of earlier
 * backups are read from the file names, so the schedule survives restarts. It also survives leader
 * changes if the servers share the directory.
 */
export class BackupScheduler {
  readonly #options: BackupOptions;
  readonly #logger: Logger;
  readonly #age: Gauge;
  readonly #failures: Counter;
  readonly #prefix: string;
  /**
   * Unix time of the newest known backup, or the time at which the scheduler started if there is no
   * backup.
   */
  #newestAt: number;
  #retryAt = 0;
  /** The number of backups saved since each backup that is dated in the future was found. */
  #savedAfter: ReadonlyMap<string, number> = new Map();

  constructor(options: BackupOptions) {
    const { log, metrics, clock } = options.platform;
    this.#options = options;
    this.#logger = log.logger.named("backup");
    this.#prefix = `kvorum-${options.datacenter}-`;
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
        await this.#saveIfDue(signal);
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

  async #saveIfDue(signal: AbortSignal): Promise<void> {
    const { platform, settings, isLeader } = this.#options;
    const now = platform.clock.wall();
    // Ignore backups dated far in the future, which a wrong clock can produce. They would delay the
    // next backup until that date.
    const all = await this.#list();
    const backups = all.filter(({ savedAt }) => savedAt < now + settings.intervalMs);
    const newest = backups.at(-1);
    this.#newestAt = newest?.savedAt ?? Math.min(this.#newestAt, now);
    if (!isLeader() || (newest !== undefined && now - newest.savedAt < settings.intervalMs)) return;
    await this.#save(now, signal);
    this.#newestAt = now;
    // Delete old backups only after the new one is verified and durable.
    const excess = settings.retain === 0 ? 0 : Math.max(0, backups.length + 1 - settings.retain);
    const superseded = this.#ageFutureBackups(all.slice(backups.length));
    for (const { name } of [...backups.slice(0, excess), ...superseded])
      await platform.files.remove(join(settings.directory, name));
  }

  /**
   * Counts a new backup against those dated in the future, and returns the ones that `retain` newer
   * backups have followed. Their names do not tell their age, but they precede every later backup.
   */
  #ageFutureBackups(future: readonly BackupFile[]): readonly BackupFile[] {
    const { retain } = this.#options.settings;
    const counts = new Map(future.map(({ name }) => [name, (this.#savedAfter.get(name) ?? 0) + 1]));
    this.#savedAfter = counts;
    return future.filter(({ name }) => retain > 0 && (counts.get(name) ?? 0) >= retain);
  }

  async #save(now: number, signal: AbortSignal): Promise<void> {
    const { platform, settings, getMasterKey } = this.#options;
    const { files } = platform;
    await this.#prepareDirectory();
    const master = getMasterKey();
    // biome-ignore lint/style/noRestrictedGlobals: converts a time without reading the clock
    const time = new Date(now).toISOString().replace(/[-:]/g, "");
    const name = `${this.#prefix}${time}.snap${master === undefined ? "" : ".enc"}`;
    const path = join(settings.directory, name);
    const partial = path + PARTIAL_SUFFIX;
    try {
      await this.#write(partial, master, signal);
      const stored = decryptBackup(readFileChunks(files, partial), master ? [master] : []);
      const { index } = await inspectArchive(stored);
      await files.rename(partial, path);
      this.#logger.info("Saved and verified a backup", { path, index });
    } finally {
      await files.remove(partial);
    }
  }

  async #write(path: string, master: MasterKey | undefined, signal: AbortSignal): Promise<void> {
    const { platform, settings, dataDir, getSnapshotBytes } = this.#options;
    const { files } = platform;
    const dataDisk = dataDir === "" ? undefined : await files.space(dataDir);
    const guard = new DiskSpaceGuard({
      files,
      directory: settings.directory,
      getKeptBytes: (space) =>
        space.device === dataDisk?.device ? getSnapshotBytes() + 2 * getDiskReserveBytes(space) : 0,
    });
    const file = guard.wrap(await files.create(path));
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
      if (isPartial && this.#parseName(name.slice(0, -PARTIAL_SUFFIX.length)) !== undefined)
        await files.remove(join(directory, name));
    }
  }

  /** Lists this datacenter's backups, oldest first. */
  async #list(): Promise<readonly BackupFile[]> {
    const names = await this.#options.platform.files.list(this.#options.settings.directory);
    return names.flatMap((name) => this.#parseName(name) ?? []);
  }

  #parseName(name: string): BackupFile | undefined {
    const pattern = /^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)\.snap(?:\.enc)?$/;
    const rest = name.slice(this.#prefix.length);
    if (!name.startsWith(this.#prefix) || !pattern.test(rest)) return undefined;
    const savedAt = parseJsonTime(rest.replace(pattern, "$1-$2-$3:$4:$5"));
    return Number.isNaN(savedAt) ? undefined : { name, savedAt };
  }
}
