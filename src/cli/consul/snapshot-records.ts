import type { RestoreEntry } from "../../api/client/index.ts";
import { formatMebibytes } from "../../lib/util/byte-size.ts";
import {
  byteStringToBytes,
  byteStringToUtf8,
  utf8ToByteString,
} from "../../lib/util/byte-string.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import {
  ConsulStateConverter,
  formatConsulRecord,
  getConsulRecordKey,
} from "../../server/consul-snapshot/index.ts";
import { getStoreRequirements } from "../../server/index.ts";
import {
  type ArchiveHeader,
  checkStateFormat,
  streamArchiveState,
} from "../../server/snapshot-archive/index.ts";
import {
  decodeKvRecord,
  formatSnapshotRecord,
  getSnapshotRecordKey,
  measureSnapshot,
  RECORD_HEADER_BYTES,
  SnapshotRecordReader,
} from "../../server/state/index.ts";

/** A record of a snapshot in either format. */
export interface SnapshotRecordInfo {
  readonly type: string;
  readonly sizeBytes: number;
  /** Returns the key of a KV record, or `undefined` for any other record. */
  getKey(): string | undefined;
  toJson(): JsonValue;
}

export interface SnapshotScanResult {
  readonly header: ArchiveHeader;
  /** The warnings that a restore of the snapshot would report. */
  readonly warnings: readonly string[];
  /** For a snapshot of Consul, the size of the store after a restore. */
  readonly storeBytes: number | undefined;
}

/**
 * Verifies an archive and calls `visit` for each of its records. A Consul snapshot is also
 * converted to Kvorum's format, so that this function reports the same errors as a restore would.
 */
export async function visitSnapshotRecords(
  archive: AsyncIterable<Uint8Array>,
  visit: (record: SnapshotRecordInfo) => void,
): Promise<SnapshotScanResult> {
  let warnings: readonly string[] = [];
  let storeBytes: number | undefined;
  const header = await streamArchiveState(archive, async (state, { stateFormat, ...meta }) => {
    checkStateFormat({ stateFormat, ...meta });
    if (stateFormat !== undefined) return visitOwnRecords(state, visit);
    const converter = new ConsulStateConverter(meta.index);
    const converted = converter.convert(state, (record) =>
      visit({
        type: record.type,
        sizeBytes: record.sizeBytes,
        getKey: () => getConsulRecordKey(record),
        toJson: () => formatConsulRecord(record),
      }),
    );
    const limitBytes = Number.POSITIVE_INFINITY;
    storeBytes = await measureSnapshot(converted, { limitBytes, pause: () => Promise.resolve() });
    warnings = converter.warnings;
  });
  return { header, warnings, storeBytes };
}

export function describeRequirements(storeBytes: number): string {
  const { quota, memory } = getStoreRequirements(storeBytes);
  return (
    `The store takes ${formatMebibytes(storeBytes)}. Each server needs a quota of ` +
    `${formatMebibytes(quota)} and ${formatMebibytes(memory)} of memory, plus room for growth`
  );
}

/** Verifies an archive of either format, and returns its KV entries under a prefix. */
export async function readSnapshotEntries(
  archive: AsyncIterable<Uint8Array>,
  prefix: string,
): Promise<readonly RestoreEntry[]> {
  const entries: RestoreEntry[] = [];
  const prefixBytes = utf8ToByteString(prefix);
  const reader = new SnapshotRecordReader();
  await streamArchiveState(archive, async (state, header) => {
    checkStateFormat(header);
    const isConsul = header.stateFormat === undefined;
    const chunks = isConsul ? new ConsulStateConverter(header.index).convert(state) : state;
    for await (const chunk of chunks)
      for (const { name, body } of reader.push(chunk)) {
        if (name !== "kv") continue;
        const { key, value, flags, expiresAfterMs, session } = decodeKvRecord(body);
        if (!key.startsWith(prefixBytes)) continue;
        const names = { key: byteStringToUtf8(key), keyBytes: byteStringToBytes(key) };
        entries.push({ ...names, value: byteStringToBytes(value), flags, expiresAfterMs, session });
      }
  });
  return entries;
}

async function visitOwnRecords(
  state: AsyncIterable<Uint8Array>,
  visit: (record: SnapshotRecordInfo) => void,
): Promise<void> {
  const reader = new SnapshotRecordReader();
  for await (const chunk of state) {
    for (const record of reader.push(chunk))
      visit({
        type: record.name,
        sizeBytes: RECORD_HEADER_BYTES + record.body.length,
        getKey: () => getSnapshotRecordKey(record),
        toJson: () => formatSnapshotRecord(record),
      });
  }
}
