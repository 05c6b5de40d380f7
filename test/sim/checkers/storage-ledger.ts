import { isDeepStrictEqual } from "node:util";
import type { HardState, SnapshotMeta } from "../../../src/cluster/raft/core/types.ts";
import type {
  LogWriteBatch,
  PersistedRaftState,
  RaftConfiguration,
  RaftLogEntry,
  RaftStorage,
  SnapshotStore,
} from "../../../src/cluster/raft/index.ts";
import { asTerm } from "../../../src/lib/util/ids.ts";
import type { SimDisk } from "../disk/disk.ts";
import type { SimProcess } from "../engine/process.ts";
import type { Scheduler } from "../engine/scheduler.ts";

/** Is notified when a server loads its Raft state, and before each write. */
export interface StorageWatcher {
  /** Whether an operator may have run a recovery, whose scenario then checks the writes. */
  readonly allowsNewEpochs?: boolean;
  storesConfiguration?(process: SimProcess, configuration: RaftConfiguration): void;
  wrote(process: SimProcess, batch: LogWriteBatch): void;
  loaded(process: SimProcess, stored: PersistedRaftState): void;
}

/**
 * Records what one server's storage has acknowledged, and checks that each later start loads all of
 * it unchanged. The obligation ends when the `raft` directory is removed or renamed, or when the
 * server reports damage that a test has caused.
 */
export class StorageLedger {
  /** Contiguous log entries. */
  entries: RaftLogEntry[] = [];
  snapshotIndex = 0;
  lastSnapshot: SnapshotMeta | undefined;
  readonly #scheduler: Scheduler;
  readonly #disk: SimDisk;
  #hardState: HardState = { term: asTerm(0), votedFor: undefined };
  #epoch: string | undefined;
  /** The highest index of each term that was ever acknowledged, even if it is gone by now. */
  readonly #lastIndexes = new Map<number, number>();
  #isDiscarded = (): boolean => false;

  constructor(scheduler: Scheduler, disk: SimDisk) {
    this.#scheduler = scheduler;
    this.#disk = disk;
  }

  /** Returns storage that behaves like `storage`, and reports to the ledger and the watcher. */
  observe(storage: RaftStorage, process: SimProcess, watcher?: StorageWatcher): RaftStorage {
    const { log } = storage;
    return {
      ...storage,
      snapshots: this.#observeSnapshots(storage.snapshots, (configuration) =>
        watcher?.storesConfiguration?.(process, configuration),
      ),
      log: {
        ...log,
        load: async () => {
          const stored = await log.load();
          const isReplaced = watcher?.allowsNewEpochs === true && this.#showsRecovery(stored);
          const loss = isReplaced || this.#isDiscarded() ? undefined : this.#findLoss(stored);
          if (loss !== undefined)
            this.#scheduler.fail("stable storage", `${process.name} has lost ${loss}`);
          this.#reset(stored);
          watcher?.loaded(process, stored);
          return stored;
        },
        write: async (batch) => {
          watcher?.wrote(process, batch);
          const { truncateFrom } = batch;
          if (truncateFrom !== undefined)
            this.entries = this.entries.filter(({ index }) => index < truncateFrom);
          await log.write(batch);
          this.#hardState = batch.hardState ?? this.#hardState;
          for (const entry of batch.entries) this.#append(entry);
        },
        compact: async (upTo, onProgress) => {
          await log.compact(upTo, onProgress);
          this.entries = this.entries.filter(({ index }) => index > upTo);
        },
      },
    };
  }

  /** Reports whether the storage has at any time acknowledged this entry, or a snapshot past it. */
  hasEverStored({ index, term }: RaftLogEntry): boolean {
    const snapshotIndex = Math.max(this.snapshotIndex, this.lastSnapshot?.index ?? 0);
    return Math.max(this.#lastIndexes.get(term) ?? 0, snapshotIndex) >= index;
  }

  #observeSnapshots(
    snapshots: SnapshotStore,
    onCreate: (configuration: RaftConfiguration) => void,
  ): SnapshotStore {
    return {
      ...snapshots,
      create: async (meta, ...rest) => {
        onCreate(meta.configuration);
        const sink = await snapshots.create(meta, ...rest);
        const commit = async (): Promise<void> => {
          await sink.commit();
          this.snapshotIndex = Math.max(this.snapshotIndex, meta.index);
          this.lastSnapshot = meta;
          this.#epoch = meta.configuration.epoch;
        };
        return { ...sink, commit };
      },
    };
  }

  #append(entry: RaftLogEntry): void {
    if (this.entries.at(-1)?.index !== entry.index - 1) this.entries = [];
    this.entries.push(entry);
    this.#recordIndex(entry);
  }

  #recordIndex({ index, term }: RaftLogEntry): void {
    this.#lastIndexes.set(term, Math.max(index, this.#lastIndexes.get(term) ?? 0));
  }

  #reset({ hardState, entries, snapshot }: PersistedRaftState): void {
    this.#hardState = hardState;
    this.entries = [...entries];
    for (const entry of entries) this.#recordIndex(entry);
    this.#epoch = snapshot?.configuration.epoch;
    this.snapshotIndex = snapshot?.index ?? 0;
    const directory = this.#disk.tree.getDirectory(`${this.#disk.dataDir}/raft`);
    const { unlinks } = directory;
    this.#isDiscarded = () => directory.unlinks > unlinks;
  }

  /** Reports whether the server has been replaced, or starts an epoch that it has not stored. */
  #showsRecovery({ damage, snapshot }: PersistedRaftState): boolean {
    if (damage !== undefined)
      return damage.replacedBy !== undefined || /interrupted/.test(damage.description);
    return (
      snapshot?.configuration.recoveredAt !== undefined &&
      snapshot.configuration.epoch !== this.#epoch
    );
  }

  #findLoss({ hardState, entries, snapshot, damage }: PersistedRaftState): string | undefined {
    // A refill would hide that a crash or a power loss has made the files unusable.
    if (damage !== undefined)
      return this.#disk.isDamaged ? undefined : `its files: ${damage.description}`;
    const { term, votedFor } = this.#hardState;
    if (hardState.term < term) return `term ${term}`;
    if (hardState.term === term && votedFor !== undefined && hardState.votedFor !== votedFor)
      return `its vote in term ${term}`;
    const snapshotIndex = snapshot?.index ?? 0;
    // The previous snapshot and the log may stand in for a damaged snapshot.
    if (snapshotIndex < this.snapshotIndex && !this.#disk.isDamaged)
      return `the snapshot at ${this.snapshotIndex}`;
    // A leader's snapshot replaces a log that conflicts with it. Raft paper §7.
    const overlap = this.entries.find(({ index }) => index === snapshotIndex);
    if (overlap !== undefined && overlap.term !== snapshot?.term) return undefined;
    const first = entries[0]?.index ?? 0;
    const lost = this.entries.find(
      (entry) => entry.index > snapshotIndex && !isSameEntry(entry, entries[entry.index - first]),
    );
    return lost && `entry ${lost.index} of term ${lost.term}`;
  }
}

function isSameEntry(a: RaftLogEntry, b: RaftLogEntry | undefined): boolean {
  if (a.kind === "command" && b?.kind === "command")
    return a.term === b.term && Buffer.compare(a.data, b.data) === 0;
  return isDeepStrictEqual(a, b);
}
