import type { ByteString } from "../../../lib/util/byte-string.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { whole } from "../../../lib/util/shape.ts";
import type { KvEntry } from "../../../model/index.ts";

/** Of a key before its texts: lengths of key, value and session (four each), flags, lockIndex, createIndex, modifyIndex (eight each, the indexes as doubles). */
export const KV_HEAD_BYTES = 44;

/** A key from its record; its texts stand behind the fixed part in the order of their lengths. Throws `KvorumError` with code `corrupt`. */
export function decodeKv(body: Uint8Array): KvEntry {
  const row = Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  if (row.length < KV_HEAD_BYTES) throw new KvorumError("corrupt", "Cannot read snapshot: a key is cut short");
  const keyEnd = KV_HEAD_BYTES + row.readUInt32BE(0);
  const valueEnd = keyEnd + row.readUInt32BE(4);
  const sessionEnd = valueEnd + row.readUInt32BE(8);
  if (sessionEnd !== row.length) throw new KvorumError("corrupt", "Cannot read snapshot: the parts of a key do not add up");
  const flags = row.readBigUInt64BE(12);
  return {
    key: row.toString("latin1", KV_HEAD_BYTES, keyEnd) as ByteString,
    value: row.toString("latin1", keyEnd, valueEnd) as ByteString,
    // All zeros of the store are one.
    flags: flags === 0n ? 0n : flags,
    lockIndex: readWhole(row, 20),
    session: valueEnd === sessionEnd ? "" : row.toString("latin1", valueEnd, sessionEnd),
    createIndex: readWhole(row, 28),
    modifyIndex: readWhole(row, 36),
  };
}

/** Small numbers as V8's small integers: one double in this place would cost every row of the store a boxed number for each of its indexes. */
function readWhole(row: Buffer, at: number): number {
  const number = whole(row.readDoubleBE(at), "kv index");
  const small = number | 0;
  return small === number ? small : number;
}
