import type { ByteString } from "../../lib/util/byte-string.ts";
import { decodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { checkMsgpack } from "../../lib/util/encoding/msgpack-check.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  bytesSchema,
  integerSchema,
  list,
  optional,
  record,
  stringSchema,
} from "../../lib/util/schema.ts";
import type { LockDelay } from "./events.ts";
import { SNAPSHOT_CHUNK_BYTES } from "./limits.ts";
import { REPLAY_RULES } from "./replay-rules.ts";
import {
  END_RECORD_TYPE,
  HEADER_RECORD_TYPE,
  LOCK_DELAY_RECORD_TYPE,
  SNAPSHOT_FORMAT_VERSION,
  type SnapshotRecord,
  SnapshotRecordReader,
  STAGED_RESTORE_RECORD_TYPE,
} from "./snapshot-format.ts";
import { RECORD_HEADER_BYTES, SnapshotChunkWriter } from "./snapshot-writer.ts";
import type { SnapshotTable } from "./tables/table.ts";
import { StateTables } from "./tables/tables.ts";

/**
 * A point-in-time view of the state that can be serialized while writes continue. Implements Raft's
 * `StateSnapshot` interface.
 */
export interface StateSnapshot {
  /**
   * Yields chunks of about 64 KiB (more for a large row). Each takes a millisecond or two to
   * produce.
   */
  chunks(): Iterable<Uint8Array>;
  /** Releases the frozen tree nodes and ends `chunks`. */
  release(): void;
}

interface Header {
  readonly format: number;
  /** Index of the last command in the snapshot. */
  readonly index: number;
  /** The offset that is added to Raft indexes to obtain state indexes. See `StateStore`. */
  readonly ahead: number;
  readonly epoch?: string | undefined;
  readonly earlierEpochs?: readonly string[] | undefined;
  readonly logHash?: number | undefined;
  /** The Unix time of the last command, in milliseconds. */
  readonly lastWriteMs?: number | undefined;
}
interface Staged {
  readonly id: string;
  readonly bytes: Uint8Array;
}
const headerSchema = record<Header>({
  format: integerSchema,
  index: integerSchema,
  ahead: (value, path) => (value === undefined ? 0 : integerSchema(value, path)),
  epoch: optional(stringSchema),
  earlierEpochs: optional(list(stringSchema)),
  logHash: optional(integerSchema),
  lastWriteMs: optional(integerSchema),
});
const formatSchema = record<Pick<Header, "format">>({ format: integerSchema });
const stagedSchema = record<Staged>({ id: stringSchema, bytes: bytesSchema });
const lockDelaySchema = record<LockDelay>({
  key: (value, path) => stringSchema(value, path) as ByteString,
  delayNs: integerSchema,
});
const endSchema = record<{ readonly records: number }>({ records: integerSchema });

/** Takes a snapshot synchronously by freezing the roots of the trees. */
export function takeSnapshot(
  tables: StateTables,
  at: {
    readonly index: number;
    readonly ahead: number;
    readonly staged: readonly Staged[];
    readonly lockDelays?: readonly LockDelay[] | undefined;
    readonly clusterVersion: number;
    readonly epoch?: string;
    readonly earlierEpochs?: readonly string[];
    readonly logHash?: number | undefined;
    readonly lastWriteMs?: number;
  },
): StateSnapshot {
  const { index, ahead, staged, lockDelays = [], clusterVersion, epoch = "" } = at;
  const { logHash, lastWriteMs, earlierEpochs = [] } = at;
  let sections: readonly ((to: SnapshotChunkWriter) => Iterable<unknown>)[] | undefined = [
    ...tables.stored.map(([, table]) => table.freeze()),
    writeRecords(STAGED_RESTORE_RECORD_TYPE, staged),
    writeRecords(
      LOCK_DELAY_RECORD_TYPE,
      clusterVersion < REPLAY_RULES.storedLockDelays ? [] : lockDelays,
    ),
  ];
  return {
    *chunks() {
      const writer = new SnapshotChunkWriter();
      writer.add(HEADER_RECORD_TYPE, {
        format: Math.max(1, clusterVersion),
        index,
        ahead,
        ...(epoch !== "" && { epoch }),
        ...(earlierEpochs.length > 0 && { earlierEpochs }),
        ...(logHash !== undefined && { logHash, lastWriteMs }),
      } satisfies Header);
      for (const write of sections ?? []) {
        for (const _ of write(writer)) {
          if (sections === undefined) return;
          if (writer.size >= SNAPSHOT_CHUNK_BYTES) yield writer.take();
        }
      }
      writer.add(END_RECORD_TYPE, { records: writer.records });
      yield writer.take();
    },
    release() {
      sections = undefined;
    },
  };
}

function writeRecords(
  type: number,
  records: readonly unknown[],
): (to: SnapshotChunkWriter) => Iterable<unknown> {
  return function* (to) {
    for (const body of records) {
      to.add(type, body);
      yield;
    }
  };
}

/**
 * Builds tables from the records of a snapshot, one by one. Throws `KvorumError` with code
 * `corrupt`.
 */
export class SnapshotLoader {
  readonly #tables: ReadonlyMap<number, SnapshotTable>;
  #records = 0;
  #header: Header | undefined;
  /** Chunks of a restore that was in progress. */
  readonly staged: Staged[] = [];
  readonly #onLockDelay: ((delay: LockDelay) => void) | undefined;
  #ended = false;

  constructor(tables: StateTables, onLockDelay?: (delay: LockDelay) => void) {
    this.#onLockDelay = onLockDelay;
    this.#tables = new Map(tables.stored.map(([, table]) => [table.record, table]));
  }

  add({ number, name, body }: SnapshotRecord): void {
    if (this.#ended) throw corruptSnapshotError("unexpected data after the end record");
    if ((number === HEADER_RECORD_TYPE) !== (this.#records === 0))
      throw corruptSnapshotError("the header is missing or misplaced");
    this.#records += 1;
    const table = this.#tables.get(number);
    if (table !== undefined) table.load(body, name);
    else if (number === HEADER_RECORD_TYPE) this.#header = decodeHeader(body);
    else if (number === STAGED_RESTORE_RECORD_TYPE)
      this.staged.push(stagedSchema(decodeMsgpack(body), "staged"));
    else if (number === LOCK_DELAY_RECORD_TYPE)
      this.#onLockDelay?.(lockDelaySchema(decodeMsgpack(body), name));
    else this.#end(body);
  }

  /** Counts a record that the caller has handled itself. */
  skip(): void {
    this.#records += 1;
  }

  /** Checks that the snapshot is complete and returns its header. */
  finish(pendingBytes: number): Header {
    if (!this.#ended || pendingBytes > 0 || this.#header === undefined)
      throw corruptSnapshotError("it is cut short");
    return this.#header;
  }

  #end(body: Uint8Array): void {
    const { records } = endSchema(decodeMsgpack(body), "end");
    if (records !== this.#records - 1)
      throw corruptSnapshotError(`it has ${this.#records - 1} records instead of ${records}`);
    this.#ended = true;
  }
}

/**
 * Returns the cluster version that a snapshot format number implies, or 0 if the format predates
 * cluster versions.
 */
export function getClusterVersionFromFormat(format: number): number {
  return format >= REPLAY_RULES.explicitVersion ? format : 0;
}

/**
 * Returns the cluster version recorded in a snapshot, given its first chunk. Returns 0 if the chunk
 * has no valid header; that error is reported later, when the snapshot is loaded.
 */
export function getSnapshotClusterVersion(firstChunk: Uint8Array): number {
  const header = readSnapshotHeader(firstChunk);
  return header === undefined ? 0 : getClusterVersionFromFormat(header.format);
}

/** Returns the header at the start of a snapshot, or `undefined` if it is damaged. */
export function readSnapshotHeader(firstChunk: Uint8Array): Header | undefined {
  try {
    const [first] = new SnapshotRecordReader().push(firstChunk);
    return first?.number === HEADER_RECORD_TYPE ? decodeHeader(first.body) : undefined;
  } catch (error) {
    if (error instanceof KvorumError && error.code === "corrupt") return undefined;
    throw error;
  }
}

interface SnapshotSummary {
  /** The log version that a server needs in order to load the snapshot. */
  readonly logVersion: number;
  /** Index of the last command in the snapshot. */
  readonly index: number;
  readonly format: number;
  readonly epoch?: string | undefined;
  /** Statistics per record type, in snapshot order. */
  readonly kinds: readonly {
    readonly kind: string;
    readonly count: number;
    readonly sizeBytes: number;
  }[];
  readonly sizeBytes: number;
}

/** Summarizes a snapshot without loading it. Throws `KvorumError` with code `corrupt`. */
export async function inspectSnapshot(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<SnapshotSummary> {
  const kinds = new Map<string, { count: number; sizeBytes: number }>();
  const reader = new SnapshotRecordReader();
  let header: Header | undefined;
  let sizeBytes = 0;
  for await (const chunk of chunks) {
    for (const { number, name, body } of reader.push(chunk)) {
      if (number === HEADER_RECORD_TYPE) header = decodeHeader(body);
      const size = RECORD_HEADER_BYTES + body.length;
      const sum = kinds.get(name) ?? { count: 0, sizeBytes: 0 };
      kinds.set(name, { count: sum.count + 1, sizeBytes: sum.sizeBytes + size });
      sizeBytes += size;
    }
  }
  if (header === undefined || !kinds.has("end") || reader.pendingBytes > 0)
    throw corruptSnapshotError("it is cut short");
  const formatVersion = getClusterVersionFromFormat(header.format);
  const logVersion = Math.max(formatVersion, kinds.has("objects") ? 1 : 0);
  return {
    ...header,
    logVersion,
    kinds: [...kinds].map(([kind, sum]) => ({ kind, ...sum })),
    sizeBytes,
  };
}

function decodeHeader(body: Uint8Array): Header {
  const value = decodeMsgpack(body);
  // Check the format first, because a newer header may have a different schema.
  const { format } = formatSchema(value, "header");
  if (format > SNAPSHOT_FORMAT_VERSION)
    throw corruptSnapshotError(`its format ${format} is newer than ${SNAPSHOT_FORMAT_VERSION}`);
  return headerSchema(value, "header");
}

function corruptSnapshotError(reason: string): KvorumError {
  return new KvorumError("corrupt", `Cannot read snapshot: ${reason}`);
}

interface MeasureOptions {
  readonly limitBytes: number;
  readonly pause: () => Promise<void>;
  /** Called with the rows of each chunk. */
  readonly inspect?: (tables: StateTables) => void;
}

/**
 * Returns the `sizeBytes` of the state in a snapshot, holding the rows of only one chunk at a time.
 * Stops as soon as the size exceeds `limitBytes`, and then returns the size so far. Throws
 * `KvorumError` with code `corrupt`.
 */
export async function measureSnapshot(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  { limitBytes, pause, inspect }: MeasureOptions,
): Promise<number> {
  const tables = new StateTables();
  const empty = tables.save();
  const loader = new SnapshotLoader(tables);
  const reader = new SnapshotRecordReader();
  let bytes = 0;
  for await (const chunk of chunks) {
    for (const record of reader.push(chunk)) {
      checkValueCount(record);
      loader.add(record);
    }
    bytes += tables.sizeBytes;
    for (const staged of loader.staged.splice(0)) bytes += staged.bytes.length;
    inspect?.(tables);
    tables.rollBack(empty);
    if (bytes + reader.pendingBytes > limitBytes) return bytes + reader.pendingBytes;
    await pause();
  }
  loader.finish(reader.pendingBytes);
  return bytes;
}

/** Refuses a record whose decoding would exhaust the heap before its size can be measured. */
function checkValueCount({ name, body }: SnapshotRecord): void {
  // KV records are not MessagePack, and a small record cannot hold enough values.
  if (name === "kv" || body.length < SNAPSHOT_CHUNK_BYTES || !checkMsgpack(body).isOversized)
    return;
  throw new KvorumError("corrupt", `Cannot read snapshot: a ${name} record has too many values`);
}
