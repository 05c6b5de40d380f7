import type { BudgetStrategy, TaskRow } from "../../../../model/workload/index.ts";
import { checkAvailable } from "../availability.ts";
import type { ServiceDraft } from "../draft.ts";
import { isBlockedByLowerOrdinal, isSlotOccupied } from "../identity.ts";
import { mayBeRunning } from "../liveness.ts";
import { isNodeSchedulable } from "../placement/filters.ts";
import { addUpdatedTask, stopOutdatedTask } from "../replace-task.ts";
import { getSlotKey, type SlotKey, type SlotTaskList } from "../service-tasks.ts";
import { chooseRoles, haveSameRevision } from "../slots.ts";
import { hasSlotExhaustedRestarts, isTaskTerminal, shouldTaskRun } from "../states.ts";
import { getCurrentStrategy, isExemptFromUpdate } from "./update-config.ts";
import { beginUpdate, completeUpdate, isUpdating } from "./update-status.ts";

/** The state of one slot during an update. */
interface SlotProgress {
  /** The slot's newest task among those that are relevant to the update. */
  readonly newest: TaskRow;
  /** Tasks that should still be running, but that the update must stop. */
  readonly outdated: readonly TaskRow[];
  /**
   * The slot's update phase. A `waiting` slot needs a new task. A `surging` slot has both an old
   * and a new task. An `updated` slot has only a new task or is about to get one. An `exempt` slot
   * is skipped.
   */
  readonly phase: "waiting" | "surging" | "updated" | "exempt";
  readonly isAvailable: boolean;
}

/** The remaining surge and unavailability budget of an update, counted in slots. */
interface RemainingBudget {
  surge: number;
  /** How many more available slots may be stopped. */
  available: number;
  /**
   * How many more unavailable slots may be stopped. The limit exists because their old tasks may
   * still recover, whereas the new version may be broken.
   */
  unavailable: number;
}

/**
 * Replaces as many outdated tasks as the surge and unavailability limits allow, starting with the
 * highest slot. The update has no deadline. If the new tasks never become available, the update
 * stalls until the service is updated again.
 */
export function planSurgeRollingUpdate(draft: ServiceDraft, strategy: BudgetStrategy): void {
  const isUpToDate = ([, slot]: readonly [SlotKey, SlotTaskList]): boolean =>
    listOutdated(draft, slot).length === 0 && !hasSlotExhaustedRestarts(slot);
  if (!isUpdating(draft.service) && draft.areSettledCurrent && draft.openSlots().every(isUpToDate))
    return;
  const slots = draft
    .slots()
    .flatMap(([, slot]) => getSlotProgress(draft, slot) ?? [])
    .sort((a, b) => Number(a.isAvailable) - Number(b.isAvailable) || b.newest.slot - a.newest.slot);
  const waiting = slots.filter(({ phase }) => phase === "waiting");
  const surging = slots.filter(({ phase }) => phase === "surging");
  const { mode } = draft.view;
  const total = mode.kind === "replicated" ? mode.replicas : slots.length;
  const starting = slots.filter(({ phase, isAvailable }) => phase === "updated" && !isAvailable);
  if (waiting.length + surging.length === 0) {
    if (starting.length === 0 && slots.length >= total) completeUpdate(draft);
    return;
  }
  beginUpdate(draft);
  if (strategy.isPaused) return;
  const { maxSurge, maxUnavailable } = strategy;
  const budget: RemainingBudget = {
    surge: maxSurge - surging.length,
    available: maxUnavailable - (total - slots.filter(({ isAvailable }) => isAvailable).length),
    unavailable: maxUnavailable - starting.length,
  };
  // A slot in which a superseded update was surging goes first, because it has an extra task.
  for (const slot of waiting.toSorted((a, b) => countRevisions(b) - countRevisions(a))) {
    if (!startReplacement(draft, slot, budget)) continue;
    surging.push(slot);
    budget.surge -= 1;
  }
  // Stop old tasks early if the budget allows, because the new tasks may need their ports or
  // resources.
  for (const slot of surging) if (spend(budget, slot)) stopRemaining(draft, slot);
}

/**
 * Starts replacing a slot's task if the update budget allows it. Returns true if an old task keeps
 * running alongside the new task.
 */
function startReplacement(
  draft: ServiceDraft,
  slot: SlotProgress,
  budget: RemainingBudget,
): boolean {
  const { incumbent } = chooseRoles(draft, slot.outdated);
  const surges = incumbent !== undefined && budget.surge > 0;
  if (incumbent === undefined) budget.unavailable -= 1;
  else if (!surges && !spend(budget, slot)) return false;
  for (const task of slot.outdated)
    if (!surges || task !== incumbent) stopOutdatedTask(draft, task);
  // If a slot with a stable identity cannot start a task now, `planStatefulReplicas` creates the
  // task later.
  const isOccupied = isSlotOccupied(draft, draft.slot(getSlotKey(slot.newest)));
  if (!isOccupied && !isBlockedByLowerOrdinal(draft, slot.newest.slot))
    addUpdatedTask(draft, slot.newest, "running");
  return surges;
}

/** Counts a slot's outdated revisions. A relocated task and its replacement have the same one. */
function countRevisions({ outdated }: SlotProgress): number {
  const isFirstOfRevision = (task: TaskRow): boolean =>
    outdated.find((other) => haveSameRevision(task, other)) === task;
  return outdated.filter(isFirstOfRevision).length;
}

function stopRemaining(draft: ServiceDraft, { outdated }: SlotProgress): void {
  for (const task of outdated) stopOutdatedTask(draft, draft.task(task) ?? task);
}

/**
 * Deducts the cost of stopping a slot's old task from the update budget. Returns `false` if the
 * budget is exhausted.
 */
function spend(budget: RemainingBudget, { isAvailable }: SlotProgress): boolean {
  if ((isAvailable ? budget.available : budget.unavailable) <= 0) return false;
  if (isAvailable) budget.available -= 1;
  budget.unavailable -= 1;
  return true;
}

/** Returns a slot's progress, or `undefined` if the slot is not one of the service's replicas. */
function getSlotProgress(draft: ServiceDraft, slot: SlotTaskList): SlotProgress | undefined {
  const wanted = slot.filter(shouldTaskRun);
  const isExhausted = wanted.length === 0 && hasSlotExhaustedRestarts(slot);
  const newest = wanted[0] ?? (isExhausted || isSlotOccupied(draft, slot) ? slot[0] : undefined);
  if (newest === undefined || !isReplica(draft, newest)) return undefined;
  const outdated = listOutdated(draft, slot);
  const isAvailable = wanted.some((task) => checkAvailable(draft, task));
  const progress = { newest, outdated, isAvailable };
  if (isExemptFromUpdate(draft.service, newest)) return { ...progress, phase: "exempt" };
  if (isExhausted) return { ...progress, phase: draft.isCurrent(newest) ? "exempt" : "waiting" };
  if (outdated.length === 0) return { ...progress, phase: "updated" };
  return { ...progress, phase: outdated.length < wanted.length ? "surging" : "waiting" };
}

/**
 * Reports whether a task counts as a replica during an update. Returns false for a task in a
 * surplus slot, and for a global task whose node could not start a replacement.
 */
function isReplica(draft: ServiceDraft, task: TaskRow): boolean {
  const { identity, mode } = draft.view;
  if (task.slot !== 0)
    return identity === "none" || task.slot <= (mode.kind === "replicated" ? mode.replicas : 1);
  const node = draft.findNode(task.nodeId);
  return (
    node !== undefined &&
    isNodeSchedulable(node, draft.view.task.placement) &&
    draft.getFitness(task).kind === "good"
  );
}

function listOutdated(draft: ServiceDraft, slot: SlotTaskList): readonly TaskRow[] {
  return slot.filter((task) => shouldTaskRun(task) && isReplaced(draft, task));
}

function isReplaced(draft: ServiceDraft, task: TaskRow): boolean {
  return !draft.isCurrent(task) && !isExemptFromUpdate(draft.service, task);
}

/**
 * Stops all outdated tasks of a service that recreates its tasks. Returns true if an
 * outdated task may still be running, in which case the caller must not create new tasks. Tasks on
 * lost nodes do not count as running.
 */
export function stopTasksForRecreate(draft: ServiceDraft): boolean {
  if (!getCurrentStrategy(draft.service).recreates) return false;
  if (draft.isUpdateBlocked) return false;
  const slots = draft.areSettledCurrent ? draft.openSlots() : draft.slots();
  let mayRun = false;
  for (const task of slots.flatMap(([, slot]) => slot)) {
    if ((isTaskTerminal(task) && !shouldTaskRun(task)) || !isReplaced(draft, task)) continue;
    if (shouldTaskRun(task)) {
      beginUpdate(draft);
      stopOutdatedTask(draft, task);
    }
    if (draft.getFitness(task).kind === "lost") continue;
    mayRun ||= mayBeRunning(draft.task(task) ?? task);
  }
  return mayRun;
}
