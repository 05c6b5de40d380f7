// Makes a loadable snapshot from one with damaged blocks, for a salvage.
import { type ByteString, byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { END_RECORD_TYPE, HEADER_RECORD_TYPE, SNAPSHOT_FORMAT_VERSION } from "./snapshot-format.ts";
import { RECORD_HEADER_BYTES, SnapshotChunkWriter } from "./snapshot-writer.ts";
import { decodeKvRecord, KV_HEADER_BYTES, KV_LIFETIME_BYTES } from "./tables/kv-record.ts";
import { StateTables } from "./tables/tables.ts";

/** The blocks of a snapshot in order, with `undefined` for each damaged one. */
export type SnapshotBlocks = readonly (Buffer | undefined)[];

export interface MendedSnapshot {
  readonly content: Uint8Array;
  /** The parts that no snapshot has, and those that were taken from another snapshot. */
  readonly missing: readonly string[];
  readonly borrowed: readonly string[];
}

interface RawRecord {
  readonly type: number;
  readonly body: Buffer;
}

/** Adjacent keys of a snapshot. It had no other key between `from` and `to`. */
interface KeyRun {
  readonly from: string;
  readonly to: string;
  readonly records: readonly RawRecord[];
}

interface IntactParts {
  /** The header and all other tables, which precede the keys. They are usable only together. */
  readonly tables: readonly RawRecord[] | undefined;
  readonly runs: readonly KeyRun[];
}

/** Sorts after every key, because a key has one byte per character. */
const AFTER_ALL_KEYS = "\u0100";
const OTHER_TABLES = "the catalog, sessions, ACLs and workloads";

/** Takes the intact parts of `base`, which ends at `raftIndex`, and the rest from `others`. */
export function mendSnapshot(
  base: SnapshotBlocks,
  others: readonly SnapshotBlocks[],
  raftIndex: number,
): MendedSnapshot {
  const { kv, receipts } = new StateTables();
  const kvType = kv.record;
  const own = findIntactParts(base, kvType);
  const donors = others.map((blocks) => findIntactParts(blocks, kvType));
  const missing: string[] = [];
  const borrowed: string[] = [];
  const donated = donors.find((donor) => donor.tables !== undefined)?.tables;
  // A newer snapshot's receipts would make the replay skip writes that these keys still lack.
  const tables = own.tables ?? donated?.filter(({ type }) => type !== receipts.record);
  if (own.tables === undefined) (tables === undefined ? missing : borrowed).push(OTHER_TABLES);
  const parts: (readonly RawRecord[])[] = [];
  let reached = "";
  for (const run of [...own.runs, { from: AFTER_ALL_KEYS, to: AFTER_ALL_KEYS, records: [] }]) {
    for (const donor of donors
      .flatMap(({ runs }) => runs)
      .sort((a, b) => (a.from < b.from ? -1 : 1))) {
      const [from, to] = [
        donor.from > reached ? donor.from : reached,
        donor.to < run.from ? donor.to : run.from,
      ];
      if (from >= to) continue;
      if (reached < from) missing.push(describeKeys(reached, from));
      parts.push(
        donor.records.filter((record) => getKey(record) > reached && getKey(record) < run.from),
      );
      borrowed.push(describeKeys(from, to));
      reached = to;
    }
    if (reached < run.from) missing.push(describeKeys(reached, run.from));
    parts.push(run.records);
    reached = run.to;
  }
  return { content: encodeSnapshot(tables, parts.flat(), raftIndex), missing, borrowed };
}

function encodeSnapshot(
  tables: IntactParts["tables"],
  keys: readonly RawRecord[],
  raftIndex: number,
): Uint8Array {
  const writer = new SnapshotChunkWriter();
  if (tables === undefined) {
    const index = keys.reduce(
      (last, { body }) => Math.max(last, decodeKvRecord(body).modifyIndex),
      raftIndex,
    );
    writer.add(HEADER_RECORD_TYPE, {
      format: SNAPSHOT_FORMAT_VERSION,
      index,
      ahead: index - raftIndex,
    });
  }
  for (const { type, body } of [...(tables ?? []), ...keys]) writer.addEncoded(type, [body]);
  writer.add(END_RECORD_TYPE, { records: writer.records });
  return writer.take();
}

function findIntactParts(blocks: SnapshotBlocks, kvType: number): IntactParts {
  let tables: IntactParts["tables"];
  const runs: KeyRun[] = [];
  for (const [number, bytes] of joinIntactBlocks(blocks).entries()) {
    const records = readRecords(bytes, number === 0 ? 0 : findKeyRecord(bytes, kvType));
    const start = records.findIndex(({ type }) => type === kvType || type === END_RECORD_TYPE);
    if (start < 0) continue;
    if (number === 0) tables = records.slice(0, start);
    const keys = records.filter(({ type }) => type === kvType);
    const isLast = records.at(-1)?.type !== kvType;
    runs.push({
      from: number === 0 ? "" : getKey(keys[0]),
      to: isLast ? AFTER_ALL_KEYS : getKey(keys.at(-1)),
      records: keys,
    });
  }
  return { tables, runs };
}

/** Returns the bytes between the damaged blocks. The first result starts with the snapshot. */
function joinIntactBlocks(blocks: SnapshotBlocks): Buffer[] {
  const groups: Buffer[][] = [[]];
  for (const block of blocks) {
    if (block === undefined) groups.push([]);
    else groups.at(-1)?.push(block);
  }
  return groups.map((group) => Buffer.concat(group));
}

function readRecords(bytes: Buffer, from: number): RawRecord[] {
  const records: RawRecord[] = [];
  for (let at = from; at + RECORD_HEADER_BYTES <= bytes.length; ) {
    const end = at + RECORD_HEADER_BYTES + bytes.readUInt32BE(at + 1);
    if (end > bytes.length) break;
    records.push({ type: bytes[at] ?? 0, body: bytes.subarray(at + RECORD_HEADER_BYTES, end) });
    at = end;
  }
  return records;
}

/** Finds the first key's record after damage. Its length is the sum of three lengths inside it. */
function findKeyRecord(bytes: Buffer, kvType: number): number {
  for (let at = 0; at + RECORD_HEADER_BYTES + KV_HEADER_BYTES <= bytes.length; at++) {
    if (bytes[at] !== kvType) continue;
    const body = at + RECORD_HEADER_BYTES;
    const textBytes =
      bytes.readUInt32BE(body) + bytes.readUInt32BE(body + 4) + bytes.readUInt32BE(body + 8);
    const extraBytes = bytes.readUInt32BE(at + 1) - KV_HEADER_BYTES - textBytes;
    if (extraBytes === 0 || extraBytes === KV_LIFETIME_BYTES) return at;
  }
  return bytes.length;
}

function getKey(record: RawRecord | undefined): string {
  return record === undefined ? "" : decodeKvRecord(record.body).key;
}

function describeKeys(after: string, before: string): string {
  const quote = (key: string): string => JSON.stringify(byteStringToUtf8(key as ByteString));
  const bounds = [
    ...(after === "" ? [] : [`after ${quote(after)}`]),
    ...(before === AFTER_ALL_KEYS ? [] : [`before ${quote(before)}`]),
  ];
  return bounds.length === 0 ? "all keys" : `the keys ${bounds.join(" and ")}`;
}
