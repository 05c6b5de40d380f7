import { differences } from "../../lib/util/cow-diff.ts";
import { CowTree } from "../../lib/util/cow-tree.ts";
import type { NetworkRow, NodeRow, ServiceRow, SwarmChange, TaskRow } from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import { Agenda } from "./agenda.ts";
import { allocateNetwork } from "./allocate-network.ts";
import { Draft, type PlanContext, withoutTimes } from "./draft.ts";
import { REBALANCE_LABEL } from "./labels.ts";
import { defaultTaskHistory, lostSuccessionPauseMs, maxLostSuccessionMs } from "./limits.ts";
import type { Networks } from "./networks.ts";
import { isUnplaced } from "./place.ts";
import { PlanState } from "./plan-state.ts";
import { planRemoval } from "./removal.ts";
import { planService } from "./service.ts";
import { ServiceTasks, slotOf } from "./service-tasks.ts";
import { hasEnded, isRunning, isWanted } from "./states.ts";
import { needsSlotData } from "./volumes.ts";

type PlannerOptions = Pick<PlanContext, "newId" | "nextRun" | "silentAgents">;

/**
 * Decides what has to change in the store, a service at a time. It sees the store as one view after the other and looks at what differs between them, so that
 * its work grows with what happens and not with what is there.
 */
export class Planner {
  readonly #planState = new PlanState();
  readonly #agenda = new Agenda();
  /** Services with tasks for which there is no node. */
  readonly #waiting = new Set<string>();
  /** Services with a task on each node. */
  readonly #global = new Set<string>();
  /** Services that are spread anew when nodes change. */
  readonly #balanced = new Set<string>();
  /** Services in which something waits for a task that comes up. */
  readonly #expectant = new Set<string>();
  /** Those of them in which it is tasks of lost nodes alone that wait to be followed. */
  readonly #patient = new Set<string>();
  /** Patient services in which a task has come up. */
  readonly #followed = new Set<string>();
  /** Tasks by their services, as of the last view: to look them up one by one would take longer than most plans. */
  readonly #tasks = new Map<string, ServiceTasks>();
  readonly #options: PlannerOptions;
  /** Whether there may be networks without addresses that can get some. */
  #newNetworks = false;
  #view: SwarmView | undefined;

  constructor(options: PlannerOptions) {
    this.#options = options;
  }

  /** When there is something to plan, milliseconds since 1970; 0: now. */
  get due(): number {
    return this.#agenda.due;
  }

  /** Takes in what has changed. Goes through it piece by piece; nothing may be planned before the end. */
  *absorb(view: SwarmView): Generator<void, void> {
    const before = this.#view;
    this.#view = view;
    for (const { key, after } of differences(before?.networks ?? new CowTree<NetworkRow>().freeze(), view.networks)) {
      this.#planState.networks.put(key, after);
      this.#newNetworks = true;
      for (const id of this.#waiting) this.#agenda.add(id);
      yield;
    }
    for (const { key, after } of differences(before?.nodes ?? new CowTree<NodeRow>().freeze(), view.nodes)) {
      if (after === undefined) this.#planState.nodeLoads.deleteNode(key);
      else this.#planState.putNode(after);
      for (const task of view.tasksOfNode(key)) {
        this.#tasks.get(task.serviceId)?.markDirty(task);
        this.#agenda.add(task.serviceId);
      }
      for (const id of this.#waiting) this.#agenda.add(id);
      for (const id of [...this.#global, ...this.#balanced]) this.#agenda.add(id);
      yield;
    }
    for (const { key, after } of differences(before?.services ?? new CowTree<ServiceRow>().freeze(), view.services)) {
      this.#agenda.add(key);
      this.#tasks.get(key)?.markAllDirty();
      this.#planState.putService(key, after);
      if (after?.spec.Mode.Global !== undefined || after?.spec.Mode.GlobalJob !== undefined) this.#global.add(key);
      else this.#global.delete(key);
      if (after !== undefined && isBalanced(after)) this.#balanced.add(key);
      else this.#balanced.delete(key);
      yield;
    }
    for (const { key, before: old, after } of differences(before?.tasks ?? new CowTree<TaskRow>().freeze(), view.tasks)) {
      this.#planState.putTask(key, after);
      this.#keep(old, after);
      // Rows that come and go do so by plans; those that a new leader finds may be of a service that is gone.
      if (before === undefined && after !== undefined) this.#agenda.add(after.serviceId);
      else if (old !== undefined && after !== undefined && this.#matters(old, after)) this.#agenda.add(after.serviceId);
      if (old !== undefined && !hasEnded(old) && (after === undefined || hasEnded(after))) for (const id of this.#waiting) this.#agenda.add(id);
      yield;
    }
  }

  /**
   * Whether a plan may look different after this change. What a task goes through on its way up changes none, but that it is ready to take over, or runs where that
   * is waited for: otherwise a service would be planned again for each task that comes up.
   */
  #matters(before: TaskRow, after: TaskRow): boolean {
    if (before.status.state === after.status.state) return false;
    if (hasEnded(after) || (after.desiredState === "ready" && after.status.state === "ready")) return true;
    if (isRunning(after) && this.#needsBinding(after)) return true;
    if (!isRunning(after) || !this.#expectant.has(after.serviceId)) return false;
    if (!this.#patient.has(after.serviceId)) return true;
    this.#followed.add(after.serviceId);
    return false;
  }

  #needsBinding(task: TaskRow): boolean {
    if (task.spec.ContainerSpec?.Mounts === undefined) return false;
    const service = this.#view?.services.get(task.serviceId);
    return service !== undefined && needsSlotData(service, task) && service.volumeBindings?.[task.slot]?.nodeId !== task.nodeId;
  }

  #keep(before: TaskRow | undefined, after: TaskRow | undefined): void {
    const serviceId = (after ?? before)?.serviceId ?? "";
    const tasks = this.#tasks.get(serviceId) ?? new ServiceTasks();
    if (before !== undefined && (after === undefined || slotOf(before) !== slotOf(after))) tasks.delete(before);
    if (after !== undefined) tasks.put(after);
    if (tasks.slots.size === 0) this.#tasks.delete(serviceId);
    else this.#tasks.set(serviceId, tasks);
  }

  get addresses(): Networks {
    return this.#planState.networks;
  }

  /** What networks lack. Comes before services are planned, which need it. */
  networks(): readonly SwarmChange[] {
    const { cluster, nodes } = this.#view ?? {};
    if (!this.#newNetworks || cluster === undefined || nodes === undefined) return [];
    this.#newNetworks = false;
    return this.#planState.networks.rows().flatMap((row) => {
      const allocated = allocateNetwork(row, this.#planState.networks, { cluster, nodes });
      if (allocated === undefined) return [];
      if ("fault" in allocated) {
        this.#planState.networks.refuse(row.id, allocated.fault);
        return [];
      }
      this.#planState.networks.put(row.id, allocated);
      return [{ table: "networks" as const, seen: row.modifyIndex, put: withoutTimes(allocated) }];
    });
  }

  /** What is to be changed for the next service that needs it; `undefined`: nothing is left to do now. `now` stays the same until the changes are written. */
  next(now: number): readonly SwarmChange[] | undefined {
    const pauseMs = this.#planState.isBusyRecovering ? maxLostSuccessionMs : lostSuccessionPauseMs;
    for (const followed of this.#followed) this.#agenda.addBy(followed, now + pauseMs);
    this.#followed.clear();
    const id = this.#agenda.take(now);
    const view = this.#view;
    if (id === undefined || view === undefined) return undefined;
    const tasks = this.#tasks.get(id) ?? new ServiceTasks();
    const service = view.services.get(id);
    if (service === undefined) {
      this.#agenda.addAt(id, Number.POSITIVE_INFINITY);
      this.#waiting.delete(id);
      this.#expectant.delete(id);
      this.#patient.delete(id);
      return planRemoval(tasks.takeDirty(), this.#planState, { now, index: view.index });
    }
    const taskHistory = view.cluster?.spec.Orchestration.TaskHistoryRetentionLimit ?? defaultTaskHistory;
    const draft = new Draft({ now, index: view.index, taskHistory, ...this.#options }, this.#planState, service, tasks);
    planService(draft);
    this.#agenda.addAt(id, draft.lookAgainAt);
    this.#noteWaits(draft);
    return draft.changes();
  }

  #noteWaits(draft: Draft): void {
    const { service } = draft;
    const slots = draft.openSlots().map(([, slot]) => slot);
    const passing = slots.map((slot) => slot.filter(isWanted)).filter(({ length }) => length > 1);
    const isChanging = isUpdating(service) || isBalanced(service);
    mark(
      this.#waiting,
      service.id,
      slots.some((slot) => slot.some(isUnplaced)),
    );
    mark(this.#expectant, service.id, isChanging || passing.length > 0);
    mark(this.#patient, service.id, !isChanging && passing.every(([, ...older]) => older.every((task) => draft.standing(task).kind === "lost")));
  }

  /** Has services planned again whose changes were refused: somebody was faster. */
  again(changes: readonly SwarmChange[]): void {
    for (const change of changes) {
      const id = "put" in change ? change.put.id : change.delete;
      if (change.table === "networks") {
        this.#newNetworks = true;
        this.#planState.networks.put(id, this.#view?.networks.get(id));
      } else if (change.table === "services") {
        this.#agenda.add(id);
        this.#planState.putService(id, this.#view?.services.get(id));
      } else if (change.table === "tasks") {
        const task = this.#view?.tasks.get(id);
        const serviceId = "put" in change ? change.put.serviceId : task?.serviceId;
        if (serviceId !== undefined) this.#agenda.add(serviceId);
        if (task !== undefined) this.#tasks.get(task.serviceId)?.markDirty(task);
        this.#planState.putTask(id, task);
      }
    }
  }
}

function isBalanced({ spec, rebalanceAt }: ServiceRow): boolean {
  return rebalanceAt !== undefined || spec.Labels[REBALANCE_LABEL] === "auto";
}

function isUpdating({ updateStatus }: ServiceRow): boolean {
  return updateStatus?.state === "updating" || updateStatus?.state === "rollback_started";
}

function mark(ids: Set<string>, id: string, belongs: boolean): void {
  if (belongs) ids.add(id);
  else ids.delete(id);
}
