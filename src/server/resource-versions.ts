import type { WorkloadChange, WorkloadWriteResult } from "../model/workload/index.ts";

/**
 * Writes a non-atomic batch in order, as log entries that each change at most one Kubernetes object
 * of a kind. An object's `resourceVersion` is the index of its entry, and a watch covers one kind,
 * so a watch can resume after any event. Raft still replicates and syncs the entries together.
 */
export async function writeWithDistinctVersions(
  changes: readonly WorkloadChange[],
  write: (changes: readonly WorkloadChange[]) => Promise<WorkloadWriteResult>,
): Promise<WorkloadWriteResult> {
  const starts = findEntryStarts(changes);
  const results = await Promise.all(
    starts.map(async (start, entry) => {
      const { index, conflicts } = await write(changes.slice(start, starts[entry + 1]));
      return { index, conflicts: conflicts.map(({ at, why }) => ({ at: start + at, why })) };
    }),
  );
  return {
    index: results.at(-1)?.index ?? 0,
    conflicts: results.flatMap(({ conflicts }) => conflicts),
  };
}

/** Returns the position of the first change of each log entry. */
function findEntryStarts(changes: readonly WorkloadChange[]): readonly number[] {
  const starts = [0];
  const kinds = new Set<string>();
  for (const [at, change] of changes.entries()) {
    if (change.table !== "resources") continue;
    const id = "put" in change ? change.put.id : change.delete;
    const kind = id.slice(0, id.indexOf("/"));
    if (kinds.has(kind)) {
      starts.push(at);
      kinds.clear();
    }
    kinds.add(kind);
  }
  return starts;
}
