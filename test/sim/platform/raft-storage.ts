import type { RaftLogEntry } from "../../../src/cluster/raft/core/types.ts";
import type {
  LogWriteBatch,
  PersistedRaftState,
  RaftLog,
  RaftStorage,
} from "../../../src/cluster/raft/index.ts";
import { assert } from "../../../src/lib/util/assert.ts";
import { asLogIndex, type LogIndex } from "../../../src/lib/util/ids.ts";
import type { SimProcess } from "../engine/process.ts";
import type { SimDisk } from "./disk.ts";
import type { RaftImage } from "./raft-image.ts";
import { SimSnapshotStore } from "./snapshot-store.ts";

/**
 * An observer that is notified when a server loads its Raft state, and before each write reaches
 * the disk.
 */
export interface StorageWatcher {
  wrote(process: SimProcess, batch: LogWriteBatch): void;
  loaded(process: SimProcess, stored: PersistedRaftState): void;
}

/**
 * In-memory Raft storage. On a crash, a pending write is either fully applied or lost, and an
 * unsynced compaction may be undone. A write to a full disk fails but may still be applied.
 */
export class SimRaftStorage implements RaftStorage, RaftLog {
  readonly log: RaftLog = this;
  readonly snapshots: SimSnapshotStore;
  readonly #image: RaftImage;
  readonly #disk: SimDisk;
  readonly #process: SimProcess;
  readonly #watcher: StorageWatcher | undefined;
  #pending: LogWriteBatch | undefined;

  constructor(parts: {
    readonly image: RaftImage;
    readonly disk: SimDisk;
    readonly process: SimProcess;
    readonly watcher?: StorageWatcher | undefined;
  }) {
    this.#image = parts.image;
    this.#disk = parts.disk;
    this.#process = parts.process;
    this.#watcher = parts.watcher;
    this.snapshots = new SimSnapshotStore(parts.image, parts.disk, parts.process);
    parts.process.onKill(() => this.#die());
  }

  async load(): Promise<PersistedRaftState> {
    await this.#disk.touch(this.#process);
    const { hardState, entries, snapshots } = this.#image;
    const stored = { hardState, snapshot: snapshots.at(-1)?.meta, entries: [...entries] };
    this.#watcher?.loaded(this.#process, stored);
    return stored;
  }

  async write(batch: LogWriteBatch): Promise<void> {
    assert(this.#pending === undefined, "one write to the log at a time");
    const copy = { ...batch, entries: batch.entries.map(copyEntry) };
    this.#pending = copy;
    this.#watcher?.wrote(this.#process, copy);
    try {
      await this.#disk.write(this.#process, () => applyWrite(this.#image, copy));
    } catch (error) {
      if (this.#disk.random.chance(0.3)) applyWrite(this.#image, copy);
      throw error;
    } finally {
      this.#pending = undefined;
    }
  }

  async compact(upTo: LogIndex): Promise<void> {
    await this.#disk.touch(this.#process);
    if (upTo > this.#image.unsyncedCompaction) this.#image.unsyncedCompaction = upTo;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#disk.touch(this.#process);
    forgetCompacted(this.#image);
  }

  #die(): void {
    if (this.#pending !== undefined && this.#disk.random.chance(0.5))
      applyWrite(this.#image, this.#pending);
    if (this.#disk.random.chance(0.5)) forgetCompacted(this.#image);
    else this.#image.unsyncedCompaction = asLogIndex(0);
  }
}

/** Applies a synced write to the disk image. */
function applyWrite(image: RaftImage, batch: LogWriteBatch): void {
  if (batch.hardState !== undefined) image.hardState = batch.hardState;
  const { truncateFrom } = batch;
  if (truncateFrom !== undefined)
    image.entries = image.entries.filter((entry) => entry.index < truncateFrom);
  for (const entry of batch.entries) {
    const last = image.entries.at(-1);
    if (last !== undefined && last.index + 1 !== entry.index) {
      assert(
        entry.index > last.index && (image.snapshots.at(-1)?.meta.index ?? 0) + 1 >= entry.index,
        `entries are appended without a gap: ${last.index} then ${entry.index}`,
      );
      image.entries = [];
    }
    image.entries.push(entry);
  }
  forgetCompacted(image);
}

function forgetCompacted(image: RaftImage): void {
  const upTo = image.unsyncedCompaction;
  if (upTo === 0) return;
  image.entries = image.entries.filter((entry) => entry.index > upTo);
  image.unsyncedCompaction = asLogIndex(0);
}

function copyEntry(entry: RaftLogEntry): RaftLogEntry {
  return entry.kind === "command" ? { ...entry, data: Uint8Array.from(entry.data) } : entry;
}
