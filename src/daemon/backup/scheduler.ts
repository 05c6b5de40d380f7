import { encryptBackup } from "../../cluster/storage/index.ts";
import {
  type Counter,
  type Gauge,
  type Job,
  type Logger,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { Backoff } from "../../lib/util/async/backoff.ts";
import { ignoreOperationalError } from "../../lib/util/errors.ts";
import type { ChainChecker } from "./chain-checker.ts";
import type { DestinationGuard } from "./destination-guard.ts";
import { ForeignWriterDetector } from "./foreign-writers.ts";
import { BACKUP_CHECK_INTERVAL_MS, BACKUP_RETRY_MS, BACKUP_TIMEOUT_MS } from "./limits.ts";
import { LogCompactor } from "./log-compaction.ts";
import { formatBackupName } from "./names.ts";
import { type EpochListing, listEpoch, verifySnapshot } from "./objects.ts";
import type { BackupOptions } from "./options.ts";
import { BackupRetention, omitFutureSnapshots } from "./retention.ts";

/**
 * Saves verified snapshots while this server is the leader. The times of earlier backups are read
 * from their names, so the schedule survives restarts. It also survives leader changes if the
 * servers share the destination.
 */
export class BackupScheduler {
  readonly #options: BackupOptions;
  readonly #guard: DestinationGuard;
  readonly #chain: ChainChecker | undefined;
  readonly #compactor: LogCompactor | undefined;
  readonly #retention: BackupRetention;
  readonly #foreignWriters: ForeignWriterDetector;
  readonly #job: Job;
  readonly #logger: Logger;
  readonly #age: Gauge;
  readonly #failures: Counter;
  readonly #backoff: Backoff = new Backoff(BACKUP_CHECK_INTERVAL_MS, BACKUP_RETRY_MS);
  /** Settles when the backups that have been started are finished. */
  #saving: Promise<unknown> = Promise.resolve();
  /**
   * Unix time of the newest known backup, or the time at which the scheduler started if there is no
   * backup.
   */
  #newestAt: number;
  /** The monotonic time of the next check. A change of `role` makes it due at once. */
  #nextCheck = { at: 0, role: "" };
  #isLogExpiryDue = false;

  constructor(options: BackupOptions, guard: DestinationGuard, chain?: ChainChecker) {
    const { log, metrics, clock, jobs } = options.platform;
    this.#options = options;
    this.#guard = guard;
    this.#chain = chain;
    this.#compactor = chain && new LogCompactor(options, chain.summaries);
    this.#retention = new BackupRetention(options);
    this.#foreignWriters = new ForeignWriterDetector(options);
    this.#job = jobs.add({
      name: "scheduled backup",
      problem: "backup-failing",
      graceMs: 0,
      timeoutMs: BACKUP_TIMEOUT_MS,
    });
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
    using _job = this.#job;
    while (!signal.aborted) {
      await this.check(signal);
      const delayMs = Math.min(settings.intervalMs, BACKUP_CHECK_INTERVAL_MS);
      await sleepUnlessAborted(platform.clock, delayMs, signal);
    }
  }

  /** Does the work that is due, and updates the age metric. Logs and counts failures. */
  async check(signal: AbortSignal): Promise<void> {
    const { platform, settings, destination, isLeader, getEpoch } = this.#options;
    const { clock } = platform;
    const role = `${isLeader()} ${getEpoch()}`;
    if (clock.now() >= this.#nextCheck.at || role !== this.#nextCheck.role) {
      let delayMs = destination.minPollIntervalMs;
      try {
        await this.#job.run(() => this.#maintain(signal));
        this.#backoff.reset();
        if (isLeader())
          delayMs = Math.min(delayMs, this.#newestAt + settings.intervalMs - clock.wall());
      } catch (error) {
        crashOnBug(error);
        if (signal.aborted) return;
        delayMs = Math.min(settings.intervalMs, this.#backoff.nextMs());
        this.#failures.add(1);
        this.#logger.error("Scheduled backup failed", { error });
      }
      this.#nextCheck = { at: clock.now() + delayMs, role };
    }
    this.#age.set(Math.max(0, Math.floor((clock.wall() - this.#newestAt) / 1000)));
  }

  /**
   * Saves a backup if the interval has passed, or if none includes `minIndex`. Returns the contents
   * of the destination, or `undefined` if the store is not ready for a backup.
   */
  saveIfDue(signal: AbortSignal, minIndex = 0): Promise<EpochListing | undefined> {
    const saved = this.#saving.then(() => this.#saveAndExpire(signal, minIndex));
    this.#saving = Promise.allSettled([saved]);
    return saved;
  }

  /** The work on logs is not part of `saveIfDue`, so that the archiver never waits for it. */
  async #maintain(signal: AbortSignal): Promise<void> {
    const listing = await this.saveIfDue(signal);
    if (listing === undefined || !this.#options.isLeader()) return;
    await this.#compactor?.compact(listing);
    if (this.#isLogExpiryDue) await this.#retention.expireLogs(listing);
    this.#isLogExpiryDue = false;
  }

  async #saveAndExpire(signal: AbortSignal, minIndex: number): Promise<EpochListing | undefined> {
    const { platform, settings, isLeader, getEpoch } = this.#options;
    const epoch = getEpoch();
    if (epoch === undefined) return undefined;
    const wasLeader = isLeader();
    const listing = await this.#inspectDestination(epoch);
    const neededIndex = Math.max(minIndex, (await this.#chain?.check(listing)) ?? 0);
    const now = platform.clock.wall();
    const newest = omitFutureSnapshots(listing, this.#options).at(-1);
    this.#newestAt = newest?.savedAt ?? Math.min(this.#newestAt, now);
    const isRecent = newest !== undefined && now - newest.savedAt < settings.intervalMs;
    if (!wasLeader || !isLeader() || (isRecent && newest.index >= neededIndex)) return listing;
    await this.#retention.removePartialFiles(listing);
    const savedName = await this.#save(now, epoch, signal);
    if (savedName === undefined) return undefined;
    this.#newestAt = now;
    await this.#retention.expireSnapshots(listing, savedName);
    this.#isLogExpiryDue = true;
    return this.#inspectDestination(epoch);
  }

  async #inspectDestination(epoch: string): Promise<EpochListing> {
    const markerId = await this.#guard.requireMounted();
    if (this.#options.isLeader()) await this.#chain?.compareWithStore(epoch);
    const listing = await listEpoch(this.#options, epoch);
    await this.#guard.checkSnapshots(markerId, listing);
    await this.#foreignWriters.check(listing);
    return listing;
  }

  /**
   * Returns the name of the backup, or `undefined` if a restore has ended the epoch, because the
   * snapshot may belong to either.
   */
  async #save(savedAt: number, epoch: string, signal: AbortSignal): Promise<string | undefined> {
    const { destination, datacenter, getMasterKey, getEpoch, saveSnapshot } = this.#options;
    const master = getMasterKey();
    const { index, chunks } = await saveSnapshot();
    if (getEpoch() !== epoch) return undefined;
    const isEncrypted = master !== undefined;
    const name = formatBackupName({ datacenter, savedAt, epoch, index, kind: "snap", isEncrypted });
    await destination.put(
      name,
      throwOnAbort(master ? encryptBackup(chunks, master) : chunks, signal),
    );
    try {
      await verifySnapshot({ destination, name }, master);
    } catch (error) {
      // An unverified snapshot must neither postpone the retry nor count as retained.
      await destination.delete(name).catch(ignoreOperationalError);
      throw error;
    }
    this.#chain?.markVerified(name, master);
    const path = `${destination.location}/${name}`;
    this.#logger.info("Saved and verified a backup", { path, index });
    return name;
  }
}

async function* throwOnAbort(
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    signal.throwIfAborted();
    yield chunk;
  }
}
