import { type Clock, TIME_SLICE_MS } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asLogIndex, asTerm, type LogIndex } from "../../lib/util/ids.ts";
import {
  buildRaftConfiguration,
  dropEntriesIfSnapshotConflicts,
  type RaftConfiguration,
  type RaftLogEntry,
  type SnapshotMeta,
  validateRaftConfiguration,
} from "./core/index.ts";
import { createSnapshotReader } from "./installer.ts";
import type { PersistedRaftState, RaftStorage, StateMachine } from "./interfaces.ts";
import { ENTRIES_PER_DEADLINE_CHECK } from "./limits.ts";
import { yieldToEventLoop } from "./yield.ts";

export interface RestoreOptions {
  readonly storage: RaftStorage;
  readonly machine: StateMachine;
  readonly clock: Clock;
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
    return { stored, snapshotBytes: source.sizeBytes, appliedIndex: snapshot.index };
  } finally {
    await source.close();
  }
}

/**
 * Forces a new configuration after quorum loss. Treats the whole local log as committed, stores a
 * snapshot with `configuration`, and compacts the log. Committed entries that this server lacks are
 * lost, and its uncommitted entries take effect. Run it on every server in the new configuration
 * while all are stopped. Safe to repeat after a crash.
 *
 * Rejects with code `conflict` if there is no state to recover, or `bad-request` if the
 * configuration is invalid.
 */
export async function recoverRaft(
  options: RestoreOptions & { readonly configuration: RaftConfiguration },
): Promise<RestoredRaftState> {
  const { storage, machine } = options;
  const problem = validateRaftConfiguration(options.configuration.servers);
  if (problem !== undefined) throw new KvorumError("bad-request", `Cannot recover: ${problem}`);
  const { stored, appliedIndex } = await restoreRaft(options);
  const meta = buildRecoverySnapshotMeta(stored, options.configuration);
  if (meta === undefined)
    throw new KvorumError("conflict", "Cannot recover: this server has no log and no snapshot");
  await applyAll(options, stored.entries, appliedIndex);
  machine.applied(meta.index);
  const snapshotBytes = await storeSnapshot(options, meta);
  await storage.log.compact(meta.index);
  return {
    stored: { hardState: stored.hardState, snapshot: meta, entries: [] },
    snapshotBytes,
    appliedIndex: meta.index,
  };
}

/** Returns the metadata of the recovery snapshot, or `undefined` if there is no stored state. */
function buildRecoverySnapshotMeta(
  stored: PersistedRaftState,
  configuration: RaftConfiguration,
): SnapshotMeta | undefined {
  const last = stored.entries[stored.entries.length - 1] ?? stored.snapshot;
  if (last === undefined) return undefined;
  const { index, term } = last;
  return {
    index,
    term: asTerm(term),
    configuration: buildRaftConfiguration(configuration.servers),
    configurationIndex: index,
  };
}

async function applyAll(
  { machine, clock }: RestoreOptions,
  entries: readonly RaftLogEntry[],
  after: LogIndex,
): Promise<void> {
  let start = clock.now();
  for (const [at, entry] of entries.entries()) {
    if (entry.kind === "command" && entry.index > after) machine.apply(entry.index, entry.data);
    if (at % ENTRIES_PER_DEADLINE_CHECK !== 0 || clock.now() - start < TIME_SLICE_MS) continue;
    await yieldToEventLoop(clock);
    start = clock.now();
  }
}

async function storeSnapshot(
  { storage, machine }: RestoreOptions,
  meta: SnapshotMeta,
): Promise<number> {
  const view = machine.snapshot();
  const sink = await storage.snapshots.create(meta);
  let bytes = 0;
  try {
    for (const chunk of view.chunks()) {
      bytes += chunk.length;
      await sink.write(chunk);
    }
    await sink.commit();
    return bytes;
  } catch (error) {
    await sink.abort().catch(() => {}); // report the original error
    throw error;
  } finally {
    view.release();
  }
}
