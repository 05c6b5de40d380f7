import type { TrafficService, TrafficTask } from "../../../model/index.ts";

/**
 * Which tasks to take out of one version of a service, and then to add, to get the next. Tasks that stay are the same objects in the same order, so that one change
 * among a thousand tasks gives one.
 */
export function taskChanges(
  before: TrafficService | undefined,
  after: TrafficService | undefined,
): { readonly removed: readonly TrafficTask[]; readonly added: readonly TrafficTask[] } {
  const tasks = after?.tasks ?? [];
  const removed: TrafficTask[] = [];
  const added: TrafficTask[] = [];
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
