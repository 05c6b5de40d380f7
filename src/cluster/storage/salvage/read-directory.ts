import { join } from "node:path";
import type { FileSystem } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { LogPosition, RaftConfiguration } from "../../raft/index.ts";
import { DataKeyring } from "../encryption/data-keys.ts";
import { LOG_METADATA_AAD, parseEntryKey } from "../keys.ts";
import { readStoredValues } from "../level/stored-values.ts";
import { decodeLogMetadata, decodeSegment, type EntryRecord, type LogMetadata } from "../record.ts";
import { getSegmentAad } from "../segments.ts";
import { REFILL_FILE } from "../set-aside.ts";
import { decodeMark } from "../sync-marker.ts";
import { type FoundSnapshot, findSnapshots } from "./read-snapshot.ts";

/** What is left of one data directory. */
export interface IntactData {
  readonly directory: string;
  readonly nodeId: string | undefined;
  /** Every entry that passes its checksum, in no order. Some may have been truncated. */
  readonly records: readonly EntryRecord[];
  /** The newest head record that is readable. */
  readonly head: LogMetadata | undefined;
  /** Whether `head` is known to cover every entry that this server has acknowledged. */
  readonly isEndKnown: boolean;
  /** Whether the server had been told not to trust these files. */
  readonly isUntrusted: boolean;
  readonly snapshots: readonly FoundSnapshot[];
  readonly configuration: RaftConfiguration | undefined;
  /** One sentence for each damaged file. */
  readonly damage: readonly string[];
}

/** Reads what is intact in a data directory, without opening LevelDB or changing any file. */
export async function readIntactData(
  files: FileSystem,
  directory: string,
  keys: DataKeyring = new DataKeyring(),
): Promise<IntactData> {
  const raftDir = join(directory, "raft");
  const damage: string[] = [];
  const read = (path: string): Promise<Buffer | undefined> =>
    files.read(path).catch((error: unknown) => {
      if (!(error instanceof KvorumError)) throw error;
      damage.push(error.message);
      return undefined;
    });
  const records: EntryRecord[] = [];
  let head: LogMetadata | undefined;
  for (const path of await listLogFiles(files, raftDir)) {
    const { values, problem } = readStoredValues(path, (await read(path)) ?? Buffer.alloc(0));
    if (problem !== undefined) damage.push(`"${path}": ${problem}`);
    for (const [key, value] of values) {
      const first = parseEntryKey(key);
      if (first === undefined)
        head = chooseNewer(head, decodeLogMetadata(keys.open(LOG_METADATA_AAD, value) ?? value));
      else addRecords(records, keys.open(getSegmentAad(first), value) ?? value);
    }
  }
  const snapshots = await findSnapshots(
    { list: (path) => files.list(path), read },
    directory,
    keys,
  );
  const marked = decodeMark((await read(join(raftDir, "synced"))) ?? Buffer.alloc(0));
  const isUntrusted = (await read(join(raftDir, REFILL_FILE))) !== undefined;
  return {
    directory,
    nodeId: (await read(join(directory, "node-id")))?.toString("utf8").trim().toLowerCase(),
    records,
    head,
    isEndKnown: !isUntrusted && head !== undefined && isLastHead(head, marked),
    isUntrusted,
    snapshots,
    configuration: findLastConfiguration([{ records, snapshots }]),
    damage,
  };
}

/** Orders positions as an election does: by term, and then by index. */
export function comparePositions(a: LogPosition, b: LogPosition): number {
  return a.term - b.term || a.index - b.index;
}

export function findLastConfiguration(
  sources: readonly Pick<IntactData, "records" | "snapshots">[],
): RaftConfiguration | undefined {
  const found = [
    ...sources.flatMap(({ records }) =>
      records.flatMap(({ entry }) => (entry.kind === "config" ? entry : [])),
    ),
    ...sources.flatMap(({ snapshots }) => snapshots.flatMap(({ meta }) => meta ?? [])),
  ];
  return found.sort(comparePositions).at(-1)?.configuration;
}

async function listLogFiles(files: FileSystem, raftDir: string): Promise<string[]> {
  const paths: string[] = [];
  const names = await files.list(raftDir);
  // `raft` itself can hold the copy of a torn write-ahead log.
  for (const parent of [raftDir, join(raftDir, names.includes("log") ? "log" : "log.new")])
    for (const name of await files.list(parent))
      if (/\d\.(log|ldb|sst)$/.test(name)) paths.push(join(parent, name));
  return paths;
}

function addRecords(records: EntryRecord[], segment: Buffer): void {
  for (const record of decodeSegment(segment)) if (record !== undefined) records.push(record);
}

function chooseNewer(
  a: LogMetadata | undefined,
  b: LogMetadata | undefined,
): LogMetadata | undefined {
  return (b?.sequence ?? 0) > (a?.sequence ?? 0) ? b : a;
}

function isLastHead(
  { sequence, hardState, lastIndex }: LogMetadata,
  marked: number | undefined,
): boolean {
  const { floor, term } = hardState;
  const isRefilling = floor !== undefined && (floor.term > term || floor.index > lastIndex);
  return marked !== undefined && sequence >= marked && !isRefilling;
}
