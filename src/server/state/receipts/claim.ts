// A claim says which write a log entry completes. It lies between the entry's stamp and its command:
// a marker byte, the claim's length in four bytes, the fields of the write's ID, and a note.
import { assert } from "../../../lib/util/assert.ts";
import {
  MAX_EPOCH_LENGTH,
  WRITER_KINDS,
  WRITER_LENGTH,
  type WriteId,
} from "../../../model/index.ts";

export interface WriteClaim {
  readonly id: Omit<WriteId, "isRepeat">;
  /** Extra data for the response to a retry, encoded as Latin-1. */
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

/** Consecutive entries nearly always have the same epoch, and then share this string. */
let lastEpoch = "";

/** Returns the number of bytes that `writeClaim` writes. */
export function measureClaim({ note }: WriteClaim): number {
  return NOTE_AT + note.length;
}

export function writeClaim(entry: Uint8Array, start: number, claim: WriteClaim): void {
  const { id, note } = claim;
  assert(
    id.writer.length === WRITER_LENGTH && id.epoch.length <= MAX_EPOCH_LENGTH,
    "a write ID fits the fixed fields of a claim",
  );
  const bytes = asBuffer(entry);
  bytes[start] = MARKER;
  bytes.writeUInt32BE(measureClaim(claim), start + LENGTH_AT);
  bytes[start + KIND_AT] = WRITER_KINDS.indexOf(id.kind);
  bytes.writeDoubleBE(id.sequence, start + SEQUENCE_AT);
  bytes.writeDoubleBE(id.index, start + INDEX_AT);
  writeText(bytes, start + WRITER_AT, id.writer);
  writeText(bytes, start + EPOCH_AT, id.epoch.padEnd(MAX_EPOCH_LENGTH));
  if (note !== "") bytes.write(note, start + NOTE_AT, "latin1");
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
    epoch: readEpoch(bytes, start + EPOCH_AT),
    index: bytes.readDoubleBE(start + INDEX_AT),
  };
  return { id, note: bytes.toString("latin1", start + NOTE_AT, skipClaim(bytes, start)) };
}

/** Copies a short text, which is faster than a native call. */
function writeText(bytes: Buffer, start: number, text: string): void {
  for (let at = 0; at < text.length; at++) bytes[start + at] = text.charCodeAt(at);
}

function readEpoch(bytes: Buffer, start: number): string {
  let at = 0;
  while (at < MAX_EPOCH_LENGTH && bytes[start + at] === lastEpoch.charCodeAt(at)) at++;
  if (at < MAX_EPOCH_LENGTH)
    lastEpoch = bytes.toString("latin1", start, start + MAX_EPOCH_LENGTH).trimEnd();
  return lastEpoch;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
