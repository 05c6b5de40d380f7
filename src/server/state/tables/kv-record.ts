import type { ByteString } from "../../../lib/util/byte-string.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { Exhaustive } from "../../../lib/util/objects.ts";
import { integerSchema } from "../../../lib/util/schema.ts";
import type { KvEntry } from "../../../model/index.ts";

/** The fields that `addKv` of the snapshot writer encodes, and `decodeKvRecord` decodes. */
export type KvRecord = Exhaustive<
  KvEntry,
  | "key"
  | "value"
  | "flags"
  | "lockIndex"
  | "session"
  | "createIndex"
  | "modifyIndex"
  | "expiresAfterMs"
>;

/**
 * Size of a KV record's fixed header: the key, value and session lengths (4 bytes each), then
 * flags, lockIndex, createIndex and modifyIndex (8 bytes each, indexes as doubles).
 */
export const KV_HEADER_BYTES = 44;
/** Size of the lifetime, a double that ends the record of a key that expires. */
export const KV_LIFETIME_BYTES = 8;

/**
 * Decodes a KV record. The key, value and session follow the header in that order. Throws
 * `KvorumError` with code `corrupt`.
 */
export function decodeKvRecord(body: Uint8Array): KvEntry {
  const row = Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  if (row.length < KV_HEADER_BYTES)
    throw new KvorumError("corrupt", "Cannot read snapshot: a key is cut short");
  const keyEnd = KV_HEADER_BYTES + row.readUInt32BE(0);
  const valueEnd = keyEnd + row.readUInt32BE(4);
  const sessionEnd = valueEnd + row.readUInt32BE(8);
  const hasLifetime = sessionEnd + KV_LIFETIME_BYTES === row.length;
  if (sessionEnd !== row.length && !hasLifetime)
    throw new KvorumError(
      "corrupt",
      "Cannot read snapshot: the field lengths of a KV record do not match its size",
    );
  const flags = row.readBigUInt64BE(12);
  const entry: KvRecord = {
    key: row.toString("latin1", KV_HEADER_BYTES, keyEnd) as ByteString,
    value: row.toString("latin1", keyEnd, valueEnd) as ByteString,
    // Share one `0n` instance among all entries.
    flags: flags === 0n ? 0n : flags,
    lockIndex: readInteger(row, 20),
    session: valueEnd === sessionEnd ? "" : row.toString("latin1", valueEnd, sessionEnd),
    createIndex: readInteger(row, 28),
    modifyIndex: readInteger(row, 36),
  };
  return hasLifetime ? { expiresAfterMs: readInteger(row, sessionEnd), ...entry } : entry;
}

/**
 * Reads an integer and returns it as a V8 small integer (Smi) if it fits. If even one entry stored
 * an index as a double, V8 would box that field in every entry.
 */
function readInteger(row: Buffer, at: number): number {
  const number = integerSchema(row.readDoubleBE(at), "kv index");
  const small = number | 0;
  return small === number ? small : number;
}
