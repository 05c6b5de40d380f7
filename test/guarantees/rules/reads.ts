import type { Entry, Read, Write } from "../history.ts";
import {
  changesKey,
  describeRead,
  type Evidence,
  type Findings,
  formatResult,
  groupBy,
  isDelete,
  overlaps,
  readsKey,
} from "./rule.ts";

/** Checks that each value that was read comes from an earlier write, which was applied once. */
export function* checkValuesWereWritten(evidence: Evidence): Findings {
  for (const read of evidence.reads)
    for (const entry of read.entries) {
      const problem = findEntryProblem(evidence, read, entry);
      yield problem && `a ${describeRead(read)}, but ${entry.value} ${problem}`;
    }
}

function findEntryProblem(evidence: Evidence, read: Read, entry: Entry): string | undefined {
  const write = evidence.writesByValue.get(entry.value);
  if (!write?.changes.some(({ key }) => key === entry.key)) return "was never written";
  if (write.fromMs >= read.toMs) return "was written later";
  const index = evidence.indexes.get(write);
  if (entry.modifyIndex === undefined || entry.modifyIndex === index) return undefined;
  // A recovery can keep the attempt that a deposed leader had stored, and lose the agent's repeat.
  const period = { fromMs: write.fromMs, toMs: read.toMs };
  if (evidence.rewinds.some((rewind) => rewind.isRecovery && overlaps(rewind, period)))
    return undefined;
  return `has the modify indexes ${index} and ${entry.modifyIndex}`;
}

/** Checks that a list that shows a write also shows all earlier ones, and whole transactions. */
export function* checkListsAreSnapshots(evidence: Evidence): Findings {
  for (const read of evidence.reads) {
    if (read.view !== "prefix" || read.entries.length === 0) continue;
    const missing = findMissingWrite(evidence, read, read);
    yield missing && `a ${describeRead(read)}, without ${missing}`;
  }
}

/**
 * Checks that an agent's answer includes all writes up to the newest one that it has shown. Keys
 * and the catalog are ordered separately, and a last answer follows only the other DNS answers.
 */
export function* checkAgentsMoveForward(evidence: Evidence, isDns: boolean): Findings {
  const getSequence = ({ agent, run, view }: Read): string =>
    `${agent} ${run} ${view === "key" || view === "prefix" ? "keys" : "catalog"}`;
  for (const reads of groupBy(evidence.reads, getSequence)) {
    const advances: { readonly read: Read; readonly index: number }[] = [];
    const dnsAdvances: typeof advances = [];
    for (const read of reads) {
      const earlier = read.mayBeLastAnswer === true ? dnsAdvances : advances;
      const floor = earlier.findLast((advance) => advance.read.toMs <= read.fromMs);
      const index = getNewestIndex(evidence, read);
      for (const list of read.view === "dns" ? [advances, dnsAdvances] : [advances])
        if (index > (list.at(-1)?.index ?? 0)) list.push({ read, index });
      if (floor === undefined || (read.view === "dns") !== isDns) continue;
      const missing = findMissingWrite(evidence, read, floor.read);
      yield missing &&
        `a ${describeRead(floor.read)}, and then a ${describeRead(read)}, without ${missing}`;
    }
  }
}

function getNewestIndex(evidence: Evidence, read: Read): number {
  const indexes = evidence.listSources(read).map((write) => evidence.indexes.get(write) ?? 0);
  return Math.max(0, ...indexes);
}

/** Describes a write up to the newest of `floor` that `read` lacks, and that nothing has undone. */
function findMissingWrite(evidence: Evidence, read: Read, floor: Read): string | undefined {
  const upToIndex = getNewestIndex(evidence, floor);
  const newest = evidence
    .listSources(floor)
    .find((write) => evidence.indexes.get(write) === upToIndex);
  const getIndex = (write: Write | undefined): number =>
    (write && evidence.indexes.get(write)) ?? Number.POSITIVE_INFINITY;
  for (const [key, writes] of evidence.writesByKey) {
    if (!readsKey(read, key)) continue;
    const entry = read.entries.find((each) => each.key === key);
    const shownIndex = entry === undefined ? 0 : getIndex(evidence.writesByValue.get(entry.value));
    const missing = writes.findLast(
      (write) => getIndex(write) > shownIndex && getIndex(write) <= upToIndex,
    );
    if (missing === undefined || evidence.mayHaveRestored(missing.fromMs, read.toMs)) continue;
    // A write of a later epoch can have a lower index.
    if (newest !== undefined && evidence.mayHaveRestored(newest.fromMs, missing.toMs)) continue;
    const mayBeDeleted =
      entry === undefined &&
      evidence.mayHaveChanged(
        missing.fromMs,
        read.toMs,
        (change) => isDelete(change) && changesKey(change, key),
      );
    if (!mayBeDeleted) return `the write of ${key} at index ${getIndex(missing)}`;
  }
  return undefined;
}

/** Checks that a result's index is at least 1, and at least that of each of its entries. */
export function* checkIndexesCoverEntries({ reads }: Evidence): Findings {
  for (const read of reads) {
    if (read.index === undefined) continue;
    const lowest = Math.max(1, ...read.entries.map(({ modifyIndex }) => modifyIndex ?? 0));
    yield read.index >= lowest ? undefined : `a ${describeRead(read)}, which is below ${lowest}`;
  }
}

/** Checks the order of the indexes that leaders report for each query. */
export function* checkLeaderIndexes(evidence: Evidence): Findings {
  const reads = evidence.reads.filter(({ mode }) => mode !== "stale");
  yield* checkIndexOrder(evidence, reads);
}

/** Checks the order of the indexes that each run of an agent reports for each query. */
export function* checkAgentIndexes(evidence: Evidence): Findings {
  for (const reads of groupBy(evidence.reads, ({ agent, run }) => `${agent} ${run}`))
    yield* checkIndexOrder(evidence, reads);
}

function* checkIndexOrder(evidence: Evidence, allReads: readonly Read[]): Findings {
  for (const reads of groupBy(allReads, ({ view, key }) => `${view} ${key}`))
    for (const read of reads) {
      const earlier = reads.findLast((each) => each !== read && each.toMs <= read.fromMs);
      if (earlier?.index === undefined || read.index === undefined) continue;
      const sinceMs = evidence.getFreshnessMs(earlier);
      if (evidence.mayHaveRestored(sinceMs, read.toMs)) continue;
      const hasChanged = formatResult(read) !== formatResult(earlier);
      const isOrdered = hasChanged ? read.index > earlier.index : read.index >= earlier.index;
      yield isOrdered ? undefined : `a ${describeRead(earlier)}, and then a ${describeRead(read)}`;
    }
}
