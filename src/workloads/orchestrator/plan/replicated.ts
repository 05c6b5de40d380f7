import { explain } from "../../../model/index.ts";
import { isTaskReady } from "../../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { isEvicted } from "./eviction.ts";
import { planStatefulReplicas } from "./identity.ts";
import { MAX_NEW_TASKS_PER_PLAN } from "./limits.ts";
import { addTask } from "./new-task.ts";
import type { SlotKey, SlotTaskList } from "./service-tasks.ts";
import { hasSlotExhaustedRestarts, isRunning, shouldTaskRun } from "./states.ts";
import { listKnownSlots } from "./volumes/resolver/bindings.ts";
import { isStateful } from "./volumes/volumes.ts";

/** Creates tasks for missing replicas in the lowest free slots, and removes surplus replicas. */
export function planReplicas(draft: ServiceDraft, replicas: number): void {
  if (draft.view.identity !== "none") return planStatefulReplicas(draft, replicas);
  const isUsed = ([, slot]: readonly [SlotKey, SlotTaskList]): boolean =>
    slot.some(shouldTaskRun) || hasSlotExhaustedRestarts(slot);
  if (draft.settled + draft.openSlots().filter(isUsed).length === replicas) return;
  const used = draft.slots().filter(isUsed);
  if (used.length > replicas) return removeSurplus(draft, used, used.length - replicas);
  const taken = new Set(used.map(([key]) => key));
  const missing = Math.min(replicas - used.length, MAX_NEW_TASKS_PER_PLAN);
  const slots = chooseFreeSlots(draft, taken, missing).filter((slot) => draft.mayFillSlot(slot));
  if (slots.length === MAX_NEW_TASKS_PER_PLAN) draft.scheduleReplan(draft.context.now);
  for (const slot of slots) {
    addTask(draft, {
      slot,
      desiredState: "running",
      by: "scale",
      message: explain("wants-replicas", { n: replicas }),
    });
  }
}

/**
 * Chooses free slot numbers for new tasks. Slots with an evicted task or a volume binding are
 * chosen first, followed by the lowest free numbers.
 */
function chooseFreeSlots(
  draft: ServiceDraft,
  taken: ReadonlySet<SlotKey>,
  count: number,
): readonly number[] {
  const evicted = draft
    .openSlots()
    .flatMap(([key, [newest]]) => (newest !== undefined && isEvicted(newest) ? [Number(key)] : []));
  const withData = listKnownSlots(draft.service);
  // A full store admits a task only in a slot that has had one.
  const isShortOfRoom = draft.context.quotaWaits?.has(draft.service.id) === true;
  const used = isShortOfRoom ? draft.openSlots().map(([key]) => Number(key)) : [];
  const preferred = [...new Set([...evicted, ...withData, ...used])];
  const chosen = new Set(preferred.filter((slot) => !taken.has(slot)).slice(0, count));
  for (let slot = 1; chosen.size < count; slot++) if (!taken.has(slot)) chosen.add(slot);
  return [...chosen];
}

/**
 * Removes surplus slots when scaling down. Slots without a running task go first, then slots
 * without a ready task, then those with the lowest deletion cost, then slots on the nodes that run
 * the most replicas. A stateful service
 * always loses its highest-numbered slots, so users can predict which data remains. So does a
 * Compose service, whose replicas are addressed by number and paired with sidecars by number.
 */
function removeSurplus(
  draft: ServiceDraft,
  used: readonly (readonly [SlotKey, SlotTaskList])[],
  count: number,
): void {
  const ranked = used.map(([key, slot]) => {
    const task = slot.find(shouldTaskRun);
    const load =
      task === undefined
        ? 0
        : (draft.planState.nodeLoads.host(task.nodeId)?.countTasks(task.serviceId) ?? 0);
    const running = slot.filter(
      (other) =>
        shouldTaskRun(other) && isRunning(other) && draft.getFitness(other).kind !== "lost",
    );
    const idle = Number(running.length === 0) + Number(!running.some(isTaskReady));
    return { slot, number: Number(key), idle, cost: task?.deletionCost ?? 0, load };
  });
  const byNumberOnly =
    draft.service.spec.Owner?.FrontEnd === "compose" ||
    isStateful(draft.service) ||
    draft.view.task.storage.some((storage) => storage.kind === "persistent" && storage.perSlot);
  ranked.sort(
    (a, b) =>
      (byNumberOnly ? 0 : b.idle - a.idle || a.cost - b.cost || b.load - a.load) ||
      b.number - a.number,
  );
  for (const { slot } of ranked.slice(0, count)) {
    for (const task of slot)
      draft.stop(task, {
        by: "scale",
        message: explain("wants-fewer"),
        remove: true,
      });
  }
}
