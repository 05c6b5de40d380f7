import type { ClusterRow } from "../../../model/workload/index.ts";

type Removals = NonNullable<ClusterRow["removedAgents"]>;

/** The oldest removals are forgotten, as those agents are likely long gone. */
const MAX_REMOVALS = 1_000;

/** Returns the newest of the known and the added removal times, by agent ID. */
export function addRemovals(
  known: Removals | undefined,
  added: readonly (readonly [agentId: string, removedAt: number])[],
): Removals {
  const others = Object.entries(known ?? {})
    .filter(([id]) => !added.some(([addedId]) => addedId === id))
    .sort(([, a], [, b]) => b - a);
  return Object.fromEntries([...added, ...others].slice(0, MAX_REMOVALS));
}
