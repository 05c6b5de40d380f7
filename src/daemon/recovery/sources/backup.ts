import { basename } from "node:path";
import { LOG_START } from "../../../cluster/raft/index.ts";
import type { MasterKey } from "../../../cluster/storage/index.ts";
import { ignoreOperationalError, KvorumError } from "../../../lib/util/errors.ts";
import { asLogIndex } from "../../../lib/util/ids.ts";
import { readStamp } from "../../../server/state/index.ts";
import {
  type BackupObject,
  DIVERGED_PREFIX,
  decodeFrame,
  type Frame,
  type FrameScan,
  readFrames,
  selectByIndex,
} from "../../backup/index.ts";
import {
  type ArchiveFile,
  type ArchiveSummary,
  describeDamage,
  readArchiveContent,
  summarizeArchive,
} from "./archive.ts";
import {
  type BackupFrame,
  describeUnseen,
  type Source,
  type Survey,
  type UnseenSource,
} from "./source.ts";

/** Log objects can overlap, but not if one was saved this long before the other. */
const MAX_OVERLAP_MS = 60 * 60_000;

export interface BackupSource extends Source {
  /** The ID in the names of the objects. A restore changes it, but not the log's epoch. */
  readonly stateEpoch: string;
  readonly ahead: number;
}

export interface BackupSurvey extends Survey {
  readonly sources: readonly BackupSource[];
  /** Why the epoch of the newest object could not be examined. */
  readonly error: unknown;
}

/** Returns one source for each epoch in each destination. */
export async function examineBackups(
  objects: readonly BackupObject[],
  masters: readonly MasterKey[],
): Promise<BackupSurvey> {
  const sources: BackupSource[] = [];
  const unseen: UnseenSource[] = [];
  let error: unknown;
  // A snapshot from before epochs can be restored only by itself, with `-from=FILE`.
  const byTime = objects.filter(({ epoch }) => epoch !== "").sort((a, b) => a.savedAt - b.savedAt);
  for (const stateEpoch of new Set(byTime.map(({ epoch }) => epoch))) {
    const ofEpoch = byTime.filter(({ epoch }) => epoch === stateEpoch);
    const name = `backup:${stateEpoch}`;
    const locations = new Set(ofEpoch.map(({ destination }) => destination.location));
    try {
      const summary = await summarizeNewestSnapshot(ofEpoch, masters);
      for (const location of locations) {
        const own = ofEpoch.filter(({ destination }) => destination.location === location);
        const source = await openSource(own, summary, masters);
        sources.push({
          ...source,
          name: locations.size > 1 ? `${name}:${location}` : name,
          stateEpoch,
          hasDiverged: basename(location).startsWith(DIVERGED_PREFIX),
        });
      }
    } catch (failure) {
      // An older epoch may need a key that has since been replaced.
      const isNewest = stateEpoch === byTime.at(-1)?.epoch;
      unseen.push(...describeUnseen(name, failure, isNewest).unseen);
      if (isNewest) error = failure;
    }
  }
  return { sources, unseen, error };
}

async function summarizeNewestSnapshot(
  objects: readonly BackupObject[],
  masters: readonly MasterKey[],
): Promise<ArchiveSummary> {
  const reasons = ["the backup has no intact snapshot"];
  for (const object of selectByIndex(objects, "snap").reverse()) {
    try {
      return await summarizeArchive(toArchiveFile(object, masters));
    } catch (error) {
      reasons.push(`Skipped "${object.path}": ${describeDamage(error)}`);
    }
  }
  throw new KvorumError("not-found", reasons.join(". "));
}

async function openSource(
  objects: readonly BackupObject[],
  summary: ArchiveSummary,
  masters: readonly MasterKey[],
): Promise<Omit<BackupSource, "name" | "stateEpoch">> {
  const { ahead, configuration } = summary;
  const logs = selectByIndex(objects, "log");
  const toLogFrame = (frame: Frame): BackupFrame => ({
    after: frame.after - ahead,
    last: frame.last - ahead,
    decode: async () => {
      const content = await decodeFrame(frame, masters);
      return {
        ...content,
        commands: content.commands.map(({ index, data }) => ({ index: index - ahead, data })),
      };
    },
  });
  const newestIndex = objects.reduce((newest, { index }) => Math.max(newest, index), 0);
  const damage: string[] = [];
  /** Reads a log for its commands after an index. Skips an unreadable one that is not needed. */
  const readLog = (log: BackupObject, stateIndex: number): Promise<FrameScan> =>
    readFrames(log).catch((error: unknown) => {
      const isUnreadable =
        error instanceof KvorumError && (error.code === "disk" || error.code === "unavailable");
      if (!isUnreadable || !isSuperseded(log, objects, stateIndex)) throw error;
      const text = `"${log.path}": ${error.message}`;
      if (!damage.includes(text)) damage.push(text);
      return { frames: [], endsWithDamage: false };
    });
  const end = await findEnd(
    selectLogsAfter(logs, newestIndex),
    (log) => readLog(log, newestIndex),
    masters,
  );
  return {
    kind: "backup",
    epoch: configuration.epoch ?? "",
    configuration,
    ahead,
    end: { ...LOG_START, index: asLogIndex(Math.max(newestIndex, end.index) - ahead) },
    lastWriteMs: Math.max(
      end.timeMs,
      newestIndex - ahead >= summary.index ? summary.lastWriteMs : 0,
    ),
    damage,
    snapshots: selectByIndex(objects, "snap").map((object) => ({
      ...LOG_START,
      index: asLogIndex(object.index - ahead),
      path: object.path,
      termEnds: [],
      savedAtMs: object.savedAt,
      read: () => readArchiveContent(toArchiveFile(object, masters)),
    })),
    listLogs: (index) =>
      selectLogsAfter(logs, index + ahead).map((object) => ({
        after: object.index - ahead,
        read: async () => (await readLog(object, index + ahead)).frames.map(toLogFrame),
      })),
  };
}

function selectLogsAfter(logs: readonly BackupObject[], stateIndex: number): BackupObject[] {
  const spanningAt = logs.findLast(({ index }) => index <= stateIndex)?.savedAt ?? 0;
  return logs.filter(
    ({ index, savedAt }) => index > stateIndex || savedAt >= spanningAt - MAX_OVERLAP_MS,
  );
}

/** Reports whether a later snapshot or log takes over from `log` at or before an index. */
function isSuperseded(
  log: BackupObject,
  objects: readonly BackupObject[],
  stateIndex: number,
): boolean {
  return objects.some(
    ({ index, savedAt }) => savedAt > log.savedAt && index > log.index && index <= stateIndex,
  );
}

/** Returns the last index of the state that the logs prove to exist, and their last write's time. */
async function findEnd(
  logs: readonly BackupObject[],
  readLog: (log: BackupObject) => Promise<FrameScan>,
  masters: readonly MasterKey[],
): Promise<{ readonly index: number; readonly timeMs: number }> {
  let index = 0;
  let timeMs = 0;
  for (const log of logs) {
    const { frames, endsWithDamage } = await readLog(log);
    const last = frames.at(-1);
    index = Math.max(index, (last?.last ?? log.index) + (endsWithDamage ? 1 : 0));
    // An older object may need another key. The trace reports that if it needs the object.
    const content = last && (await decodeFrame(last, masters).catch(ignoreOperationalError));
    const command = content?.commands.at(-1);
    if (command !== undefined) timeMs = Math.max(timeMs, readStamp(command.data).timeMs);
  }
  return { index, timeMs };
}

function toArchiveFile(
  { path, name, destination }: BackupObject,
  masters: readonly MasterKey[],
): ArchiveFile {
  return { path, masters, open: () => destination.get(name) };
}
