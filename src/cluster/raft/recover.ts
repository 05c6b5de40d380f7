import { type Clock, type RandomSource, TIME_SLICE_MS } from "../../lib/platform/index.ts";
import { assert } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asLogIndex, type LogIndex } from "../../lib/util/ids.ts";
import {
  buildRaftConfiguration,
  dropEntriesIfSnapshotConflicts,
  type RaftConfiguration,
  type RaftLogEntry,
  type SnapshotMeta,
  validateRaftConfiguration,
} from "./core/index.ts";
import { deriveRecoveryEpoch } from "./epoch.ts";
import { createSnapshotReader } from "./installer.ts";
import type { PersistedRaftState, RaftStorage, StateMachine } from "./interfaces.ts";
import { ENTRIES_PER_DEADLINE_CHECK, RECOVERY_INDEXES_PER_TERM } from "./limits.ts";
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

export interface RecoverOptions extends RestoreOptions {
  readonly configuration: RaftConfiguration;
  readonly random: RandomSource;
}

/**
 * Forces a new configuration after quorum loss. Treats the whole local log as committed, stores a
 * snapshot with `configuration` and a new epoch, and compacts the log. Committed entries that this
 * server lacks are lost, and its uncommitted entries take effect. Run it on every server in the new
 * configuration while all are stopped. Safe to repeat after a crash.
 *
 * Rejects with code `conflict` if there is no state to recover, or `bad-request` if the
 * configuration is invalid.
 */
export async function recoverRaft(options: RecoverOptions): Promise<RestoredRaftState> {
  const { storage, machine } = options;
  const problem = validateRaftConfiguration(options.configuration.servers);
  if (problem !== undefined) throw new KvorumError("bad-request", `Cannot recover: ${problem}`);
  const { stored, appliedIndex } = await restoreRaft(options);
  if (stored.damage !== undefined)
    throw new KvorumError("corrupt", `Cannot recover: ${stored.damage.description}`);
  const meta = buildRecoverySnapshotMeta(stored, options);
  if (meta === undefined)
    throw new KvorumError("conflict", "Cannot recover: this server has no log and no snapshot");
  await applyAll(options, stored.entries, appliedIndex);
  // A repetition must leave the state equal to that of a server that was recovered only once.
  if (stored.snapshot?.configuration.recoveredAt !== meta.index)
    machine.beginEpoch?.(meta.configuration.epoch ?? "", meta.index);
  machine.applied(meta.index);
  const snapshotBytes = await storeSnapshot(options, meta);
  await storage.log.compact(meta.index);
  // The operator has accepted this log, even if a leader had not finished refilling it.
  const { floor, ...hardState } = stored.hardState;
  if (floor !== undefined)
    await storage.log.write({ hardState, truncateFrom: undefined, entries: [] });
  return {
    stored: { hardState, snapshot: meta, entries: [] },
    snapshotBytes,
    appliedIndex: meta.index,
  };
}

/** Like `recoverRaft`, for empty storage and a state machine that was loaded up to `snapshot`. */
export async function recoverFromState(
  options: RecoverOptions,
  snapshot: SnapshotMeta,
): Promise<void> {
  const { storage, machine } = options;
  const hardState = { term: snapshot.term, votedFor: undefined };
  const meta = buildRecoverySnapshotMeta({ hardState, snapshot, entries: [] }, options);
  assert(meta !== undefined, "a snapshot is state to recover from");
  machine.beginEpoch?.(meta.configuration.epoch ?? "", meta.index);
  await storage.log.write({ hardState, truncateFrom: undefined, entries: [] });
  await storeSnapshot(options, meta);
  await storage.log.compact(meta.index);
}

/** Returns the metadata of the recovery snapshot, or `undefined` if there is no stored state. */
function buildRecoverySnapshotMeta(
  stored: PersistedRaftState,
  { configuration, random }: RecoverOptions,
): SnapshotMeta | undefined {
  const last = stored.entries.at(-1) ?? stored.snapshot;
  if (last === undefined) return undefined;
  const previous = getLastConfiguration(stored);
  const { servers } = buildRaftConfiguration(configuration.servers);
  const isAlone = servers.length === 1;
  const isRepeated = previous.recoveredAt === last.index;
  // Servers that are recovered together must arrive at one epoch without communicating.
  const seed = isAlone ? random.bytes(16).join() : servers.map(({ id }) => id).join();
  const epoch = deriveRecoveryEpoch(previous.epoch ?? "", seed, isRepeated);
  const skipped = isAlone || isRepeated ? 0 : last.term * RECOVERY_INDEXES_PER_TERM;
  const index = asLogIndex(last.index + skipped);
  return {
    index,
    term: last.term,
    configuration: { servers, epoch, recoveredAt: index },
    configurationIndex: index,
  };
}

/** Returns the latest configuration in the log or the snapshot. */
export function getLastConfiguration({
  entries,
  snapshot,
}: Pick<PersistedRaftState, "entries" | "snapshot">): RaftConfiguration {
  // A recovery's snapshot overrides the entries that it covers, even if they are still stored.
  const entry = entries.findLast(
    ({ kind, index }) => kind === "config" && index > (snapshot?.index ?? 0),
  );
  return (entry?.kind === "config" ? entry : snapshot)?.configuration ?? { servers: [] };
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
