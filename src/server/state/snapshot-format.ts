import { ByteCollector } from "../../lib/util/byte-collector.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { LOG_VERSION } from "../../model/index.ts";
import { MAX_SNAPSHOT_RECORD_BYTES } from "./limits.ts";
import { RECORD_HEADER_BYTES } from "./snapshot-writer.ts";
import { StateTables } from "./tables/tables.ts";

/**
 * The newest snapshot format version that this build can read. Newer snapshots are rejected. Format
 * 1 covers log versions 0 and 1. From format 2 on, the format number is the cluster version at the
 * time of the snapshot.
 */
export const SNAPSHOT_FORMAT_VERSION = LOG_VERSION;

/**
 * Record type numbers are append-only. Each table declares its number in its definition. Table
 * records follow the header, in table order. A snapshot that was written before a table existed has
 * no records for that table.
 */
export const HEADER_RECORD_TYPE = 1;
/** Record type of a chunk that belongs to a restore in progress. */
export const STAGED_RESTORE_RECORD_TYPE = 12;
/** Record type of a lock delay that had not ended. */
export const LOCK_DELAY_RECORD_TYPE = 16;
/** Record type of the final record, which holds the record count so that truncation is detected. */
export const END_RECORD_TYPE = 255;

/** Maps record type numbers to names. */
const RECORD_NAMES: ReadonlyMap<number, string> = new Map([
  [HEADER_RECORD_TYPE, "header"],
  [STAGED_RESTORE_RECORD_TYPE, "staged"],
  [LOCK_DELAY_RECORD_TYPE, "lockDelays"],
  [END_RECORD_TYPE, "end"],
  ...new StateTables().stored.map(([name, { record }]) => [record, name] as const),
]);

export interface SnapshotRecord {
  readonly number: number;
  /** The table name, or `header`, `staged`, `lockDelays` or `end`. */
  readonly name: string;
  readonly body: Buffer;
}

/**
 * Splits an arbitrarily chunked byte stream into records. Throws `KvorumError` with code `corrupt`.
 */
export class SnapshotRecordReader {
  readonly #pending = new ByteCollector();
  /** The size of the incomplete record. Waiting for it avoids copying it for every chunk. */
  #neededBytes = 0;

  /** Consumes a chunk and yields the records that are now complete. */
  *push(chunk: Uint8Array): Generator<SnapshotRecord> {
    this.#pending.add(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength));
    if (this.#pending.size < this.#neededBytes) return;
    this.#neededBytes = 0;
    let bytes = this.#pending.take();
    while (bytes.length >= RECORD_HEADER_BYTES) {
      const length = bytes.readUInt32BE(1);
      if (length > MAX_SNAPSHOT_RECORD_BYTES)
        throw new KvorumError(
          "corrupt",
          `Cannot read snapshot: a record of ${length} bytes exceeds the size limit`,
        );
      const size = RECORD_HEADER_BYTES + length;
      if (bytes.length < size) {
        this.#neededBytes = size;
        break;
      }
      const number = bytes[0] ?? 0;
      const name = RECORD_NAMES.get(number);
      if (name === undefined)
        throw new KvorumError("corrupt", `Cannot read snapshot: unknown record ${number}`);
      yield { number, name, body: bytes.subarray(RECORD_HEADER_BYTES, size) };
      bytes = bytes.subarray(size);
    }
    this.#pending.add(bytes);
  }

  /** Number of buffered bytes that do not yet form a complete record. */
  get pendingBytes(): number {
    return this.#pending.size;
  }
}
