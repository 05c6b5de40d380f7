import { asLogIndex } from "../../lib/util/ids.ts";
import { hasEntry, type LogPosition, type RaftCore, type WireMessage } from "./core/index.ts";

/**
 * Reports whether a message shows that its leader lacks an entry that this server knows to be
 * committed. That is possible only if a server has run from an old copy of its disk.
 */
export function contradictsCommittedEntry(
  core: RaftCore,
  message: WireMessage,
  storedCommitIndex = 0,
): boolean {
  if (message.kind !== "append" && message.kind !== "snapshot") return false;
  const index = asLogIndex(Math.max(core.commitIndex, storedCommitIndex));
  const term = core.termAt(index);
  if (message.term < core.term || term === undefined) return false;
  // A leader has every entry of its own term, so appends in the normal case need no comparison.
  if (message.term === term) return false;
  const conflicts = (entry: LogPosition): boolean =>
    entry.index <= index &&
    (entry.term > term || (core.termAt(entry.index) ?? entry.term) !== entry.term);
  if (message.kind === "append") {
    const previous = { term: message.prevTerm, index: message.prevIndex };
    return conflicts(previous) || message.entries.some(conflicts);
  }
  const { meta } = message;
  if (meta.index <= index) return conflicts(meta);
  const { termEnds = [] } = meta;
  const reachesBack = termEnds.some((end) => end.term <= term);
  return reachesBack && !hasEntry(termEnds, { term, index });
}
