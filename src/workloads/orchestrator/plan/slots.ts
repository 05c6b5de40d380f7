// Assigns roles to the tasks of a slot. Every step that starts or replaces a task reads them here.
import {
  awaitsVerdict,
  getServiceView,
  isTaskReady,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { checkAvailable, hasBeenReady } from "./availability.ts";
import type { ServiceDraft } from "./draft.ts";
import { isEvicted } from "./eviction.ts";
import { isTaskScheduled } from "./placement/node-loads.ts";
import type { SlotTaskList } from "./service-tasks.ts";
import { isRunning, isTaskTerminal, shouldTaskRun } from "./states.ts";
import { isLastHealthy } from "./updates/revision-health.ts";
import { hasRevisionSizes, staysInRevision } from "./updates/revision-sizes.ts";
import {
  haveSameCredentials,
  haveSamePlacement,
  haveSameTaskPorts,
  haveSameWorkload,
} from "./updates/spec-changes.ts";

interface SlotRoles {
  /** The task that keeps running if another one is added, unless none is worth keeping. */
  readonly incumbent: TaskRow | undefined;
  /** The task that remains once the handovers have ended. It can be the incumbent. */
  readonly successor: TaskRow | undefined;
  /**
   * The wanted tasks of each replica, newest first. While a rollout moves a slot between revisions
   * that have sizes, it has two replicas, and that of the successor comes first.
   */
  readonly replicas: readonly SlotTaskList[];
  /** The stopped tasks that still hold the slot, earliest revision first. */
  readonly vacancies: SlotTaskList;
}

const NO_ROLES: SlotRoles = {
  incumbent: undefined,
  successor: undefined,
  replicas: [],
  vacancies: [],
};

/** Chooses the incumbent and the successor among the tasks of a slot, or of one job run in it. */
export function chooseRoles(draft: ServiceDraft, slot: SlotTaskList): SlotRoles {
  if (slot.length === 0) return NO_ROLES;
  const wanted = slot.filter(shouldTaskRun);
  const replicas = splitByRevision(draft, wanted);
  const incumbent =
    wanted.find((task) => wanted.length > 1 && isBaseline(draft, task)) ??
    wanted.find((task) => checkAvailable(draft, task)) ??
    wanted.find(hasBeenReady) ??
    wanted.find((task) => isRecovering(draft, task));
  const vacancies = wanted.length === slot.length ? [] : listVacancies(draft, slot);
  return { incumbent, successor: replicas[0]?.[0], replicas, vacancies };
}

/** Reports whether a task serves the requests with which those of a new revision are compared. */
export function isBaseline(draft: ServiceDraft, task: TaskRow): boolean {
  if (!awaitsVerdict(draft.service.updateStatus) || draft.isCurrent(task)) return false;
  const canStay = isTaskReady(task) && draft.getFitness(task).kind === "good";
  return canStay && isLastHealthy(draft.service, task);
}

/** Orders tasks by revision. The current one is the latest, even after a rollback. */
export function compareRevisions(draft: ServiceDraft, a: TaskRow, b: TaskRow): number {
  const [isFirstCurrent, isSecondCurrent] = [draft.isCurrent(a), draft.isCurrent(b)];
  if (isFirstCurrent || isSecondCurrent) return Number(isFirstCurrent) - Number(isSecondCurrent);
  return haveSameRevision(a, b) ? 0 : a.specIndex - b.specIndex;
}

/**
 * Reports whether two tasks have the same spec. Comparing `specIndex` is not enough, because
 * reverting an update stores the earlier spec again under a new `specIndex`.
 */
export function haveSameRevision(a: TaskRow, b: TaskRow): boolean {
  if (a.specIndex === b.specIndex) return true;
  return (
    haveSameWorkload(a.spec, b.spec) &&
    haveSamePlacement(a.spec, b.spec) &&
    haveSameCredentials(a.spec, b.spec) &&
    haveSameTaskPorts(a.ports, b.ports)
  );
}

/** Returns a running task that can stay on its node and has the latest revision among `tasks`. */
export function findWorkingTask(draft: ServiceDraft, tasks: SlotTaskList): TaskRow | undefined {
  return tasks.find(
    (task) =>
      isRunning(task) &&
      draft.getFitness(task).kind === "good" &&
      tasks.every((other) => compareRevisions(draft, task, other) >= 0),
  );
}

function listVacancies(draft: ServiceDraft, slot: SlotTaskList): SlotTaskList {
  if (draft.view.isJob) return [];
  const vacancies = slot.filter(
    (task) =>
      task.desiredState === "shutdown" && (task.holdsSlot ?? holdsSlotWithoutRecord(task, slot)),
  );
  return vacancies.length < 2 ? vacancies : vacancies.sort((a, b) => compareRevisions(draft, a, b));
}

function splitByRevision(draft: ServiceDraft, wanted: SlotTaskList): readonly SlotTaskList[] {
  if (wanted.length === 0) return [];
  if (wanted.length === 1 || !hasRevisionSizes(draft)) return [wanted];
  // A rollout can complete while a node is lost. The outdated task there needs no replacement.
  if (draft.service.updateStatus?.completedAt !== undefined) return [wanted];
  const earlier = wanted.filter((task) =>
    wanted.some((other) => compareRevisions(draft, task, other) < 0),
  );
  if (!earlier.some((task) => staysInRevision(draft, task))) return [wanted];
  return [wanted.filter((task) => !earlier.includes(task)), earlier];
}

/**
 * Reports whether an outdated task that has not been ready can be expected to serve, because it was
 * created during this rollout or its revision is healthy.
 */
function isRecovering(draft: ServiceDraft, task: TaskRow): boolean {
  if (draft.isCurrent(task) || !hasRevisionSizes(draft) || isTaskTerminal(task)) return false;
  const { updateStatus, versions } = draft.service;
  if (updateStatus !== undefined && task.createdAt > updateStatus.startedAt) return true;
  const version = versions.find(({ spec }) =>
    haveSameWorkload(getServiceView(spec).taskSpec, task.spec),
  );
  return version !== undefined && version.unhealthy !== true;
}

/**
 * Supplies `holdsSlot` for a stopped task that was created below log version 9. An evicted task
 * holds its slot until another is created, and any other task if it was the last to stop.
 */
function holdsSlotWithoutRecord(task: TaskRow, slot: SlotTaskList): boolean {
  const getStopIndex = ({ reason, modifyIndex }: TaskRow): number => reason?.index ?? modifyIndex;
  if (isEvicted(task)) return slot.every(({ createIndex }) => createIndex <= getStopIndex(task));
  if (!isTaskScheduled(task)) return false;
  return slot.every((other) => !shouldTaskRun(other) && getStopIndex(other) <= getStopIndex(task));
}
