import type { RaftNode } from "../../cluster/raft/index.ts";
import type { MasterKey } from "../../cluster/storage/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { explain } from "../../model/index.ts";
import { decodeFrame, type Frame } from "./frames.ts";
import { REREAD_INTERVAL_MS } from "./limits.ts";
import { LogSummaryCache } from "./log-summaries.ts";
import type { LogSource } from "./log-tail.ts";
import { DIVERGED_PREFIX, selectByIndex } from "./names.ts";
import {
  type BackupObject,
  type EpochListing,
  ignoreDiskError,
  listEpoch,
  readFrames,
  verifySnapshot,
} from "./objects.ts";
import type { BackupOptions } from "./options.ts";

const FAILURE_SOURCE = "diverged";

export interface ChainCheckerOptions extends BackupOptions, LogSource {
  readonly raft: LogSource["raft"] & Pick<RaftNode, "readBarrier">;
  readonly getTerm: () => number;
}

interface VerifiedSnapshot {
  readonly name: string;
  readonly master: MasterKey | undefined;
  /** The monotonic time at which it is due to be read again. */
  readonly rereadAt: number;
}

/** Checks that the objects of a continuous backup lead to the state of the store. */
export class ChainChecker {
  readonly summaries: LogSummaryCache;
  readonly #options: ChainCheckerOptions;
  #comparison: { readonly key: string; readonly done: Promise<void> } | undefined;
  #verified: VerifiedSnapshot | undefined;

  constructor(options: ChainCheckerOptions) {
    this.#options = options;
    this.summaries = new LogSummaryCache(options.platform.clock);
  }

  /** Returns the index that a snapshot must include in order to bridge a gap, or 0. */
  async check({ names, snapshots, logs }: EpochListing): Promise<number> {
    const { destination, failures, isLeader } = this.#options;
    this.summaries.retain(isLeader() ? logs : []);
    if (!isLeader()) {
      failures.delete(FAILURE_SOURCE);
      return 0;
    }
    const name = names.find((one) => one.startsWith(DIVERGED_PREFIX));
    const text = `${destination.location}/${name}`;
    if (name === undefined) failures.delete(FAILURE_SOURCE);
    else failures.set(FAILURE_SOURCE, explain("backup-diverged", { text }));
    const snapshot = selectByIndex(snapshots, "snap").at(-1);
    if (snapshot === undefined) return 0;
    // No new snapshot can supersede one that is ahead of the state.
    if (snapshot.index > this.#options.state.lastIndex) return 0;
    if (!(await this.#isUsable(snapshot))) return snapshot.index + 1;
    return this.#findGap(snapshot, logs);
  }

  /** Records a snapshot that has just been verified, so that the next check does not read it. */
  markVerified(name: string, master: MasterKey | undefined): void {
    const rereadAt = this.#options.platform.clock.now() + REREAD_INTERVAL_MS;
    this.#verified = { name, master, rereadAt };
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
    const { platform, destination } = this.#options;
    const { snapshots, logs } = await listEpoch(this.#options, epoch);
    const log = logs.at(-1);
    const frame = log && (await readFrames(log).catch(ignoreDiskError))?.frames.at(-1);
    if (frame === undefined || !(await this.#differsFromStore(frame, epoch))) return;
    const directory = `${DIVERGED_PREFIX}${epoch}-${frame.last}`;
    platform.log.logger
      .named("backup")
      .error("Setting the backup aside, because it has writes that the store lacks", { directory });
    // The last log moves last, so that the next leader finishes an interrupted move.
    for (const { name } of [...snapshots, ...logs]) {
      await destination.put(`${directory}/${name}`, destination.get(name));
      await destination.delete(name);
    }
  }

  async #differsFromStore(frame: Frame, epoch: string): Promise<boolean> {
    const { raft, state, getMasterKey } = this.#options;
    const master = getMasterKey();
    const { commands } = await decodeFrame(frame, master ? [master] : []).catch(
      (error: unknown) => {
        if (isWrongKey(error)) return { commands: [] };
        throw error;
      },
    );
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
  async #isUsable(snapshot: BackupObject): Promise<boolean> {
    const { platform, getMasterKey } = this.#options;
    const { name, path } = snapshot;
    const master = getMasterKey();
    const verified = this.#verified;
    const isSame = verified?.name === name && verified.master === master;
    if (isSame && platform.clock.now() < verified.rereadAt) return true;
    try {
      await verifySnapshot(snapshot, master);
      this.markVerified(name, master);
      return true;
    } catch (error) {
      crashOnBug(error);
      platform.log.logger.named("backup").warn("Cannot read the newest snapshot", { path, error });
      return false;
    }
  }

  async #findGap(snapshot: BackupObject, logs: readonly BackupObject[]): Promise<number> {
    const { platform, state } = this.#options;
    const first = logs.findLastIndex(({ index }) => index <= snapshot.index);
    let [reached, end] = [snapshot.index, 0];
    for (const log of logs.slice(Math.max(0, first))) {
      const { ranges, endsWithDamage } = await this.summaries.get(log, REREAD_INTERVAL_MS);
      for (const { after, last } of ranges) if (after <= reached) reached = Math.max(reached, last);
      // Damage proves that the object had at least one more entry.
      const isIncomplete = endsWithDamage || ranges.length === 0;
      end = Math.max(end, (ranges.at(-1)?.last ?? log.index) + (isIncomplete ? 1 : 0));
    }
    if (reached >= end || end > state.lastIndex) return 0;
    platform.log.logger.named("backup").warn("The backup has a gap", { after: reached });
    return end;
  }
}

/** A file of another server or of an earlier key cannot be checked. */
function isWrongKey(error: unknown): boolean {
  return error instanceof KvorumError && error.code === "config";
}
