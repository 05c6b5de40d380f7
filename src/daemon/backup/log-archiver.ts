import { join } from "node:path";
import { type FileWriter, type Logger, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import { explain } from "../../model/index.ts";
import type { ChainChecker } from "./chain-checker.ts";
import { encodeFrame, scanFrames } from "./frames.ts";
import {
  ARCHIVE_INTERVAL_MS,
  ARCHIVE_OVERDUE_MS,
  BACKUP_CHECK_INTERVAL_MS,
  LOG_FILE_TARGET_BYTES,
} from "./limits.ts";
import { createBackupFile, listEpochFiles } from "./local-files.ts";
import { type CommandBatch, type LogSource, LogTail } from "./log-tail.ts";
import { formatBackupName, selectByIndex } from "./names.ts";
import type { BackupOptions } from "./options.ts";
import type { BackupScheduler } from "./scheduler.ts";

const FAILURE_SOURCE = "log";

export interface LogArchiverOptions extends BackupOptions, LogSource {
  readonly scheduler: Pick<BackupScheduler, "saveIfDue">;
  readonly chain: ChainChecker;
}

interface LogFile {
  readonly path: string;
  readonly writer: FileWriter;
  /** The monotonic time at which the file ends, so that retention can delete it. */
  readonly endsAt: number;
  sizeBytes: number;
}

/** Appends the applied commands to the backup directory while this server is the leader. */
export class LogArchiver {
  readonly #options: LogArchiverOptions;
  readonly #logger: Logger;
  #file: LogFile | undefined;

  constructor(options: LogArchiverOptions) {
    this.#options = options;
    this.#logger = options.platform.log.logger.named("backup");
  }

  async run(signal: AbortSignal): Promise<void> {
    const { platform, failures, isLeader, getEpoch } = this.#options;
    while (!signal.aborted) {
      let pauseMs = ARCHIVE_INTERVAL_MS;
      const epoch = isLeader() ? getEpoch() : undefined;
      try {
        if (epoch === undefined) failures.delete(FAILURE_SOURCE);
        else if (epoch === "") this.#report("it starts once the store has an epoch");
        else await this.#archive(epoch, signal);
      } catch (error) {
        crashOnBug(error);
        if (!signal.aborted && isLeader()) {
          this.#report(getErrorMessage(error));
          pauseMs = BACKUP_CHECK_INTERVAL_MS;
        }
      }
      await this.#closeFile().catch(crashOnBug);
      await sleepUnlessAborted(platform.clock, pauseMs, signal);
    }
  }

  /** Writes one unbroken sequence of frames, until the leadership, the epoch or the server ends. */
  async #archive(epoch: string, signal: AbortSignal): Promise<void> {
    const { platform, state, raft, scheduler, chain, isLeader } = this.#options;
    await this.#watch(chain.compareWithStore(epoch));
    const ends = await this.#watch(this.#findEnds(epoch));
    if (state.epoch !== epoch) return;
    const end = ends.find((index) => raft.listAppliedAfter(state.toLogIndex(index)) !== undefined);
    const after = end ?? state.lastIndex;
    using tail = new LogTail(this.#options, after);
    if (end === undefined) {
      await this.#watch(scheduler.saveIfDue(signal, after));
      const saved = selectByIndex(await listEpochFiles(this.#options, epoch), "snap").at(-1);
      if (saved === undefined || saved.index < after) return;
    }
    for (;;) {
      const isLast = signal.aborted || !isLeader() || tail.hasEnded;
      await this.#watch(this.#flush(tail));
      if (isLast) return;
      await sleepUnlessAborted(platform.clock, ARCHIVE_INTERVAL_MS, signal);
    }
  }

  /** Returns the indexes after which the directory can be continued. The first leaves no gap. */
  async #findEnds(epoch: string): Promise<number[]> {
    const found = await listEpochFiles(this.#options, epoch);
    const [snapshot, log] = [
      selectByIndex(found, "snap").at(-1),
      selectByIndex(found, "log").at(-1),
    ];
    if (snapshot === undefined) return [];
    if (log === undefined) return [snapshot.index];
    const content = await this.#options.platform.files.read(log.path);
    let end = log.index;
    for (const { after, last } of scanFrames(content ?? Buffer.alloc(0)).frames)
      if (after === end) end = last;
    return [end, snapshot.index];
  }

  async #flush(tail: LogTail): Promise<void> {
    const { platform, failures } = this.#options;
    const startedAt = platform.clock.now();
    tail.collect();
    // Take only what waits now, so that a stream of writes cannot postpone the sync.
    const count = tail.waitingBatches;
    for (let written = 0; written < count; written++) {
      const batch = tail.shift();
      if (batch !== undefined) await this.#append(tail.epoch, batch);
    }
    if (count > 0) await this.#sync();
    if (platform.clock.now() - startedAt < ARCHIVE_OVERDUE_MS) failures.delete(FAILURE_SOURCE);
  }

  async #append(epoch: string, batch: CommandBatch): Promise<void> {
    const { platform, getMasterKey } = this.#options;
    const { sizeBytes = 0, endsAt = 0 } = this.#file ?? {};
    if (sizeBytes >= LOG_FILE_TARGET_BYTES || platform.clock.now() >= endsAt) {
      await this.#sync();
      await this.#closeFile();
    }
    this.#file ??= await this.#createFile(epoch, batch.after);
    const frame = await encodeFrame(batch, batch.commands, getMasterKey());
    await this.#file.writer.write(frame);
    this.#file.sizeBytes += frame.length;
  }

  async #sync(): Promise<void> {
    if (this.#file === undefined) return;
    const { writer, path, sizeBytes } = this.#file;
    await writer.sync();
    // Writes to an open file still succeed after its directory was deleted or replaced.
    if ((await this.#options.platform.files.size(path)) !== sizeBytes)
      throw new KvorumError("disk", `"${path}" was deleted or changed by another program`);
  }

  async #createFile(epoch: string, index: number): Promise<LogFile> {
    const { platform, settings, datacenter, getMasterKey } = this.#options;
    const { clock } = platform;
    const isEncrypted = getMasterKey() !== undefined;
    const name = formatBackupName({
      datacenter,
      savedAt: clock.wall(),
      epoch,
      index,
      kind: "log",
      isEncrypted,
    });
    const path = join(settings.directory, name);
    const writer = await createBackupFile(this.#options, path);
    return { path, writer, endsAt: clock.now() + settings.intervalMs, sizeBytes: 0 };
  }

  async #closeFile(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.writer.close();
    // A full disk would otherwise gain an empty file with every attempt.
    if (file?.sizeBytes === 0) await this.#options.platform.files.remove(file.path);
  }

  /** Reports a problem if the directory takes too long for `work`. */
  async #watch<T>(work: Promise<T>): Promise<T> {
    const { platform, settings } = this.#options;
    using _overdue = platform.clock.after(ARCHIVE_OVERDUE_MS, () =>
      this.#report(`"${settings.directory}" has not stored the latest writes yet`),
    );
    return await work;
  }

  #report(text: string): void {
    const { failures } = this.#options;
    if (!failures.has(FAILURE_SOURCE))
      this.#logger.error("The continuous backup is behind", { reason: text });
    failures.set(FAILURE_SOURCE, explain("backup-log-failed", { text }));
  }
}
