/**
 * The LevelDB key of the log's metadata (head) record. This key sorts after all entry keys.
 * Otherwise, each new LevelDB table would overlap the key range of older entries and trigger their
 * compaction.
 */
export const LOG_METADATA_KEY = Buffer.from([0xff]);

/**
 * The location string used as additional authenticated data when encrypting the log's head record.
 */
export const LOG_METADATA_AAD = "log head";

/** Encodes an index as eight big-endian bytes, because LevelDB sorts keys bytewise. */
export function encodeLogEntryKey(index: number): Buffer {
  const key = Buffer.allocUnsafe(8);
  key.writeUInt16BE(0, 0);
  key.writeUIntBE(index, 2, 6);
  return key;
}

/** Returns the index in an entry key, or `undefined` if it is not an entry key. */
export function parseEntryKey(key: Buffer): number | undefined {
  return key.length === 8 && key.readUInt16BE(0) === 0 ? key.readUIntBE(2, 6) : undefined;
}
