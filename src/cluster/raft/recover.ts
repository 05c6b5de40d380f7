import type { RandomSource } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asLogIndex } from "../../lib/util/ids.ts";
import {
  buildRaftConfiguration,
  type Lineage,
  type LogPosition,
  type RaftConfigurationServer,
  type SnapshotMeta,
  validateRaftConfiguration,
} from "./core/index.ts";
import { deriveRecoveryEpoch } from "./epoch.ts";
import { RECOVERY_INDEXES_PER_TERM } from "./limits.ts";
import type { RestoreOptions } from "./restore.ts";

export interface RecoveryPoint {
  /** The last entry that the recovered state includes. */
  readonly last: LogPosition;
  /** The newest epoch of the cluster, which the new one must replace. */
  readonly replaces: string;
  /** Whether `last` is itself a recovery of the same servers, which a crash has interrupted. */
  readonly isRepeated: boolean;
  readonly servers: readonly RaftConfigurationServer[];
  readonly lineage: Lineage;
}

/**
 * Returns the metadata of the snapshot that starts a new epoch. Throws an error with code
 * `bad-request` if the servers are not a valid configuration.
 */
export function planEpoch(point: RecoveryPoint, random: RandomSource): SnapshotMeta {
  const { last, replaces, isRepeated, lineage } = point;
  const problem = validateRaftConfiguration(point.servers);
  if (problem !== undefined) throw new KvorumError("bad-request", `Cannot recover: ${problem}`);
  const { servers } = buildRaftConfiguration(point.servers);
  const isAlone = servers.length === 1;
  // Servers that are recovered together must arrive at one epoch without communicating.
  const seed = isAlone ? random.bytes(16).join() : servers.map(({ id }) => id).join();
  const epoch = deriveRecoveryEpoch(replaces, seed, isRepeated);
  const skipped = isAlone || isRepeated ? 0 : last.term * RECOVERY_INDEXES_PER_TERM;
  const index = asLogIndex(last.index + skipped);
  return {
    index,
    term: last.term,
    configuration: { servers, epoch, recoveredAt: index, lineage },
    configurationIndex: index,
  };
}

/** Writes the state machine's state to empty storage, as the snapshot that `planEpoch` describes. */
export async function storeEpoch(options: RestoreOptions, meta: SnapshotMeta): Promise<void> {
  const { log } = options.storage;
  const hardState = { term: meta.term, votedFor: undefined };
  await log.write({ hardState, truncateFrom: undefined, entries: [] });
  await storeSnapshot(options, meta);
  await log.compact(meta.index);
}

async function storeSnapshot(
  { storage, machine }: RestoreOptions,
  meta: SnapshotMeta,
): Promise<void> {
  const view = machine.snapshot();
  const sink = await storage.snapshots.create(meta);
  try {
    for (const chunk of view.chunks()) await sink.write(chunk);
    await sink.commit();
  } catch (error) {
    await sink.abort().catch(() => {}); // report the original error
    throw error;
  } finally {
    view.release();
  }
}
