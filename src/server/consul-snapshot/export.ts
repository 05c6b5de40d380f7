import { byteStringToBytes, byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import type { LossKind, MigrationLoss } from "../../model/index.ts";
import { checkStateFormat, streamArchiveState, writeArchive } from "../snapshot-archive/index.ts";
import {
  decodeKvRecord,
  SnapshotLoader,
  SnapshotRecordReader,
  StateTables,
} from "../state/index.ts";
import { exportAclTables } from "./export-acl.ts";
import { exportKey, exportStoreTables } from "./export-store.ts";
import { ConsulRecordWriter, encodeValues } from "./record-writer.ts";
import { OBJECT_INDEXES } from "./store.ts";
import type { ExportTarget } from "./target.ts";

/** Rows to export between two pauses, which takes about two milliseconds. */
const ROWS_PER_PAUSE = 100;

/** Descriptions of the records for which Consul has no table, by name. */
const OWN_RECORDS: ReadonlyMap<string, string> = new Map([
  ["history", "key history record(s)"],
  ["retention", "key history rule(s)"],
]);

export interface ConsulSnapshotExport {
  readonly index: number;
  /** The data that the archive lacks. */
  readonly losses: readonly MigrationLoss[];
  /** The keys under a lock delay, which Consul's format cannot carry. */
  readonly delayedKeys: readonly string[];
  readonly chunks: AsyncIterable<Uint8Array>;
}

/**
 * Converts a snapshot archive to one that Consul restores. The result is held in memory, because an
 * archive starts with its size. Awaits `pause` regularly. Rejects if the input is invalid.
 */
export async function exportConsulSnapshot(
  archive: AsyncIterable<Uint8Array>,
  pause?: () => Promise<void> | undefined,
): Promise<ConsulSnapshotExport> {
  const omitted = new Map<string, { readonly kind: LossKind; readonly count: number }>();
  const omit: ExportTarget["omit"] = (kind, noun, count = 1) => {
    if (count > 0) omitted.set(noun, { kind, count: (omitted.get(noun)?.count ?? 0) + count });
  };
  const delayedKeys: string[] = [];
  let chunks: Uint8Array[] = [];
  const meta = await streamArchiveState(archive, async (state, header) => {
    checkStateFormat(header);
    if (header.stateFormat !== undefined)
      chunks = await exportState(state, omit, delayedKeys, pause);
    else for await (const chunk of state) chunks.push(chunk);
  });
  omit(
    "lock-delays",
    "running lock delay(s), so these keys can be locked at once",
    delayedKeys.length,
  );
  const sizeBytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  return {
    index: meta.index,
    losses: [...omitted].map(([noun, { kind, count }]) => ({
      kind,
      message: `Left out ${count} ${noun}`,
    })),
    delayedKeys,
    chunks: writeArchive({ meta, id: meta.id, sizeBytes, chunks, isConsulFormat: true }),
  };
}

async function exportState(
  state: AsyncIterable<Uint8Array>,
  omit: ExportTarget["omit"],
  delayedKeys: string[],
  pause?: () => Promise<void> | undefined,
): Promise<Uint8Array[]> {
  const target = { records: new ConsulRecordWriter(), omit };
  const tables = new StateTables();
  const loader = new SnapshotLoader(tables, ({ key }) => delayedKeys.push(byteStringToUtf8(key)));
  const reader = new SnapshotRecordReader();
  let rows = 0;
  for await (const chunk of state) {
    for (const record of reader.push(chunk)) {
      const ownKind = OWN_RECORDS.get(record.name);
      if (ownKind !== undefined) omit("history", ownKind);
      // Keys are most of a large store and depend on no other record, so they bypass the tables.
      if (record.name === "kv") exportKey(decodeKvRecord(record.body), target);
      if (record.name === "kv" || ownKind !== undefined) loader.skip();
      else loader.add(record);
      if (++rows % ROWS_PER_PAUSE === 0) await pause?.();
    }
  }
  const { index } = loader.finish(reader.pendingBytes);
  for (const steps of [exportAclTables(tables, target), exportStoreTables(tables, target)])
    for (const _ of steps) if (++rows % ROWS_PER_PAUSE === 0) await pause?.();
  const unlisted = new Set<string>(OBJECT_INDEXES.values());
  // Every leader creates these defaults. They matter only once there are nodes for workloads.
  if (tables.objects.rows.nodes.size === 0) unlisted.add("clusters").add("networks");
  for (const [table, { size }] of Object.entries(tables.objects.rows))
    if (!unlisted.has(table)) omit("workloads", `object(s) that only Kvorum has: ${table}`, size);
  return [byteStringToBytes(encodeValues({ LastIndex: index }).bytes), ...target.records.flush()];
}
