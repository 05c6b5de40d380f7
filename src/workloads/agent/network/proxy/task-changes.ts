import type { ServiceRoutingInfo, TaskRoutingInfo } from "../../../../model/workload/index.ts";

/**
 * Compares two versions of a service, and returns the tasks that were removed and added. Unchanged
 * tasks keep their object identity and order, so changing one task in a thousand yields a single
 * change.
 */
export function diffTasks(
  before: ServiceRoutingInfo | undefined,
  after: ServiceRoutingInfo | undefined,
): { readonly removed: readonly TaskRoutingInfo[]; readonly added: readonly TaskRoutingInfo[] } {
  const tasks = after?.tasks ?? [];
  const removed: TaskRoutingInfo[] = [];
  const added: TaskRoutingInfo[] = [];
  let at = 0;
  for (const old of before?.tasks ?? []) {
    const next = tasks[at];
    if (next !== old) removed.push(old);
    if (next?.id !== old.id) continue;
    if (next !== old) added.push(next);
    at++;
  }
  return { removed, added: added.concat(tasks.slice(at)) };
}
