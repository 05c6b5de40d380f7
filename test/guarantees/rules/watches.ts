import type { Change, Read } from "../history.ts";
import {
  changesKey,
  describeCall,
  describeRead,
  type Evidence,
  type Findings,
  formatResult,
  isDelete,
  isOk,
  readsKey,
} from "./rule.ts";

/** A real timer can fire this much before the recorder's clock says that it is due. */
const TIMER_TOLERANCE_MS = 20;
const MAX_HIDDEN_CAUSES_IN_A_ROW = 2;

/** Checks that each watcher's last result is the final state. */
export function* checkWatchersEndCurrent(evidence: Evidence): Findings {
  for (const { delivered, current } of evidence.history.watchEnds) {
    if (delivered === undefined) {
      yield `a watcher of ${current.key} never got a result`;
      continue;
    }
    const isCurrent = formatResult(delivered) === formatResult(current);
    yield isCurrent
      ? undefined
      : `a watcher ended when a ${describeRead(delivered)}, but a ${describeRead(current)}`;
  }
}

/** Checks that a change in a calm cluster promptly ends the queries that wait for it. */
export function* checkWatchersWake(evidence: Evidence): Findings {
  const { wakeWithinMs } = evidence.conditions;
  for (const read of evidence.history.reads) {
    if (read.blocking === undefined) continue;
    const { entries } = read.blocking.previous;
    const altersResult = (change: Change): boolean =>
      isDelete(change)
        ? entries.some(({ key }) => changesKey(change, key))
        : readsKey(read, change.key);
    const write = evidence.writes.find(
      (each) =>
        isOk(each) &&
        each.fromMs > read.fromMs &&
        each.fromMs < read.toMs &&
        each.changes.some(altersResult) &&
        evidence.isCalm(each.fromMs, each.toMs + wakeWithinMs),
    );
    if (write === undefined) continue;
    yield read.toMs <= write.toMs + wakeWithinMs
      ? undefined
      : `a watcher of ${read.key} (${describeCall(read)}) slept through a write (${describeCall(write)})`;
  }
}

/** Checks that a blocking query waits for its full time unless its own data is written. */
export function* checkWatchersSleep(evidence: Evidence): Findings {
  for (const read of evidence.reads) {
    if (read.blocking === undefined) continue;
    const isWrong = isNeedlessReturn(evidence, read) && !mayHaveHiddenCause(evidence, read);
    yield isWrong ? `a blocking ${describeRead(read)} early, with nothing new` : undefined;
  }
}

function isNeedlessReturn(evidence: Evidence, read: Read): boolean {
  if (read.blocking === undefined) return false;
  const { previous, waitMs } = read.blocking;
  if (read.toMs - read.fromMs >= waitMs - TIMER_TOLERANCE_MS) return false;
  if (formatResult(read) !== formatResult(previous)) return false;
  const sinceMs = evidence.getFreshnessMs(previous);
  if (evidence.mayHaveBegunEpoch(sinceMs, read.toMs)) return false;
  if (read.index === previous.index) return true;
  const isOwnData = (change: Change): boolean =>
    readsKey(read, change.key) || changesKey(change, read.key);
  return !evidence.mayHaveChanged(sinceMs, read.toMs, isOwnData);
}

/**
 * Reports whether an event that clients cannot see may explain an early return. A server that loads
 * a snapshot after a fault wakes all queries, and reaped tombstones raise an empty result's index.
 * Neither happens many times in a row, unless new deletes leave more tombstones.
 */
function mayHaveHiddenCause(evidence: Evidence, read: Read): boolean {
  const hasNewIndex = read.index !== read.blocking?.previous.index;
  const mayFollowReap = hasNewIndex && read.entries.length === 0;
  const mayFollowSnapshot = !hasNewIndex && !evidence.isCalm(read.fromMs, read.toMs);
  if (!mayFollowReap && !mayFollowSnapshot) return false;
  let first = read;
  for (let count = 0; count < MAX_HIDDEN_CAUSES_IN_A_ROW; count++) {
    const previous = first.blocking?.previous;
    if (previous === undefined || !isNeedlessReturn(evidence, previous)) return true;
    first = previous;
  }
  return read.entries.length === 0 && first.fromMs < evidence.history.deletesEndedMs;
}
