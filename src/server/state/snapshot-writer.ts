import { encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { SNAPSHOT_CHUNK_BYTES } from "./limits.ts";
import { KV_HEADER_BYTES, KV_LIFETIME_BYTES, type KvRecord } from "./tables/kv-record.ts";

/**
 * A record header is a one-byte type and a four-byte big-endian length. The body is MessagePack,
 * except for KV entries (see `tables/kv-record.ts`).
 */
export const RECORD_HEADER_BYTES = 5;

/**
 * Appends snapshot records to a buffer that the caller takes in chunks. KV entries are written
 * directly, without intermediate objects.
 */
export class SnapshotChunkWriter {
  #buffer = Buffer.allocUnsafe(0);
  #size = 0;
  #records = 0;

  /** Number of buffered bytes that the caller has not yet retrieved. */
  get size(): number {
    return this.#size;
  }

  /** Number of records written. */
  get records(): number {
    return this.#records;
  }

  add(record: number, value: unknown): void {
    const body = encodeMsgpack(value);
    const at = this.#begin(record, body.length);
    this.#buffer.set(body, at);
  }

  /** Appends a record whose body is already encoded. */
  addEncoded(record: number, chunks: readonly Uint8Array[]): void {
    let length = 0;
    for (const chunk of chunks) length += chunk.length;
    let at = this.#begin(record, length);
    for (const piece of chunks) {
      this.#buffer.set(piece, at);
      at += piece.length;
    }
  }

  addKv(record: number, entry: KvRecord): void {
    const { key, value, session, expiresAfterMs } = entry;
    const size = KV_HEADER_BYTES + key.length + value.length + session.length;
    const head = this.#begin(record, size + (expiresAfterMs === undefined ? 0 : KV_LIFETIME_BYTES));
    const to = this.#buffer;
    to.writeUInt32BE(key.length, head);
    to.writeUInt32BE(value.length, head + 4);
    to.writeUInt32BE(session.length, head + 8);
    if (entry.flags === 0n) to.fill(0, head + 12, head + 20);
    else to.writeBigUInt64BE(entry.flags, head + 12);
    to.writeDoubleBE(entry.lockIndex, head + 20);
    to.writeDoubleBE(entry.createIndex, head + 28);
    to.writeDoubleBE(entry.modifyIndex, head + 36);
    const texts = head + KV_HEADER_BYTES;
    to.write(key, texts, "latin1");
    to.write(value, texts + key.length, "latin1");
    if (session !== "") to.write(session, texts + key.length + value.length, "latin1");
    if (expiresAfterMs !== undefined) to.writeDoubleBE(expiresAfterMs, head + size);
  }

  /** Returns the bytes written since the last call. The caller owns the buffer. */
  take(): Buffer {
    const chunk = this.#buffer.subarray(0, this.#size);
    this.#buffer = Buffer.allocUnsafe(0);
    this.#size = 0;
    return chunk;
  }

  /** Writes a record header and returns the offset of the body. */
  #begin(record: number, length: number): number {
    const at = this.#size;
    const end = at + RECORD_HEADER_BYTES + length;
    if (end > this.#buffer.length) this.#grow(end);
    this.#buffer[at] = record;
    this.#buffer.writeUInt32BE(length, at + 1);
    this.#size = end;
    this.#records += 1;
    return at + RECORD_HEADER_BYTES;
  }

  #grow(needed: number): void {
    const larger = Buffer.allocUnsafe(
      Math.max(needed, SNAPSHOT_CHUNK_BYTES + SNAPSHOT_CHUNK_BYTES / 8, this.#buffer.length * 2),
    );
    this.#buffer.copy(larger, 0, 0, this.#size);
    this.#buffer = larger;
  }
}
