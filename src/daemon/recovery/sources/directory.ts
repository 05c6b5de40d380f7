import { comparePositions, type LogPosition } from "../../../cluster/raft/index.ts";
import {
  FormatVersionFile,
  type FoundSnapshot,
  INTERRUPTED_REASON,
  type IntactData,
  listSetAside,
  type MasterKey,
  readDataKeys,
  readEpochFile,
  readIntactData,
} from "../../../cluster/storage/index.ts";
import type { FileSystem } from "../../../lib/platform/index.ts";
import { ignoreOperationalError } from "../../../lib/util/errors.ts";
import {
  extendLogHash,
  getEntryLogVersion,
  getSnapshotClusterVersion,
  readSnapshotHeader,
  readStamp,
} from "../../../server/state/index.ts";
import {
  describeUnseen,
  joinSurveys,
  type Source,
  type SourceSnapshot,
  type SourceSummary,
  type Survey,
} from "./source.ts";

export interface FileAccess {
  /** A file system that does not decrypt. */
  readonly files: FileSystem;
  readonly masters: readonly MasterKey[];
}

type SourceLabel = Pick<SourceSummary, "name" | "kind" | "condition" | "leaderId">;

/** Examines a data directory, which is the first source, and the files that it has set aside. */
export async function examineDirectory(
  access: FileAccess,
  directory: string,
  label: SourceLabel,
): Promise<Survey> {
  const surveys: Survey[] = [{ sources: [await openSource(access, directory, label)], unseen: [] }];
  for (const { number, path } of await listSetAside(access.files, directory)) {
    const name = `${label.name}:damaged/${number}`;
    try {
      const source = await openSource(access, path, { name, kind: "set-aside" });
      if (source.end.index > 0) surveys.push({ sources: [source], unseen: [] });
    } catch (error) {
      surveys.push(describeUnseen(name, error, false));
    }
  }
  return joinSurveys(surveys);
}

async function openSource(
  { files, masters }: FileAccess,
  directory: string,
  label: SourceLabel,
): Promise<Source> {
  const keys = await readDataKeys(files, directory, masters);
  const read = (): Promise<IntactData> => readIntactData(files, directory, keys);
  const newestEpoch = (await readEpochFile(files, directory))?.newest;
  const format = await new FormatVersionFile(files, directory).read().catch(ignoreOperationalError);
  return {
    ...label,
    ...(await summarize(await read(), newestEpoch, format?.logVersion)),
    // Read the entries again when they are needed, so that only one log is in memory at a time.
    async *readRecords() {
      yield (await read()).records;
    },
  };
}

async function summarize(
  data: IntactData,
  newestEpoch: string | undefined,
  version: number | undefined,
): Promise<Omit<Source, keyof SourceLabel>> {
  const { epoch, configuration, end, damage, nodeId, head, isEndKnown, refillReason } = data;
  let last: LogPosition = end;
  let command: Uint8Array | undefined;
  for (const { entry } of data.records) {
    if (comparePositions(entry, last) > 0) last = { term: entry.term, index: entry.index };
    if (entry.kind === "command" && comparePositions(entry, end) === 0) command = entry.data;
  }
  const isUntrusted = refillReason !== undefined && refillReason !== INTERRUPTED_REASON;
  const endHash = command && extendLogHash(0, command);
  const hasDiverged = data.replacedBy === "divergence";
  return {
    epoch,
    configuration,
    end,
    damage,
    hasDiverged,
    lastWriteMs: command === undefined ? await readSnapshotTime(data) : readStamp(command).timeMs,
    log: { nodeId, head, isEndKnown, last, endHash, newestEpoch, version },
    snapshots: data.snapshots.map((snapshot) => toSourceSnapshot(snapshot, isUntrusted)),
  };
}

/** Returns the highest log version of a source's readable data, or `undefined` if it has none. */
export async function inferLogVersion(source: Source): Promise<number | undefined> {
  let version = 0;
  for await (const records of source.readRecords?.() ?? [])
    for (const { entry } of records)
      if (entry.kind === "command") version = Math.max(version, getEntryLogVersion(entry.data));
  for (const snapshot of source.snapshots) {
    const [first] = (await snapshot.read()).blocks;
    if (first !== undefined) version = Math.max(version, getSnapshotClusterVersion(first));
  }
  return version === 0 ? undefined : version;
}

async function readSnapshotTime({ snapshots, end }: IntactData): Promise<number> {
  const content = await snapshots.find(({ index }) => index === end.index)?.read();
  const first = content?.blocks[0];
  return (first && readSnapshotHeader(first)?.lastWriteMs) ?? 0;
}

function toSourceSnapshot({ meta, ...found }: FoundSnapshot, isUntrusted: boolean): SourceSnapshot {
  const { term, index } = found;
  return {
    ...found,
    termEnds: meta?.termEnds ?? [{ term, index }],
    startsEpoch: meta?.configuration.recoveredAt === index,
    ...(isUntrusted && { doubt: "was about to be replaced, and may be wrong" }),
    ...(meta === undefined && { doubt: "has lost its checksums, so its content is not verified" }),
  };
}
