import { KvorumError } from "../../lib/util/errors.ts";
import { asLogIndex, type LogIndex } from "../../lib/util/ids.ts";
import { dropEntriesIfSnapshotConflicts } from "./core/index.ts";
import { createSnapshotReader } from "./installer.ts";
import type { PersistedRaftState, RaftStorage, StateMachine } from "./interfaces.ts";

export interface RestoreOptions {
  readonly storage: RaftStorage;
  readonly machine: StateMachine;
}

/** A server's startup state: the stored data, with the state machine restored to `appliedIndex`. */
export interface RestoredRaftState {
  readonly stored: PersistedRaftState;
  readonly snapshotBytes: number;
  readonly appliedIndex: LogIndex;
}

/**
 * Loads the log, discards entries that a crash left inconsistent with the snapshot, and restores
 * the latest snapshot.
 */
export async function restoreRaft({
  storage,
  machine,
}: RestoreOptions): Promise<RestoredRaftState> {
  const loaded = await storage.log.load();
  const { snapshot } = loaded;
  const entries = dropEntriesIfSnapshotConflicts(loaded.entries, snapshot);
  const stored: PersistedRaftState = { ...loaded, entries };
  if (snapshot === undefined) return { stored, snapshotBytes: 0, appliedIndex: asLogIndex(0) };
  const source = await storage.snapshots.latest();
  if (source === undefined || source.meta.index !== snapshot.index) {
    await source?.close();
    throw new KvorumError(
      "corrupt",
      `Cannot restore the state: the log continues from a snapshot at ${snapshot.index}, which is missing`,
    );
  }
  try {
    await machine.restore(createSnapshotReader(source), snapshot);
    // Discard the entries only after the snapshot that replaces them has loaded.
    if (entries.length < loaded.entries.length) {
      const last = loaded.entries[loaded.entries.length - 1];
      if (last !== undefined && last.index > snapshot.index) {
        await storage.log.write({
          hardState: undefined,
          truncateFrom: asLogIndex(snapshot.index + 1),
          entries: [],
        });
      }
      await storage.log.compact(snapshot.index);
    }
    return { stored, snapshotBytes: source.sizeBytes, appliedIndex: snapshot.index };
  } finally {
    await source.close();
  }
}
