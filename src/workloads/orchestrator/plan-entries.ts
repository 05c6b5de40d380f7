import { estimateSize } from "../../lib/util/estimate-size.ts";
import type { PlanStep } from "../../model/workload/index.ts";
import { MAX_ENTRY_CHANGES, MAX_ENTRY_SPEC_BYTES } from "./limits.ts";

/**
 * Returns the leading steps of a plan that fit in one log entry, which a server must be able to
 * encode and apply without a stall. The last of these steps may be cut after any of its groups.
 */
export function selectEntry(steps: readonly PlanStep[]): readonly PlanStep[] {
  /** The tasks of a service share one spec in memory, so each spec is measured once. */
  const specBytes = new Map<object, number>();
  let changes = 0;
  let bytes = 0;
  for (const [stepAt, step] of steps.entries()) {
    for (const [groupAt, group] of step.entries()) {
      changes += group.length;
      for (const { change } of group) {
        if (change.table !== "tasks" || !("put" in change)) continue;
        const { spec } = change.put;
        const size = specBytes.get(spec) ?? estimateSize(spec);
        specBytes.set(spec, size);
        bytes += size;
      }
      if (changes >= MAX_ENTRY_CHANGES || bytes >= MAX_ENTRY_SPEC_BYTES)
        return [...steps.slice(0, stepAt), step.slice(0, groupAt + 1)];
    }
  }
  return steps;
}
