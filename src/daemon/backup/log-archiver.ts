import { type Job, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { ChainChecker } from "./chain-checker.ts";
import type { DestinationGuard } from "./destination-guard.ts";
import { encodeFrame } from "./frames.ts";
import {
  ARCHIVE_INTERVAL_MS,
  ARCHIVE_OVERDUE_MS,
  BACKUP_CHECK_INTERVAL_MS,
  LOG_OBJECT_TARGET_BYTES,
} from "./limits.ts";
import { type CommandBatch, type LogSource, LogTail } from "./log-tail.ts";
import { formatBackupName, selectByIndex } from "./names.ts";
import { ignoreDiskError, listEpoch, readFrames } from "./objects.ts";
import type { BackupOptions } from "./options.ts";
import type { BackupScheduler } from "./scheduler.ts";

export interface LogArchiverOptions extends BackupOptions, LogSource {
  readonly scheduler: Pick<BackupScheduler, "saveIfDue">;
  readonly chain: ChainChecker;
  readonly guard: DestinationGuard;
}

/** Stores the applied commands as log objects while this server is the leader. */
export class LogArchiver {
  readonly #options: LogArchiverOptions;
  /** The commands that continue the destination's contents without a gap. */
  #tail: LogTail | undefined;
  #isFailing = false;

  constructor(options: LogArchiverOptions) {
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, jobs } = this.#options.platform;
    using job = jobs.add({
      name: "continuous backup",
      problem: "backup-failing",
      graceMs: 0,
      timeoutMs: ARCHIVE_OVERDUE_MS,
    });
    while (!signal.aborted) {
      await this.#runOnce(job, signal);
      const pauseMs = this.#isFailing ? BACKUP_CHECK_INTERVAL_MS : ARCHIVE_INTERVAL_MS;
      await sleepUnlessAborted(clock, pauseMs, signal);
    }
    // Store the writes of the last second.
    if (this.#tail !== undefined) await this.#runOnce(job, signal);
    this.#closeTail();
  }

  async #runOnce(job: Job, signal: AbortSignal): Promise<void> {
    const { platform, destination } = this.#options;
    const startedAt = platform.clock.now();
    try {
      await job.run(() => this.#archive(signal));
      this.#isFailing = false;
      // The writes that arrived during a slow upload are already overdue.
      if (platform.clock.now() - startedAt > ARCHIVE_OVERDUE_MS)
        job.recordFailure(`"${destination.location}" has not stored the latest writes yet`);
    } catch (error) {
      crashOnBug(error);
      this.#closeTail();
      if (!this.#isFailing)
        platform.log.logger.named("backup").error("The continuous backup is behind", { error });
      this.#isFailing = true;
    }
  }

  async #archive(signal: AbortSignal): Promise<void> {
    const { isLeader } = this.#options;
    if (this.#tail === undefined && isLeader()) await this.#openTail(signal);
    if (this.#tail === undefined) return;
    const isLast = !isLeader() || this.#tail.hasEnded;
    await this.#flush(this.#tail);
    if (isLast) this.#closeTail();
  }

  /** Starts collecting at the end of the backup, or else at a new snapshot. */
  async #openTail(signal: AbortSignal): Promise<void> {
    const { state, raft, scheduler, chain, guard, getEpoch } = this.#options;
    const epoch = getEpoch();
    if (epoch === undefined) return;
    if (epoch === "") throw new KvorumError("unavailable", "it starts once the store has an epoch");
    await guard.requireMounted();
    await chain.compareWithStore(epoch);
    const ends = await this.#findEnds(epoch);
    if (state.epoch !== epoch) return;
    const end = ends.find((index) => raft.listAppliedAfter(state.toLogIndex(index)) !== undefined);
    const after = end ?? state.lastIndex;
    this.#tail = new LogTail(this.#options, after);
    if (end !== undefined) return;
    const listing = await scheduler.saveIfDue(signal, after);
    if (listing?.epoch !== epoch || !listing.snapshots.some(({ index }) => index >= after))
      this.#closeTail();
  }

  #closeTail(): void {
    this.#tail?.[Symbol.dispose]();
    this.#tail = undefined;
  }

  /**
   * Returns the indexes at which the backup's log and its newest snapshot end, in that order. The
   * backup can be continued after either.
   */
  async #findEnds(epoch: string): Promise<number[]> {
    const { snapshots, logs } = await listEpoch(this.#options, epoch);
    const snapshot = selectByIndex(snapshots, "snap").at(-1);
    const log = logs.at(-1);
    if (snapshot === undefined) return [];
    if (log === undefined) return [snapshot.index];
    let end = log.index;
    const scan = await readFrames(log).catch(ignoreDiskError);
    for (const { after, last } of scan?.frames ?? []) if (after === end) end = last;
    return [end, snapshot.index];
  }

  async #flush(tail: LogTail): Promise<void> {
    tail.collect();
    if (tail.isIdle) return;
    // Take only the batches that wait now, so that the run ends under a stream of writes.
    for (let remaining = tail.waitingBatches; remaining > 0; ) {
      await this.#options.guard.requireMounted();
      const batches = tail.dequeue(LOG_OBJECT_TARGET_BYTES);
      remaining -= batches.length;
      await this.#put(tail.epoch, batches);
    }
  }

  async #put(epoch: string, batches: readonly CommandBatch[]): Promise<void> {
    const { platform, destination, datacenter, getMasterKey } = this.#options;
    const master = getMasterKey();
    const name = formatBackupName({
      datacenter,
      savedAt: platform.clock.wall(),
      epoch,
      index: batches[0]?.after ?? 0,
      kind: "log",
      isEncrypted: master !== undefined,
    });
    const frames: Buffer[] = [];
    for (const batch of batches) {
      frames.push(await encodeFrame(batch, batch.commands, master));
      // Let other work run between two frames.
      await sleepUnlessAborted(platform.clock, 0);
    }
    await destination.put(name, frames);
  }
}
