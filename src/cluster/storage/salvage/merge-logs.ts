import { comparePositions, type LogPosition, type RaftLogEntry } from "../../raft/index.ts";
import type { EntryRecord } from "../record.ts";
import type { IntactData } from "./read-directory.ts";

export interface MergedLog {
  /** The entries by index. An index that no directory has is absent. */
  readonly entries: ReadonlyMap<number, RaftLogEntry>;
  /** The indexes whose entry a later leader may have replaced with one that is lost. */
  readonly uncertain: ReadonlySet<number>;
  /** The end of the log, which is after the last intact entry if a head record says so. */
  readonly lastIndex: number;
}

interface MergeInput extends Pick<IntactData, "records" | "head"> {
  readonly snapshots: readonly LogPosition[];
}

interface Copy extends EntryRecord {
  readonly source: number;
}

/** Rebuilds the log that would win an election among the directories. See the module's README. */
export function mergeLogs(sources: readonly MergeInput[]): MergedLog {
  const copies = new Map<number, Copy[]>();
  let end: LogPosition | undefined = sources
    .flatMap(({ snapshots }) => snapshots)
    .sort(comparePositions)
    .at(-1);
  for (const [source, { records }] of sources.entries())
    for (const record of records) {
      const { entry } = record;
      copies.set(entry.index, [...(copies.get(entry.index) ?? []), { ...record, source }]);
      if (end === undefined || comparePositions(entry, end) > 0) end = entry;
    }
  const lostEnds = sources.flatMap(({ head }) =>
    head && head.hardState.term >= (end?.term ?? 0) && !copies.has(head.lastIndex)
      ? head.lastIndex
      : [],
  );
  const lastIndex = Math.max(end?.index ?? 0, ...lostEnds);
  return { ...walkBack(copies, end ?? { term: 0, index: 0 }), lastIndex };
}

function walkBack(
  copies: ReadonlyMap<number, readonly Copy[]>,
  end: { readonly term: number; readonly index: number },
): Omit<MergedLog, "lastIndex"> {
  const entries = new Map<number, RaftLogEntry>();
  const uncertain = new Set<number>();
  let { term } = end;
  let successors: readonly Copy[] = [];
  for (const index of [...copies.keys()].sort((a, b) => b - a)) {
    if (index > end.index) continue;
    if (successors[0]?.entry.index !== index + 1) successors = [];
    const candidates = (copies.get(index) ?? [])
      .filter(({ entry }) => entry.term <= term)
      .sort((a, b) => b.entry.term - a.entry.term);
    const certain = candidates.find(
      ({ entry, crc }) =>
        entry.term === term || successors.some(({ previousCrc }) => previousCrc === crc),
    );
    // Checksums can differ between servers. Within one, a broken chain means a truncated entry.
    const chosen =
      certain ??
      candidates.find((copy) => successors.every(({ source }) => source !== copy.source));
    if (chosen === undefined) continue;
    if (certain === undefined) uncertain.add(index);
    entries.set(index, chosen.entry);
    term = chosen.entry.term;
    successors = candidates.filter(({ entry }) => entry.term === term);
  }
  return { entries, uncertain };
}
