import type { CowTree } from "../../../lib/util/collections/cow-tree.ts";
import type { ObjectRow } from "../../../model/index.ts";
import type { VolumeRow } from "../../../model/workload/index.ts";
import type { ObjectRows, ObjectTableName } from "../objects/table.ts";
import type { Steps } from "../steps.ts";
import type { StateTables } from "../tables/tables.ts";
import { WATCH_TOPICS } from "../topics.ts";
import type { KeepOptions } from "./step.ts";

export interface RestoreOptions extends Omit<KeepOptions, "tokenId"> {
  /** The state that the restore replaces. */
  readonly current: StateTables;
  /** The state from the backup. It is modified in place. */
  readonly restored: StateTables;
  /** Index at which the restore takes effect. */
  readonly index: number;
  /** The last index that the backup includes. */
  readonly snapshotIndex: number;
  /** The leader's time at the restore, in Unix milliseconds. Known from log version 7. */
  readonly timeMs?: number;
  /** Accessor ID of the caller's token, or empty. Before log version 2, it is `undefined`. */
  readonly callerTokenId: string | undefined;
  /** The cluster's log version before the restore. */
  readonly logVersion: number;
}

/** Volume rows by their name in the engine. */
export type VolumesByName = Map<string, VolumeRow[]>;

export interface Restore extends RestoreOptions {
  /** The volumes from the backup. Merging the volumes fills this and `newerVolumes`. */
  readonly knownVolumes: VolumesByName;
  /** The slot volumes that were created after the backup. */
  readonly newerVolumes: VolumeRow[];
}

/** Writes a row to the restored state, as a change at the restore's index. */
export function putRow<T extends ObjectTableName>(
  { restored, index }: Restore,
  table: T,
  row: ObjectRows[T] & ObjectRow,
): void {
  restored.objects.put(table, { ...row, modifyIndex: index });
  restored.indexes.rows.set(WATCH_TOPICS.objects(table), index);
}

export function listRows<T extends ObjectTableName>(
  tables: StateTables,
  table: T,
): readonly ObjectRows[T][] {
  const rows: CowTree<ObjectRows[T]> = tables.objects.rows[table];
  return rows.valuesUnder("");
}

export function* removeBackupRows({ restored }: Restore, table: ObjectTableName): Steps {
  for (const { id } of listRows(restored, table)) {
    restored.objects.remove(table, id);
    yield 1;
  }
}

export function* copyCurrentRows({ current, restored }: Restore, table: ObjectTableName): Steps {
  for (const row of listRows(current, table)) {
    restored.objects.put(table, row);
    yield 1;
  }
}
