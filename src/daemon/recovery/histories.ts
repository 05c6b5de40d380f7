// Groups sources into histories, and finds those that no other history contains.
import {
  type ComparedLog,
  comparePositions,
  isEpochSupersededBy,
  isSameCluster,
  judgeLog,
  type RaftConfiguration,
} from "../../cluster/raft/index.ts";
import type { Source, Survey } from "./sources/source.ts";

export interface History {
  readonly epoch: string;
  readonly sources: readonly Source[];
  readonly configuration: RaftConfiguration;
  readonly hasDiverged: boolean;
}

/** Returns the newest configuration among sources of one history. */
export function findConfiguration(sources: readonly Source[]): RaftConfiguration {
  const ranked = sources.toSorted((a, b) =>
    comparePositions(b.log?.last ?? b.end, a.log?.last ?? a.end),
  );
  // Damage can hide a log's last configuration.
  const intactFirst = [
    ...ranked.filter(({ log, damage }) => log && damage.length === 0 && log.isEndKnown),
    ...ranked,
  ];
  const epoch = sources.find((source) => source.epoch !== undefined)?.epoch;
  const found = intactFirst.find(
    ({ configuration }) =>
      configuration && (epoch === undefined || (configuration.epoch ?? "") === epoch),
  );
  return found?.configuration ?? { servers: [], ...(epoch && { epoch }) };
}

export function groupHistories(sources: readonly Source[]): History[] {
  const withData = sources.filter(
    ({ end, configuration }) => end.index > 0 || configuration !== undefined,
  );
  const groups: Source[][] = [];
  for (const source of withData.filter(({ epoch }) => epoch !== undefined)) {
    const group = groups.find((members) => members.some((other) => shareHistory(source, other)));
    if (group === undefined) groups.push([source]);
    else group.push(source);
  }
  // A log whose epoch is unreadable can be assigned only if there is no alternative.
  for (const source of withData.filter(({ epoch }) => epoch === undefined)) {
    if (groups.length === 1) groups[0]?.push(source);
    else groups.push([source]);
  }
  return groups.map(toHistory);
}

export function toHistory(sources: readonly Source[]): History {
  const configuration = findConfiguration(sources);
  const hasDiverged = sources.some((source) => source.hasDiverged);
  return { epoch: configuration.epoch ?? "", sources, configuration, hasDiverged };
}

function shareHistory(a: Source, b: Source): boolean {
  if (a.epoch !== b.epoch || a.hasDiverged || b.hasDiverged) return false;
  // Clusters that began before epochs can be told apart only by their servers.
  if (a.epoch !== "" || a.configuration === undefined || b.configuration === undefined) return true;
  const ids = new Set(a.configuration.servers.map(({ id }) => id));
  return b.configuration.servers.some(({ id }) => ids.has(id));
}

/** Reports whether a source is in use or was named, as opposed to an archived copy. */
export function isPrimary({ kind }: Source): boolean {
  return kind !== "set-aside" && kind !== "backup";
}

export function toComparedLog({ log, epoch = "", end, hasDiverged = false }: Source): ComparedLog {
  return { serverId: log?.nodeId, epoch, end, hasDiverged };
}

/** Returns why this configuration's epoch may replace a source, or `undefined` if it may not. */
export function judgeSource(
  { lineage }: Pick<RaftConfiguration, "lineage">,
  source: Source,
): ReturnType<typeof judgeLog> {
  if (source.log !== undefined) return judgeLog(lineage, toComparedLog(source));
  if (source.hasDiverged) return undefined;
  const ancestor = lineage?.ancestors.find(({ epoch }) => epoch === source.epoch);
  const ends = ancestor === undefined ? [] : [ancestor.committed, ...ancestor.termEnds];
  return ends.some(({ index }) => source.end.index <= index) ? "contained" : undefined;
}

/** Reports whether this configuration's epoch contains a source, or the operator has given it up. */
export function isSettledBy(
  configuration: Pick<RaftConfiguration, "lineage">,
  source: Source,
): boolean {
  if (judgeSource(configuration, source) !== undefined) return true;
  // An archive belongs to no server, so it is given up with any log that reaches as far.
  const released = isPrimary(source) ? [] : (configuration.lineage?.released ?? []);
  return released.some(({ epoch, end }) => epoch === source.epoch && source.end.index <= end.index);
}

/** Returns the histories among which the operator must choose, if there are several. */
export function listContenders(histories: readonly History[]): History[] {
  const primary = histories.filter(({ sources }) => sources.some(isPrimary));
  const isOpen = (history: History, others: readonly History[]): boolean =>
    history.sources.some(
      (source) =>
        source.condition === "leader" ||
        !others.some((other) => other !== history && isSettledBy(other.configuration, source)),
    );
  // Unrelated clusters can share a destination.
  const isRelated = ({ epoch, configuration }: History): boolean =>
    primary.length === 0 ||
    primary.some(
      (other) =>
        isSameCluster(other.epoch, epoch) || isEpochSupersededBy(other.epoch, configuration),
    );
  const archived = histories.filter(
    (history) => !primary.includes(history) && isRelated(history) && isOpen(history, histories),
  );
  const pool = [...primary, ...archived];
  const contenders = [...primary.filter((history) => isOpen(history, pool)), ...archived];
  return contenders.length > 0 ? contenders : [...histories];
}

/** Returns the names of a history's voters that were not examined, if they could elect a leader. */
export function listUnseenMajority({ sources }: Survey, { configuration }: History): string[] {
  const voters = configuration.servers.filter(({ suffrage }) => suffrage === "voter");
  const unseen = voters.filter(
    ({ id }) => !sources.some(({ kind, log }) => kind === "server" && log?.nodeId === id),
  );
  return unseen.length > voters.length / 2 ? unseen.map(({ id, name }) => name || id).sort() : [];
}

/** Returns the histories that a recovery of `chosen` would replace, and that may have a leader. */
export function listPossiblyLive(survey: Survey, chosen: History): History[] {
  const histories = groupHistories(survey.sources);
  const contenders = listContenders(histories);
  // After a fork, `chosen` has only some of its epoch's sources.
  const isReplaced = (history: History): boolean =>
    history.epoch === chosen.epoch ||
    (contenders.includes(history) && isSameCluster(history.epoch, chosen.epoch));
  return histories.filter(
    (history) => isReplaced(history) && listUnseenMajority(survey, history).length > 0,
  );
}
