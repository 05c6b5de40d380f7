// Keeps the slots of services filled when even the quota's reserve is used up.
import { estimateSize } from "../../lib/util/estimate-size.ts";
import type { RowInput } from "../../model/index.ts";
import type { TaskRow, TaskSpec, WorkloadChange } from "../../model/workload/index.ts";
import { type Growth, type StateStore, sumGrowth, type WorkloadStateView } from "../state/index.ts";
import { MAX_FREE_SPEC_GROWTH_BYTES } from "./limits.ts";

type Task = RowInput<TaskRow>;

/** Caches the tasks of services, because a refused batch is estimated several times in one step. */
const TASKS_BY_VIEW = new WeakMap<WorkloadStateView, Map<string, readonly TaskRow[]>>();

/**
 * Decides which new tasks only replace others, and so need no room. A slot has at most three such
 * rows, apart from those of lost nodes, because the planner drops its history after a refusal.
 */
export class TaskReplacements {
  readonly #state: StateStore;
  /** The slots whose last task was deleted before it had a successor, by service ID. */
  readonly #vacancies = new Map<string, { count: number; specBytes: number }>();
  #view: WeakRef<WorkloadStateView> | undefined;

  constructor(state: StateStore) {
    this.#state = state;
  }

  /** Estimates the growth of each change of a controller, with none for replacements. */
  estimate(changes: readonly WorkloadChange[]): readonly Growth[] {
    const view = this.#getView();
    const slots = readSlots(view, listNewTasks(view, changes));
    const filledCounts = new Map<string, number>();
    const claimVacancy = ({ serviceId, spec }: Task): boolean => {
      const { count = 0, specBytes = 0 } = this.#vacancies.get(serviceId) ?? {};
      const filled = filledCounts.get(serviceId) ?? 0;
      filledCounts.set(serviceId, filled + 1);
      return filled < count && fitsInPlace(estimateSize(spec), specBytes);
    };
    return this.#state.estimateChangesGrowth(changes, "leader").map((growth, at) => {
      const task = findTask(changes[at]);
      const slot = task && slots.get(getSlotKey(task));
      if (task === undefined || slot === undefined || growth.bytes === 0) return growth;
      slots.delete(getSlotKey(task));
      const isFree = slot.length === 0 ? claimVacancy(task) : isSuccessor(view, task, slot);
      return isFree ? sumGrowth([]) : growth;
    });
  }

  /** Tracks the slots that a batch empties and fills, up to a total spec size of `maxBytes`. */
  recordVacancies(changes: readonly WorkloadChange[], maxBytes: number): void {
    const view = this.#getView();
    const created = listNewTasks(view, changes);
    const filling = created.filter(({ serviceId }) => this.#vacancies.has(serviceId));
    const deleted = new Set(changes.flatMap((change) => findDeletedTask(view, change) ?? []));
    const refilled = new Set(created.map(getSlotKey));
    const slots = readSlots(view, [...filling, ...deleted]);
    if (slots.size === 0) return;
    for (const task of filling) {
      const vacancy = this.#vacancies.get(task.serviceId);
      if (vacancy !== undefined && slots.get(getSlotKey(task))?.length === 0) vacancy.count -= 1;
    }
    let roomBytes = maxBytes - this.#pruneVacancies(view);
    for (const [key, slot] of slots) {
      const task = slot.find(({ desiredState }) => desiredState !== "remove");
      if (!task || refilled.has(key) || !slot.every((each) => deleted.has(each))) continue;
      const old = this.#vacancies.get(task.serviceId) ?? { count: 0, specBytes: 0 };
      const specs = slot.map(({ spec }) => spec);
      // With the old task deleted, the planner may have to use the service's current spec.
      const service = task.nodeId === "" ? undefined : view.services.get(task.serviceId);
      if (service !== undefined) specs.push(service.spec.TaskTemplate);
      const specBytes = Math.max(old.specBytes, ...specs.map((spec) => estimateSize(spec)));
      const addedBytes = (old.count + 1) * specBytes - old.count * old.specBytes;
      if (addedBytes > roomBytes) continue;
      roomBytes -= addedBytes;
      this.#vacancies.set(task.serviceId, { count: old.count + 1, specBytes });
    }
  }

  forgetVacancies(): void {
    this.#vacancies.clear();
  }

  /** Returns the same view until the store changes, without keeping an outdated one in memory. */
  #getView(): WorkloadStateView {
    const cached = this.#view?.deref();
    if (cached?.index === this.#state.lastIndex) return cached;
    const view = this.#state.workloads.view();
    this.#view = new WeakRef(view);
    return view;
  }

  /** Drops the entries that are no longer needed, and returns the spec size of the others. */
  #pruneVacancies({ services }: WorkloadStateView): number {
    let bytes = 0;
    for (const [id, { count, specBytes }] of this.#vacancies) {
      if (count <= 0 || services.get(id) === undefined) this.#vacancies.delete(id);
      else bytes += count * specBytes;
    }
    return bytes;
  }
}

/** Counts the tasks of one service whose successors need room, because `spec` is much larger. */
export function countGrowingTasks(tasks: readonly TaskRow[], spec: TaskSpec): number {
  const specBytes = estimateSize(spec);
  const bytesByVersion = new Map<TaskRow["specIndex"], number>();
  return tasks.filter((task) => {
    const oldBytes = bytesByVersion.get(task.specIndex) ?? estimateSize(task.spec);
    bytesByVersion.set(task.specIndex, oldBytes);
    return !fitsInPlace(specBytes, oldBytes);
  }).length;
}

/** Returns `fitting` without the updates that would stop a task whose successor was refused. */
export function omitUnreplacedStops(
  changes: readonly WorkloadChange[],
  fitting: readonly WorkloadChange[],
): readonly WorkloadChange[] {
  const admitted = new Set(fitting);
  const refused = changes.flatMap((change) =>
    admitted.has(change) ? [] : (findTask(change) ?? []),
  );
  const refusedSlots = new Set(refused.map(getSlotKey));
  return fitting.filter((change) => {
    const task = findTask(change);
    return task === undefined || !refusedSlots.has(getSlotKey(task));
  });
}

/** Reports whether a task follows one that had a node, in a slot that has no history to drop. */
function isSuccessor(view: WorkloadStateView, task: Task, slot: readonly TaskRow[]): boolean {
  // The planner cannot drop a lost node's task, so it must not block later replacements.
  const present = slot.filter(({ nodeId }) => view.nodes.get(nodeId)?.status.state !== "down");
  const isHandover = present.every(({ desiredState }) =>
    ["ready", "running"].includes(desiredState),
  );
  if (present.length > (isHandover ? 2 : 1) || slot.every(({ nodeId }) => nodeId === ""))
    return false;
  const specBytes = estimateSize(task.spec);
  return slot.some(({ spec }) => fitsInPlace(specBytes, estimateSize(spec)));
}

function fitsInPlace(specBytes: number, oldSpecBytes: number): boolean {
  return specBytes - oldSpecBytes <= MAX_FREE_SPEC_GROWTH_BYTES;
}

/** Returns the stored tasks in the slots of `tasks`. Reads all tasks of their services. */
function readSlots(view: WorkloadStateView, tasks: readonly Task[]): Map<string, TaskRow[]> {
  const slots = new Map<string, TaskRow[]>(tasks.map((task) => [getSlotKey(task), []]));
  const numbers = new Set(tasks.map(({ slot }) => slot));
  for (const serviceId of new Set(tasks.map((task) => task.serviceId)))
    for (const task of listServiceTasks(view, serviceId))
      if (numbers.has(task.slot)) slots.get(getSlotKey(task))?.push(task);
  return slots;
}

function listServiceTasks(view: WorkloadStateView, serviceId: string): readonly TaskRow[] {
  const byService = TASKS_BY_VIEW.get(view) ?? new Map<string, readonly TaskRow[]>();
  const tasks = byService.get(serviceId) ?? view.tasksOfService(serviceId);
  TASKS_BY_VIEW.set(view, byService.set(serviceId, tasks));
  return tasks;
}

function listNewTasks(view: WorkloadStateView, changes: readonly WorkloadChange[]): Task[] {
  const tasks = changes.flatMap((change) => findTask(change) ?? []);
  return tasks.filter(({ id }) => view.tasks.get(id) === undefined);
}

function findDeletedTask(view: WorkloadStateView, change: WorkloadChange): TaskRow | undefined {
  return change.table === "tasks" && "delete" in change ? view.tasks.get(change.delete) : undefined;
}

function findTask(change: WorkloadChange | undefined): Task | undefined {
  return change?.table === "tasks" && "put" in change ? change.put : undefined;
}

/** Identifies a replica by its number, and a task of a global service by its node. */
function getSlotKey({ serviceId, slot, nodeId }: Task): string {
  return `${serviceId} ${slot === 0 ? nodeId : slot}`;
}
