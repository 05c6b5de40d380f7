// Decides whether one log contains another. `src/daemon/recovery/README.md` has the proof.
import { asLogIndex, asTerm } from "../../../lib/util/ids.ts";
import { list, nonNegativeIntSchema, record, stringSchema } from "../../../lib/util/schema.ts";
import { MAX_ANCESTORS, MAX_LINEAGE_POSITIONS } from "./limits.ts";
import type { Ancestor, Lineage, LogExtent, LogPosition, ReleasedLog } from "./types.ts";

/** The position before the first entry. */
export const LOG_START: LogPosition = { term: asTerm(0), index: asLogIndex(0) };

const positionSchema = record<LogPosition>({
  term: (value, path) => asTerm(nonNegativeIntSchema(value, path)),
  index: (value, path) => asLogIndex(nonNegativeIntSchema(value, path)),
});
export const termEndsSchema = list(positionSchema);
export const lineageSchema = record<Lineage>({
  ancestors: list(
    record<Ancestor>({ epoch: stringSchema, committed: positionSchema, termEnds: termEndsSchema }),
  ),
  released: list(
    record<ReleasedLog>({ serverId: stringSchema, epoch: stringSchema, end: positionSchema }),
  ),
});

/** A server's log that another epoch may replace. */
export interface ComparedLog {
  readonly serverId: string | undefined;
  readonly epoch: string;
  /** The position of its last command or snapshot. */
  readonly end: LogPosition;
  /** Whether it has committed entries that a leader of its epoch has contradicted. */
  readonly hasDiverged: boolean;
}

/** Orders positions as an election does: by term, and then by index. */
export function comparePositions(a: LogPosition, b: LogPosition): number {
  return a.term - b.term || a.index - b.index;
}

/** Returns the term ends of a log after `entries` have been appended to it. */
export function extendTermEnds(
  termEnds: readonly LogPosition[],
  entries: Iterable<LogPosition>,
): LogPosition[] {
  const ends = new Map(termEnds.map(({ term, index }) => [term, index]));
  for (const { term, index } of entries) ends.set(term, index);
  return [...ends].slice(-MAX_LINEAGE_POSITIONS).map(([term, index]) => ({ term, index }));
}

/** Reports whether a log with these term ends is known to have the entry at `position`. */
export function hasEntry(termEnds: readonly LogPosition[], position: LogPosition): boolean {
  return termEnds.some(({ term, index }) => term === position.term && position.index <= index);
}

/** Reports whether `extent` is known to have every committed write of another log of its epoch. */
function containsLog(
  { committed, termEnds }: LogExtent,
  { end, hasDiverged }: Pick<ComparedLog, "end" | "hasDiverged">,
): boolean {
  if (hasDiverged) return false;
  return hasEntry(termEnds, end) || end.index <= committed.index || end.term < committed.term;
}

/**
 * Returns why the epoch with this lineage may replace a log: it contains the log's committed
 * writes, or the operator has released them. Returns `undefined` if the log must be kept.
 */
export function judgeLog(
  lineage: Lineage | undefined,
  log: ComparedLog,
): "contained" | "released" | undefined {
  if (log.end.index === 0) return "contained";
  const isReleased = lineage?.released.some(
    ({ serverId, epoch, end }) =>
      serverId === log.serverId && epoch === log.epoch && comparePositions(log.end, end) <= 0,
  );
  if (isReleased === true) return "released";
  const ancestor = lineage?.ancestors.find(({ epoch }) => epoch === log.epoch);
  return ancestor !== undefined && containsLog(ancestor, log) ? "contained" : undefined;
}

/** Reports whether a log's files may be deleted, because this lineage has all of their writes. */
export function isLogCovered(
  lineage: Lineage | undefined,
  log: ComparedLog,
  isEndKnown: boolean,
): boolean {
  return isEndKnown && log.end.index > 0 && judgeLog(lineage, log) === "contained";
}

export function extendLineage(lineage: Lineage | undefined, added: Lineage): Lineage {
  return {
    ancestors: [...(lineage?.ancestors ?? []), ...added.ancestors].slice(-MAX_ANCESTORS),
    released: [...(lineage?.released ?? []), ...added.released].slice(-MAX_LINEAGE_POSITIONS),
  };
}
