import { join } from "node:path";
import type { FileSystem } from "../../../lib/platform/index.ts";
import {
  comparePositions,
  LOG_START,
  type LogPosition,
  type RaftConfiguration,
} from "../../raft/index.ts";
import { openDamagedFile } from "../encryption/damaged-files.ts";
import { DataKeyring, readEncryptionKeyId } from "../encryption/data-keys.ts";
import { readEpochFile } from "../epoch-file.ts";
import { type Markers, readMarkers } from "../markers.ts";
import { readAroundBadBlocks } from "../read-errors.ts";
import type { LogMetadata } from "../record.ts";
import { decodeMark } from "../sync-marker.ts";
import { type IntactLog, readIntactLog } from "./read-log.ts";
import { type FoundSnapshot, findSnapshots } from "./read-snapshot.ts";

/** What is left of one data directory. */
export interface IntactData extends IntactLog, Markers {
  readonly nodeId: string | undefined;
  /** The log's epoch, or `undefined` if no intact file names it. */
  readonly epoch: string | undefined;
  /** The position of the last readable command or snapshot. */
  readonly end: LogPosition;
  /** Whether `head` is known to cover every entry that this server has acknowledged. */
  readonly isEndKnown: boolean;
  readonly snapshots: readonly FoundSnapshot[];
  readonly configuration: RaftConfiguration | undefined;
}

/**
 * Reads what is intact in a data directory, without opening LevelDB or changing any file. `files`
 * must not decrypt. Rejects with code `disk` for an error that is not damage, such as EACCES.
 */
export async function readIntactData(
  files: FileSystem,
  directory: string,
  keys: DataKeyring = new DataKeyring(),
): Promise<IntactData> {
  const raftDir = join(directory, "raft");
  const read = (path: string): Promise<Buffer | undefined> => readAroundBadBlocks(files, path);
  // The log's files are encrypted as a whole if they were set aside before the store had a key.
  const readLogFile = async (path: string): Promise<Buffer | undefined> => {
    const stored = await read(path);
    if (stored === undefined || readEncryptionKeyId(stored) === 0) return stored;
    return (await openDamagedFile(files, path, keys))(0, Number.POSITIVE_INFINITY);
  };
  const readable = { list: (path: string) => files.list(path), read: readLogFile };
  const marked = decodeMark((await read(join(raftDir, "synced"))) ?? Buffer.alloc(0));
  const log = await readIntactLog(readable, raftDir, keys);
  const snapshots = await findSnapshots(files, directory, keys);
  const markers = await readMarkers(files, directory);
  const entries = log.records.map(({ entry }) => entry);
  const configured = findLatest([
    ...entries.filter((entry) => entry.kind === "config"),
    ...snapshots.flatMap(({ meta }) => meta ?? []),
  ]);
  // Only a snapshot records a recovery, so the entries before a damaged one can name an old epoch.
  const isEpochKnown =
    configured !== undefined &&
    snapshots.every(({ meta, index }) => meta !== undefined || index < configured.index);
  const commands = entries.filter(({ kind }) => kind === "command");
  const { term, index } = findLatest([...commands, ...snapshots]) ?? LOG_START;
  return {
    ...log,
    ...markers,
    nodeId: (await read(join(directory, "node-id")))?.toString("utf8").trim().toLowerCase(),
    epoch: isEpochKnown
      ? (configured.configuration.epoch ?? "")
      : (await readEpochFile(files, directory))?.own,
    end: { term, index },
    isEndKnown:
      markers.refillReason === undefined && log.head !== undefined && isLastHead(log.head, marked),
    snapshots,
    configuration: configured?.configuration,
  };
}

/** Returns the latest position. Of equal ones, it returns the last in the list. */
function findLatest<T extends LogPosition>(positions: readonly T[]): T | undefined {
  if (positions.length === 0) return undefined;
  return positions.reduce((latest, each) => (comparePositions(each, latest) < 0 ? latest : each));
}

function isLastHead(
  { sequence, hardState, lastIndex }: LogMetadata,
  marked: number | undefined,
): boolean {
  const { floor, term } = hardState;
  const isRefilling = floor !== undefined && (floor.term > term || floor.index > lastIndex);
  return marked !== undefined && sequence >= marked && !isRefilling;
}
