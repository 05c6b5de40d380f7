// Writes and reads the parts of LevelDB's file formats that the simulated database needs.

import { computeCrc32c, maskCrc32c } from "../../../../src/cluster/storage/level/crc32c.ts";
import { VarintReader } from "../../../../src/cluster/storage/level/varint.ts";

const LOG_BLOCK_BYTES = 32 * 1024;
const LOG_HEADER_BYTES = 7;
const FRAGMENT = { full: 1, first: 2, middle: 3, last: 4 } as const;
const BATCH_HEADER_BYTES = 12;
const DELETION = 0;
const VALUE = 1;
/** A table's key ends with the row's type and sequence number. */
const KEY_TRAILER_BYTES = 8;
const ROWS_PER_BLOCK = 16;
const FOOTER_HANDLES_BYTES = 40;
const TABLE_MAGIC = Buffer.from("57fb808b247547db", "hex");
const TAG = { comparator: 1, log: 2, nextFile: 3, sequence: 4, deletedFile: 6, newFile: 7 };

/** One version of a key. A deletion has no value. */
export interface Row {
  readonly key: Buffer;
  readonly value: Buffer | undefined;
  readonly sequence: number;
}

export interface TableInfo {
  readonly number: number;
  readonly sizeBytes: number;
  readonly first: Row;
  readonly last: Row;
}

/** Frames a record for a write-ahead log or a manifest that has `fileBytes` so far. */
export function encodeLogRecord(record: Buffer, fileBytes: number): Buffer {
  const parts: Buffer[] = [];
  let room = LOG_BLOCK_BYTES - (fileBytes % LOG_BLOCK_BYTES);
  if (room < LOG_HEADER_BYTES) {
    parts.push(Buffer.alloc(room));
    room = LOG_BLOCK_BYTES;
  }
  for (let at = 0, isFirst = true; at < record.length; isFirst = false, room = LOG_BLOCK_BYTES) {
    const data = record.subarray(at, at + room - LOG_HEADER_BYTES);
    at += data.length;
    const header = Buffer.allocUnsafe(LOG_HEADER_BYTES);
    if (at === record.length) header[6] = isFirst ? FRAGMENT.full : FRAGMENT.last;
    else header[6] = isFirst ? FRAGMENT.first : FRAGMENT.middle;
    header.writeUInt16LE(data.length, 4);
    header.writeUInt32LE(maskCrc32c(computeCrc32c(data, computeCrc32c(header.subarray(6)))));
    parts.push(header, data);
  }
  return Buffer.concat(parts);
}

/** Encodes rows with consecutive sequence numbers as a write batch. */
export function encodeBatch(rows: readonly Row[]): Buffer {
  const header = Buffer.allocUnsafe(BATCH_HEADER_BYTES).fill(0);
  header.writeUIntLE(rows[0]?.sequence ?? 0, 0, 6);
  header.writeUInt32LE(rows.length, 8);
  const fields: Field[] = [header];
  for (const { key, value } of rows) {
    if (value === undefined) fields.push(DELETION, key.length, key);
    else fields.push(VALUE, key.length, key, value.length, value);
  }
  return encodeFields(fields);
}

export function* decodeBatch(record: Buffer): Generator<Row> {
  const reader = new VarintReader(record, BATCH_HEADER_BYTES);
  for (let sequence = record.readUIntLE(0, 6); !reader.ended; sequence++) {
    const type = reader.number();
    yield { key: reader.text(), value: type === VALUE ? reader.text() : undefined, sequence };
  }
}

/** Encodes a manifest record. All tables are on level 0. */
export function encodeVersionEdit(edit: {
  readonly logNumber: number;
  readonly nextNumber: number;
  readonly sequence: number;
  readonly removed: readonly number[];
  readonly added: TableInfo | undefined;
}): Buffer {
  const { logNumber, nextNumber, sequence, removed, added } = edit;
  const comparator = Buffer.from("leveldb.BytewiseComparator");
  const fields: Field[] = [TAG.comparator, comparator.length, comparator];
  fields.push(TAG.log, logNumber, TAG.nextFile, nextNumber, TAG.sequence, sequence);
  for (const number of removed) fields.push(TAG.deletedFile, 0, number);
  if (added !== undefined) {
    fields.push(TAG.newFile, 0, added.number, added.sizeBytes);
    for (const key of [added.first, added.last].map(encodeTableKey)) fields.push(key.length, key);
  }
  return encodeFields(fields);
}

/** Encodes sorted rows as an uncompressed table. */
export function encodeTable(rows: readonly Row[]): Buffer {
  const parts: Buffer[] = [];
  let offset = 0;
  const addBlock = (pairs: readonly Pair[]): Buffer => {
    const fields = pairs.flatMap(([key, value]) => [0, key.length, value.length, key, value]);
    // One restart point at offset 0, the number of restart points, and "not compressed".
    const block = encodeFields([...fields, Buffer.of(0, 0, 0, 0, 1, 0, 0, 0, 0)]);
    const checksum = Buffer.alloc(4);
    checksum.writeUInt32LE(maskCrc32c(computeCrc32c(block)));
    parts.push(block, checksum);
    const handle = encodeFields([offset, block.length - 1]);
    offset += block.length + checksum.length;
    return handle;
  };
  const index: Pair[] = [];
  const pending: Pair[] = [];
  for (const row of rows) {
    const key = encodeTableKey(row);
    pending.push([key, row.value ?? Buffer.alloc(0)]);
    if (pending.length === ROWS_PER_BLOCK || row === rows.at(-1))
      index.push([key, addBlock(pending.splice(0))]);
  }
  const handles = Buffer.concat([addBlock([]), addBlock(index)], FOOTER_HANDLES_BYTES);
  return Buffer.concat([...parts, handles, TABLE_MAGIC]);
}

/** Reads a table without verifying checksums, as LevelDB does. Throws if it is malformed. */
export function* decodeTable(file: Buffer): Generator<Row> {
  if (!file.subarray(-TABLE_MAGIC.length).equals(TABLE_MAGIC)) throw new Error("bad magic number");
  const footer = new VarintReader(file, file.length - TABLE_MAGIC.length - FOOTER_HANDLES_BYTES);
  footer.number(); // Skip the offset and the size of the meta index.
  footer.number();
  for (const [, handle] of decodeBlock(file, footer))
    for (const [key, value] of decodeBlock(file, new VarintReader(handle))) {
      const end = key.length - KEY_TRAILER_BYTES;
      const sequence = key.readUInt32LE(end + 1);
      yield { key: key.subarray(0, end), value: key[end] === VALUE ? value : undefined, sequence };
    }
}

type Pair = readonly [key: Buffer, value: Buffer];

function* decodeBlock(file: Buffer, handle: VarintReader): Generator<Pair> {
  const block = new VarintReader(file, handle.number()).bytes(handle.number());
  const restarts = block.readUInt32LE(block.length - 4);
  const reader = new VarintReader(block.subarray(0, -4 * (restarts + 1)));
  for (let key = Buffer.alloc(0); !reader.ended; ) {
    const [sharedBytes, keyBytes, valueBytes] = [reader.number(), reader.number(), reader.number()];
    key = Buffer.concat([key.subarray(0, sharedBytes), reader.bytes(keyBytes)]);
    yield [key, reader.bytes(valueBytes)];
  }
}

function encodeTableKey({ key, value, sequence }: Row): Buffer {
  const encoded = Buffer.concat([key], key.length + KEY_TRAILER_BYTES);
  encoded[key.length] = value === undefined ? DELETION : VALUE;
  encoded.writeUIntLE(sequence, key.length + 1, 6);
  return encoded;
}

/** A varint or raw bytes. */
type Field = number | Buffer;

function encodeFields(fields: readonly Field[]): Buffer {
  let maxBytes = 0;
  for (const field of fields) maxBytes += typeof field === "number" ? 8 : field.length;
  const bytes = Buffer.allocUnsafe(maxBytes);
  let at = 0;
  for (let field of fields) {
    if (typeof field !== "number") {
      at += field.copy(bytes, at);
      continue;
    }
    for (; field >= 0x80; field = Math.floor(field / 0x80)) bytes[at++] = (field % 0x80) | 0x80;
    bytes[at++] = field;
  }
  return bytes.subarray(0, at);
}
