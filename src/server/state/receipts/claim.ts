// A claim says which write a log entry completes. It lies between the entry's stamp and its command:
// a marker byte, the claim's length in four bytes, the fields of the write's ID, and a note.
import {
  MAX_EPOCH_LENGTH,
  WRITER_KINDS,
  WRITER_LENGTH,
  type WriteId,
} from "../../../model/index.ts";

export interface WriteClaim {
  readonly id: Omit<WriteId, "isRepeat">;
  /** What a repeat needs besides the command's result, with one byte per character. */
  readonly note: string;
}

/** No command may have this number. */
const MARKER = 0x7e;
const LENGTH_AT = 1;
const KIND_AT = 5;
const SEQUENCE_AT = 6;
const INDEX_AT = 14;
const WRITER_AT = 22;
const EPOCH_AT = WRITER_AT + WRITER_LENGTH;
const NOTE_AT = EPOCH_AT + MAX_EPOCH_LENGTH;

/** Returns the number of bytes that `writeClaim` writes. */
export function measureClaim({ note }: WriteClaim): number {
  return NOTE_AT + note.length;
}

export function writeClaim(entry: Uint8Array, start: number, claim: WriteClaim): void {
  const { id, note } = claim;
  const bytes = asBuffer(entry);
  bytes[start] = MARKER;
  bytes.writeUInt32BE(measureClaim(claim), start + LENGTH_AT);
  bytes[start + KIND_AT] = WRITER_KINDS.indexOf(id.kind);
  bytes.writeDoubleBE(id.sequence, start + SEQUENCE_AT);
  bytes.writeDoubleBE(id.index, start + INDEX_AT);
  bytes.write(id.writer + id.epoch.padEnd(MAX_EPOCH_LENGTH) + note, start + WRITER_AT, "latin1");
}

/** Returns the offset after the claim at `start`, or `start` itself if there is none. */
export function skipClaim(entry: Uint8Array, start: number): number {
  return entry[start] === MARKER ? start + asBuffer(entry).readUInt32BE(start + LENGTH_AT) : start;
}

export function readClaim(entry: Uint8Array, start: number): WriteClaim | undefined {
  if (entry[start] !== MARKER) return undefined;
  const bytes = asBuffer(entry);
  const id = {
    kind: WRITER_KINDS[bytes[start + KIND_AT] ?? 0] ?? "slot",
    writer: bytes.toString("latin1", start + WRITER_AT, start + EPOCH_AT),
    sequence: bytes.readDoubleBE(start + SEQUENCE_AT),
    epoch: bytes.toString("latin1", start + EPOCH_AT, start + NOTE_AT).trimEnd(),
    index: bytes.readDoubleBE(start + INDEX_AT),
  };
  return { id, note: bytes.toString("latin1", start + NOTE_AT, skipClaim(bytes, start)) };
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
