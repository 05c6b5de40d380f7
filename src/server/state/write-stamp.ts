// A log entry can start with a stamp, which says when and for whom the leader proposed it: a marker
// byte, the time in six bytes, the length of the writer, and the writer. With a message, a second
// marker, its length in two bytes and its UTF-8 come next. A claim or the command follows.
import type { WriteClaim } from "./receipts/claim.ts";

export interface WriteStamp {
  /** The leader's wall clock in Unix milliseconds, or 0 if the entry has no stamp. */
  readonly timeMs: number;
  /**
   * The accessor ID of the caller's token, which is empty without ACLs and for the leader's own
   * writes. In a bulk write of keys, a label follows it (`server/history/change-label.ts`).
   */
  readonly writer: string;
  /** The caller's reason for a change of keys. It needs `REPLAY_RULES.attribution`. */
  readonly message?: string | undefined;
  /** Written after the stamp. `readStamp` does not return it. */
  readonly claim?: WriteClaim | undefined;
}

export const NO_STAMP: WriteStamp = { timeMs: 0, writer: "" };

/** No command may have these numbers. */
const MARKER = 0x7f;
const MESSAGE_MARKER = 0x7d;
const MESSAGE_HEADER_BYTES = 3;
const TIME_BYTES = 6;
const HEADER_BYTES = TIME_BYTES + 2;
const MAX_WRITER_LENGTH = 0xff;

/** Consecutive entries usually have the same writer and time, and then share these objects. */
let lastStamp = NO_STAMP;
let lastWriter = { text: "", bytes: Buffer.alloc(0) };

/** Returns the number of bytes that `writeStamp` writes. */
export function measureStamp({ writer, message }: WriteStamp): number {
  const messageBytes =
    message === undefined ? 0 : MESSAGE_HEADER_BYTES + Buffer.byteLength(message);
  return HEADER_BYTES + Math.min(writer.length, MAX_WRITER_LENGTH) + messageBytes;
}

export function writeStamp(entry: Uint8Array, stamp: WriteStamp): void {
  const length = Math.min(stamp.writer.length, MAX_WRITER_LENGTH);
  if (stamp.message !== undefined) {
    const text = Buffer.from(stamp.message);
    entry.set([MESSAGE_MARKER, text.length >> 8, text.length & 0xff], HEADER_BYTES + length);
    entry.set(text, HEADER_BYTES + length + MESSAGE_HEADER_BYTES);
  }
  entry[0] = MARKER;
  for (let at = TIME_BYTES, rest = stamp.timeMs; at > 0; at--, rest = Math.floor(rest / 256))
    entry[at] = rest & 0xff;
  entry[HEADER_BYTES - 1] = length;
  if (length === 0) return;
  if (stamp.writer !== lastWriter.text) cacheWriter(stamp.writer.slice(0, length));
  entry.set(lastWriter.bytes, HEADER_BYTES);
}

/** Returns the offset after an entry's stamp, or 0 if it has none. */
export function skipStamp(entry: Uint8Array): number {
  const end = skipWriter(entry);
  if (!hasMessage(entry)) return end;
  return end + MESSAGE_HEADER_BYTES + ((entry[end + 1] ?? 0) << 8) + (entry[end + 2] ?? 0);
}

export function hasMessage(entry: Uint8Array): boolean {
  return entry[0] === MARKER && entry[skipWriter(entry)] === MESSAGE_MARKER;
}

function skipWriter(entry: Uint8Array): number {
  return entry[0] === MARKER ? HEADER_BYTES + (entry[HEADER_BYTES - 1] ?? 0) : 0;
}

export function readStamp(entry: Uint8Array): WriteStamp {
  const end = skipWriter(entry);
  if (end === 0) return NO_STAMP;
  let timeMs = 0;
  for (let at = 1; at <= TIME_BYTES; at++) timeMs = timeMs * 256 + (entry[at] ?? 0);
  const writer = end === HEADER_BYTES ? "" : readWriter(entry, end);
  if (entry[end] === MESSAGE_MARKER) {
    const bytes = Buffer.from(entry.buffer, entry.byteOffset, skipStamp(entry));
    return { timeMs, writer, message: bytes.toString("utf8", end + MESSAGE_HEADER_BYTES) };
  }
  if (timeMs !== lastStamp.timeMs || writer !== lastStamp.writer) lastStamp = { timeMs, writer };
  return lastStamp;
}

function readWriter(entry: Uint8Array, end: number): string {
  const { bytes } = lastWriter;
  let isCached = bytes.length === end - HEADER_BYTES;
  for (let at = HEADER_BYTES; isCached && at < end; at++)
    isCached = entry[at] === bytes[at - HEADER_BYTES];
  if (!isCached)
    cacheWriter(Buffer.from(entry.buffer, entry.byteOffset, end).toString("latin1", HEADER_BYTES));
  return lastWriter.text;
}

function cacheWriter(writer: string): void {
  const bytes = Buffer.from(writer, "latin1");
  // Decoding gives the text that every other server reads.
  lastWriter = { text: bytes.toString("latin1"), bytes };
}
