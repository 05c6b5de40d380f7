import { computeCrc32c, maskCrc32c } from "./crc32c.ts";

/*
 * LevelDB's log format (doc/log_format.md) consists of 32 KiB blocks. Each record has a checksum
 * (u32), length (u16), type (u8) and data. A record that does not fit is split into first, middle
 * and last fragments. A block's trailing bytes are unused if no header fits.
 */
const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
const FULL = 1;
const FIRST = 2;
const LAST = 4; // 3 is a middle fragment

export interface LogFileScanResult {
  /** The intact records before the first damaged one. */
  readonly records: readonly Buffer[];
  /** Byte offset of the first damaged record, or `undefined` if there is none. */
  readonly brokenAt: number | undefined;
}

/** Reads a LevelDB write-ahead log or manifest up to its first damaged record. */
export function scanLogFile(file: Buffer, from = 0): LogFileScanResult {
  const records: Buffer[] = [];
  let parts: Buffer[] = [];
  let recordAt = 0;
  for (let at = from; at < file.length; ) {
    const left = BLOCK_BYTES - (at % BLOCK_BYTES);
    if (left < HEADER_BYTES) {
      at += left;
      continue;
    }
    if (parts.length === 0) recordAt = at;
    const fragment = readFragment(file, at);
    const begins = fragment?.type === FULL || fragment?.type === FIRST;
    if (fragment === undefined || begins !== (parts.length === 0))
      return { records, brokenAt: recordAt };
    parts.push(fragment.data);
    if (fragment.type === FULL || fragment.type === LAST) {
      records.push(parts.length === 1 ? fragment.data : Buffer.concat(parts));
      parts = [];
    }
    at += HEADER_BYTES + fragment.data.length;
  }
  return { records, brokenAt: parts.length > 0 ? recordAt : undefined };
}

/**
 * Yields the first fragment of every valid record that starts after `from`, scanning each byte
 * offset.
 */
export function* findRecordsAfter(file: Buffer, from: number): Generator<Buffer> {
  for (let at = from + 1; at + HEADER_BYTES <= file.length; at++) {
    const type = file[at + 6];
    if (type !== FULL && type !== FIRST) continue;
    const fragment = readFragment(file, at);
    if (fragment !== undefined) yield fragment.data;
  }
}

/** Returns every intact record, including those after a damaged one, and where the damage starts. */
export function salvageLogFile(file: Buffer): LogFileScanResult {
  const first = scanLogFile(file);
  const runs = [first.records];
  for (let { brokenAt } = first; brokenAt !== undefined; ) {
    const [next] = findRecordsAfter(file, brokenAt);
    if (next === undefined) break;
    const scan = scanLogFile(file, next.byteOffset - file.byteOffset - HEADER_BYTES);
    runs.push(scan.records);
    brokenAt = scan.brokenAt;
  }
  return { records: runs.flat(), brokenAt: first.brokenAt };
}

/** Drops the header at the start of each block, which makes every record's data contiguous. */
export function joinLogBlocks(file: Buffer): Buffer {
  const parts: Buffer[] = [];
  for (let at = 0; at < file.length; at += BLOCK_BYTES)
    parts.push(file.subarray(at + HEADER_BYTES, at + BLOCK_BYTES));
  return Buffer.concat(parts);
}

function readFragment(
  file: Buffer,
  at: number,
): { readonly type: number; readonly data: Buffer } | undefined {
  const left = Math.min(file.length - at, BLOCK_BYTES - (at % BLOCK_BYTES));
  if (left < HEADER_BYTES) return undefined;
  const length = file.readUInt16LE(at + 4);
  const type = file[at + 6] ?? 0;
  if (type < FULL || type > LAST || HEADER_BYTES + length > left) return undefined;
  const checked = file.subarray(at + 6, at + HEADER_BYTES + length);
  if (maskCrc32c(computeCrc32c(checked)) !== file.readUInt32LE(at)) return undefined;
  return { type, data: checked.subarray(1) };
}
