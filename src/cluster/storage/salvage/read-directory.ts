import { join } from "node:path";
import type { FileSystem } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { LogPosition, RaftConfiguration } from "../../raft/index.ts";
import { DataKeyring } from "../encryption/data-keys.ts";
import type { LogMetadata } from "../record.ts";
import { REFILL_FILE } from "../set-aside.ts";
import { decodeMark } from "../sync-marker.ts";
import { type IntactLog, readIntactLog } from "./read-log.ts";
import { type FoundSnapshot, findSnapshots } from "./read-snapshot.ts";

/** What is left of one data directory. */
export interface IntactData extends IntactLog {
  readonly directory: string;
  readonly nodeId: string | undefined;
  /** Whether `head` is known to cover every entry that this server has acknowledged. */
  readonly isEndKnown: boolean;
  /** Whether the server had been told not to trust these files. */
  readonly isUntrusted: boolean;
  readonly snapshots: readonly FoundSnapshot[];
  readonly configuration: RaftConfiguration | undefined;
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
  const readable = { list: (path: string) => files.list(path), read };
  const { records, head, damage: logDamage } = await readIntactLog(readable, raftDir, keys);
  const snapshots = await findSnapshots(readable, directory, keys);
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
    damage: [...damage, ...logDamage],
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

function isLastHead(
  { sequence, hardState, lastIndex }: LogMetadata,
  marked: number | undefined,
): boolean {
  const { floor, term } = hardState;
  const isRefilling = floor !== undefined && (floor.term > term || floor.index > lastIndex);
  return marked !== undefined && sequence >= marked && !isRefilling;
}
