import type { ServiceDraft } from "./draft.ts";
import { MAX_NEW_TASKS } from "./limits.ts";
import { addTask } from "./new-task.ts";
import { isSlotExhausted } from "./restart.ts";
import type { Slot, SlotKey } from "./service-tasks.ts";
import { isRunning, shouldTaskRun } from "./states.ts";
import { isStateful } from "./volumes.ts";

/** Creates tasks for missing replicas in the lowest free slots, and removes surplus replicas. */
export function planReplicas(draft: ServiceDraft): void {
  const replicas = draft.service.spec.Mode.Replicated?.Replicas ?? 1;
  const isUsed = ([, slot]: readonly [SlotKey, Slot]): boolean =>
    slot.some(shouldTaskRun) || isSlotExhausted(slot);
  if (draft.settled + draft.openSlots().filter(isUsed).length === replicas) return;
  const used = draft.slots().filter(isUsed);
  if (used.length > replicas) return removeSurplus(draft, used, used.length - replicas);
  const taken = new Set(used.map(([key]) => key));
  const missing = Math.min(replicas - used.length, MAX_NEW_TASKS);
  if (missing < replicas - used.length) draft.scheduleReplan(draft.context.now);
  for (const slot of chooseFreeSlots(draft, taken, missing)) {
    addTask(draft, {
      slot,
      desiredState: "running",
      by: "scale",
      message: `the service asks for ${replicas} ${replicas === 1 ? "replica" : "replicas"}`,
    });
  }
}

/** Returns the lowest free slot numbers, preferring slots that already have data on a node. */
function chooseFreeSlots(
  { service }: ServiceDraft,
  taken: ReadonlySet<SlotKey>,
  count: number,
): readonly number[] {
  const withData = Object.keys(service.volumeBindings ?? {}).map(Number);
  const chosen = new Set(withData.filter((slot) => !taken.has(slot)).slice(0, count));
  for (let slot = 1; chosen.size < count; slot++) if (!taken.has(slot)) chosen.add(slot);
  return [...chosen];
}

/**
 * Removes surplus slots: first those without a running task, then those on the nodes with the most
 * tasks of the service. A stateful service always loses its highest-numbered slots, so that it is
 * predictable which data remains.
 */
function removeSurplus(
  draft: ServiceDraft,
  used: readonly (readonly [SlotKey, Slot])[],
  count: number,
): void {
  const ranked = used.map(([key, slot]) => {
    const task = slot.find(shouldTaskRun);
    const load =
      task === undefined
        ? 0
        : (draft.planState.nodeLoads.host(task.nodeId)?.countTasks(task.serviceId) ?? 0);
    return {
      slot,
      number: Number(key),
      idle: slot.some(
        (other) =>
          shouldTaskRun(other) && isRunning(other) && draft.getFitness(other).kind !== "lost",
      )
        ? 0
        : 1,
      load,
    };
  });
  const byNumberOnly = isStateful(draft.service);
  ranked.sort(
    (a, b) => (byNumberOnly ? 0 : b.idle - a.idle || b.load - a.load) || b.number - a.number,
  );
  for (const { slot } of ranked.slice(0, count)) {
    for (const task of slot)
      draft.stop(task, {
        by: "scale",
        message: "the service asks for fewer replicas",
        remove: true,
      });
  }
}
