import { KvorumError } from "../../lib/util/errors.ts";
import { decodeMsgpack } from "../../lib/util/msgpack.ts";
import { bytes, record, text, whole } from "../../lib/util/shape.ts";
import { FIRST_RECORDED_VERSION } from "./cluster-version.ts";
import { snapshotChunkBytes } from "./limits.ts";
import { END, HEADER, RecordReader, SNAPSHOT_FORMAT, type SnapshotRecord, STAGED } from "./snapshot-format.ts";
import { ChunkWriter, HEAD_BYTES } from "./snapshot-writer.ts";
import type { Stored } from "./tables/table.ts";
import type { Tables } from "./tables/tables.ts";

/** The state as of one moment, to be written while it goes on changing. What raft's `StateSnapshot` port asks for. */
export interface StateSnapshot {
  /** Pieces of 64 KiB or so (more where a single row is larger), each made in a millisecond or two. */
  chunks(): Iterable<Uint8Array>;
  /** Lets go of the old nodes; `chunks` ends then. */
  release(): void;
}

interface Header {
  readonly format: number;
  /** Of the last command in it. */
  readonly index: number;
  /** How far the state's indexes are ahead of raft's: see `StateStore`. */
  readonly ahead: number;
}
interface Staged {
  readonly id: string;
  readonly bytes: Uint8Array;
}
const headerShape = record<Header>({ format: whole, index: whole, ahead: (value, path) => (value === undefined ? 0 : whole(value, path)) });
const formatShape = record<Pick<Header, "format">>({ format: whole });
const stagedShape = record<Staged>({ id: text, bytes });
const endShape = record<{ readonly records: number }>({ records: whole });

/** Takes the roots, at once. */
export function takeSnapshot(
  tables: Tables,
  at: { readonly index: number; readonly ahead: number; readonly staged: readonly Staged[]; readonly clusterVersion: number },
): StateSnapshot {
  const { index, ahead, staged, clusterVersion } = at;
  let sections: readonly ((to: ChunkWriter) => Iterable<unknown>)[] | undefined = [...tables.stored.map(([, table]) => table.freeze()), writeStaged(staged)];
  return {
    *chunks() {
      const writer = new ChunkWriter();
      writer.add(HEADER, { format: Math.max(1, clusterVersion), index, ahead } satisfies Header);
      for (const write of sections ?? []) {
        for (const _ of write(writer)) {
          if (sections === undefined) return;
          if (writer.size >= snapshotChunkBytes) yield writer.take();
        }
      }
      writer.add(END, { records: writer.records });
      yield writer.take();
    },
    release() {
      sections = undefined;
    },
  };
}

function writeStaged(staged: readonly Staged[]): (to: ChunkWriter) => Iterable<unknown> {
  return function* (to) {
    for (const piece of staged) {
      to.add(STAGED, piece);
      yield;
    }
  };
}

/** Builds tables from the records of a snapshot, one by one. Throws `KvorumError` with code `corrupt`. */
export class SnapshotLoader {
  readonly #tables: ReadonlyMap<number, Stored>;
  #records = 0;
  #header: Header | undefined;
  /** Pieces of a restore that was under way. */
  readonly staged: Staged[] = [];
  #ended = false;

  constructor(tables: Tables) {
    this.#tables = new Map(tables.stored.map(([, table]) => [table.record, table]));
  }

  take({ number, name, body }: SnapshotRecord): void {
    if (this.#ended) throw corrupt("bytes after its end");
    if ((number === HEADER) !== (this.#records === 0)) throw corrupt("its header is not at its beginning");
    this.#records += 1;
    const table = this.#tables.get(number);
    if (table !== undefined) table.load(body, name);
    else if (number === HEADER) this.#header = headerOf(body);
    else if (number === STAGED) this.staged.push(stagedShape(decodeMsgpack(body), "staged"));
    else this.#end(body);
  }

  /** When all has been read: what stands at its beginning. */
  finish(pendingBytes: number): Header {
    if (!this.#ended || pendingBytes > 0 || this.#header === undefined) throw corrupt("it is cut short");
    return this.#header;
  }

  #end(body: Uint8Array): void {
    const { records } = endShape(decodeMsgpack(body), "end");
    if (records !== this.#records - 1) throw corrupt(`it has ${this.#records - 1} records of ${records}`);
    this.#ended = true;
  }
}

/** Returns the cluster version that a snapshot format records, or 0 if it records none. */
export function recordedVersion(format: number): number {
  return format >= FIRST_RECORDED_VERSION ? format : 0;
}

/**
 * Returns the cluster version recorded in a snapshot, given its first chunk. Returns 0 for a chunk
 * without a valid header, which loading the snapshot will report.
 */
export function snapshotVersion(firstChunk: Uint8Array): number {
  try {
    const [first] = new RecordReader().push(firstChunk);
    return first?.number === HEADER ? recordedVersion(headerOf(first.body).format) : 0;
  } catch (error) {
    if (error instanceof KvorumError && error.code === "corrupt") return 0;
    throw error;
  }
}

export interface SnapshotSummary {
  /** The log version that a server needs in order to load the snapshot. */
  readonly logVersion: number;
  /** Index of the last command in it. */
  readonly index: number;
  readonly format: number;
  /** In the order in which they stand. */
  readonly kinds: readonly { readonly kind: string; readonly count: number; readonly sizeBytes: number }[];
  readonly sizeBytes: number;
}

/** Counts what is in a snapshot, without building it. Throws `KvorumError` with code `corrupt`. */
export async function inspectSnapshot(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<SnapshotSummary> {
  const kinds = new Map<string, { count: number; sizeBytes: number }>();
  const reader = new RecordReader();
  let header: Header | undefined;
  let sizeBytes = 0;
  for await (const chunk of chunks) {
    for (const { number, name, body } of reader.push(chunk)) {
      if (number === HEADER) header = headerOf(body);
      const size = HEAD_BYTES + body.length;
      const sum = kinds.get(name) ?? { count: 0, sizeBytes: 0 };
      kinds.set(name, { count: sum.count + 1, sizeBytes: sum.sizeBytes + size });
      sizeBytes += size;
    }
  }
  if (header === undefined || !kinds.has("end") || reader.pendingBytes > 0) throw corrupt("it is cut short");
  const logVersion = Math.max(recordedVersion(header.format), kinds.has("objects") ? 1 : 0);
  return { ...header, logVersion, kinds: [...kinds].map(([kind, sum]) => ({ kind, ...sum })), sizeBytes };
}

function headerOf(body: Uint8Array): Header {
  const value = decodeMsgpack(body);
  // First of all: what else stands in a newer header is not for us to judge.
  const { format } = formatShape(value, "header");
  if (format > SNAPSHOT_FORMAT) throw corrupt(`its format ${format} is newer than ${SNAPSHOT_FORMAT}`);
  return headerShape(value, "header");
}

function corrupt(why: string): KvorumError {
  return new KvorumError("corrupt", `Cannot read snapshot: ${why}`);
}
