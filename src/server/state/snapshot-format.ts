import { KvorumError } from "../../lib/util/errors.ts";
import { maxSnapshotRecordBytes } from "./limits.ts";
import { LOG_VERSION } from "./log-version.ts";
import { HEAD_BYTES } from "./snapshot-writer.ts";
import { Tables } from "./tables/tables.ts";

/**
 * The newest snapshot format. A reader refuses newer ones. Format 1 holds log versions 0 and 1;
 * from then on, the format is the cluster version at the time of the snapshot.
 */
export const SNAPSHOT_FORMAT = LOG_VERSION;

/**
 * What the records are, each with its number, for ever: append only. Those of tables have theirs in the tables' definitions (`tables`), and stand in the
 * order of the tables between these. Snapshots of versions that did not know a table have none of it.
 */
export const HEADER = 1;
/** A piece of a restore that has begun and not ended. */
export const STAGED = 12;
/** Last of all: how many records there were, so that a snapshot that was cut short is seen. */
export const END = 255;

/** Numbers to names: those of the tables, and three more. */
const NAMES: ReadonlyMap<number, string> = new Map([
  [HEADER, "header"],
  [STAGED, "staged"],
  [END, "end"],
  ...new Tables().stored.map(([name, { record }]) => [record, name] as const),
]);

export interface SnapshotRecord {
  readonly number: number;
  /** Of its table, or `header`, `staged` or `end`. */
  readonly name: string;
  readonly body: Buffer;
}

/** Cuts a stream of bytes, however it comes in, into records. Throws `KvorumError` with code `corrupt`. */
export class RecordReader {
  #pending: Buffer = Buffer.alloc(0);

  /** Takes more bytes; gives the records that are whole now. */
  *push(chunk: Uint8Array): Generator<SnapshotRecord> {
    const more = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength);
    let bytes = this.#pending.length === 0 ? more : Buffer.concat([this.#pending, more]);
    while (bytes.length >= HEAD_BYTES) {
      const length = bytes.readUInt32BE(1);
      if (length > maxSnapshotRecordBytes) throw new KvorumError("corrupt", `Cannot read snapshot: a record of ${length} bytes`);
      const size = HEAD_BYTES + length;
      if (bytes.length < size) break;
      const number = bytes[0] ?? 0;
      const name = NAMES.get(number);
      if (name === undefined) throw new KvorumError("corrupt", `Cannot read snapshot: unknown record ${number}`);
      yield { number, name, body: bytes.subarray(HEAD_BYTES, size) };
      bytes = bytes.subarray(size);
    }
    this.#pending = bytes;
  }

  /** Bytes that belong to no whole record yet. */
  get pendingBytes(): number {
    return this.#pending.length;
  }
}
