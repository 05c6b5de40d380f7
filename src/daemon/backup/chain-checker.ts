import { basename, join } from "node:path";
import type { RaftNode } from "../../cluster/raft/index.ts";
import type { MasterKey } from "../../cluster/storage/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { explain } from "../../model/index.ts";
import { decodeCommands, type Frame, type FrameRange, scanFrames } from "./frames.ts";
import { CLOSED_FILE_REREAD_MS, OPEN_FILE_REREAD_MS } from "./limits.ts";
import { inspectBackup, listEpochFiles } from "./local-files.ts";
import type { LogSource } from "./log-tail.ts";
import { type BackupFile, selectByIndex } from "./names.ts";
import type { BackupOptions } from "./options.ts";

const DIVERGED_PREFIX = "kvorum-diverged-";
const FAILURE_SOURCE = "diverged";

export interface ChainCheckerOptions extends BackupOptions, LogSource {
  readonly raft: LogSource["raft"] & Pick<RaftNode, "readBarrier">;
  readonly getTerm: () => number;
}

/** Checks that the files of a continuous backup lead to the state of the store. */
export class ChainChecker {
  readonly #options: ChainCheckerOptions;
  #comparison: { readonly key: string; readonly done: Promise<void> } | undefined;
  #verified: { readonly id: string; readonly master: MasterKey | undefined } | undefined;
  /** The frames of the log files, by the result of `#identify`. */
  #ranges: ReadonlyMap<string, readonly FrameRange[]> = new Map();

  constructor(options: ChainCheckerOptions) {
    this.#options = options;
  }

  /** Returns the index that a snapshot must include in order to bridge a gap, or 0. */
  async check(epoch: string): Promise<number> {
    const { platform, settings, failures, isLeader } = this.#options;
    if (!isLeader()) {
      failures.delete(FAILURE_SOURCE);
      return 0;
    }
    await this.compareWithStore(epoch);
    const names = await platform.files.list(settings.directory);
    const name = names.find((one) => one.startsWith(DIVERGED_PREFIX));
    const text = join(settings.directory, name ?? "");
    if (name === undefined) failures.delete(FAILURE_SOURCE);
    else failures.set(FAILURE_SOURCE, explain("backup-diverged", { text }));
    const found = await listEpochFiles(this.#options, epoch);
    const snapshot = selectByIndex(found, "snap").at(-1);
    if (snapshot === undefined) return 0;
    // No new snapshot can supersede one that is ahead of the state.
    if (snapshot.index > this.#options.state.lastIndex) return 0;
    if (!(await this.#isUsable(snapshot))) return snapshot.index + 1;
    return this.#findGap(snapshot, selectByIndex(found, "log"));
  }

  /** Records a snapshot that has just been verified, so that the next check does not read it. */
  async markVerified(path: string, master: MasterKey | undefined): Promise<void> {
    this.#verified = { id: await this.#identify(path), master };
  }

  /** Sets the epoch's files aside if they have writes that the store lacks. Runs once per term. */
  async compareWithStore(epoch: string): Promise<void> {
    const key = `${epoch} ${this.#options.getTerm()}`;
    if (this.#comparison?.key !== key) this.#comparison = { key, done: this.#compare(epoch) };
    try {
      await this.#comparison.done;
    } catch (error) {
      this.#comparison = undefined;
      throw error;
    }
  }

  async #compare(epoch: string): Promise<void> {
    const { platform, settings } = this.#options;
    const found = await listEpochFiles(this.#options, epoch);
    const log = selectByIndex(found, "log").at(-1);
    const frame = log && (await this.#readFrames(log)).at(-1);
    if (frame === undefined || !(await this.#differsFromStore(frame, epoch))) return;
    const directory = join(settings.directory, `${DIVERGED_PREFIX}${epoch}-${frame.last}`);
    platform.log.logger
      .named("backup")
      .error("Setting the backup aside, because it has writes that the store lacks", { directory });
    await platform.files.makeDirectory(directory, { private: true });
    // The last log moves last, so that the next leader finishes an interrupted move.
    for (const { path } of [...selectByIndex(found, "snap"), ...selectByIndex(found, "log")])
      await platform.files.rename(path, join(directory, basename(path)));
  }

  async #differsFromStore(frame: Frame, epoch: string): Promise<boolean> {
    const { raft, state, getMasterKey } = this.#options;
    const master = getMasterKey();
    const commands = await decodeCommands(frame, master ? [master] : []).catch((error: unknown) => {
      if (isWrongKey(error)) return [];
      throw error;
    });
    // A deposed leader would otherwise take the frames of its successor for lost writes.
    await raft.readBarrier();
    const entries = raft.listAppliedAfter(state.toLogIndex(frame.after));
    if (state.epoch !== epoch || entries === undefined) return false;
    if (entries.length < frame.last - frame.after) return true;
    return commands.some(({ index, data }) => {
      const entry = entries[index - frame.after - 1];
      return entry?.kind !== "command" || Buffer.compare(entry.data, data) !== 0;
    });
  }

  /** Reports whether the current key can restore a snapshot. */
  async #isUsable({ path }: BackupFile): Promise<boolean> {
    const { platform, getMasterKey } = this.#options;
    const [id, master] = [await this.#identify(path), getMasterKey()];
    if (id === this.#verified?.id && master === this.#verified.master) return true;
    try {
      await inspectBackup(platform.files, path, master);
      this.#verified = { id, master };
      return true;
    } catch (error) {
      crashOnBug(error);
      platform.log.logger.named("backup").warn("Cannot read the newest snapshot", { path, error });
      return false;
    }
  }

  /** Returns a text that changes when a file is due to be read again. */
  async #identify(path: string, isOpen = false): Promise<string> {
    const { files, clock } = this.#options.platform;
    const period = Math.floor(clock.now() / (isOpen ? OPEN_FILE_REREAD_MS : CLOSED_FILE_REREAD_MS));
    return `${path} ${period} ${isOpen ? "open" : await files.size(path)}`;
  }

  async #findGap(snapshot: BackupFile, logs: readonly BackupFile[]): Promise<number> {
    const { platform, state } = this.#options;
    const first = logs.findLastIndex(({ index }) => index <= snapshot.index);
    const known = new Map<string, readonly FrameRange[]>();
    let [reached, end] = [snapshot.index, 0];
    for (const file of logs.slice(Math.max(0, first))) {
      const id = await this.#identify(file.path, file === logs.at(-1));
      const ranges =
        this.#ranges.get(id) ??
        (await this.#readFrames(file)).map(({ after, last }) => ({ after, last }));
      known.set(id, ranges);
      for (const { after, last } of ranges) if (after <= reached) reached = Math.max(reached, last);
      end = Math.max(end, ranges.at(-1)?.last ?? file.index);
    }
    this.#ranges = known;
    if (reached >= end || end > state.lastIndex) return 0;
    platform.log.logger.named("backup").warn("The backup has a gap", { after: reached });
    return end;
  }

  async #readFrames({ path }: BackupFile): Promise<readonly Frame[]> {
    return scanFrames((await this.#options.platform.files.read(path)) ?? Buffer.alloc(0)).frames;
  }
}

/** A file of another server or of an earlier key cannot be checked. */
function isWrongKey(error: unknown): boolean {
  return error instanceof KvorumError && error.code === "config";
}
