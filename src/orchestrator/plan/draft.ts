import type { NodeRow, ServiceRow, SwarmChange, TaskReasonBy, TaskRow } from "../../model/index.ts";
import { type Fitness, FitnessTests } from "./fitness.ts";
import type { PlanState } from "./plan-state.ts";
import { type ServiceTasks, type Slot, type SlotKey, slotOf } from "./service-tasks.ts";
import { SpecMatcher } from "./spec-matcher.ts";
import { isRunning } from "./states.ts";

/** What a planner is told from outside. */
export interface PlanContext {
  /** By the wall clock, milliseconds since 1970. */
  readonly now: number;
  /** Index of the store that is looked at. */
  readonly index: number;
  /** Tasks kept in each slot; below 0: all. */
  readonly taskHistory: number;
  /** Agents that may be lost, though their nodes are still ready: tasks go there when they fit nowhere else. */
  silentAgents(): ReadonlySet<string>;
  newId(): string;
  /** When a scheduled job is due for the first time after another time; `undefined`: never, or nobody can read its schedule. */
  nextRun(schedule: { readonly expression: string; readonly timeZone: string }, after: number): number | undefined;
}

interface StopReason {
  readonly by: TaskReasonBy;
  readonly message: string;
  /** It shall leave no trace. */
  readonly remove?: boolean;
}

/** One service and its tasks while they are planned: planners change them one after the other, and what came of it is written in one batch. */
export class Draft {
  readonly context: PlanContext;
  readonly planState: PlanState;
  #service: ServiceRow;
  #specMatcher: SpecMatcher;
  #standings: FitnessTests;
  readonly #serviceBefore: ServiceRow;
  readonly #slots: Map<SlotKey, Slot>;
  /** Slots in which there may be something to do. */
  readonly #open = new Set<SlotKey>();
  readonly #touched = new Map<string, TaskRow>();
  readonly #deleted: TaskRow[] = [];
  #areSettledCurrent = true;
  #lookAgainAt = Number.POSITIVE_INFINITY;

  constructor(context: PlanContext, planState: PlanState, service: ServiceRow, tasks: ServiceTasks) {
    this.context = context;
    this.planState = planState;
    this.#service = service;
    this.#serviceBefore = service;
    this.#specMatcher = new SpecMatcher(service, planState.nodeLoads);
    this.#standings = new FitnessTests(service, planState.nodeLoads);
    this.#slots = new Map(tasks.slots);
    for (const key of tasks.dirty) {
      const slot = this.slot(key);
      if (!this.#isSettled(slot)) this.#open.add(key);
      else if (slot.every((task) => this.isCurrent(task))) tasks.dirty.delete(key);
      else this.#areSettledCurrent = false;
    }
  }

  get service(): ServiceRow {
    return this.#service;
  }

  /** All slots as they are now: planners change them while they go through. */
  slots(): readonly (readonly [SlotKey, Slot])[] {
    return [...this.#slots];
  }

  /**
   * The same without those that are settled: one task, which runs, is to run and may stay where it is. Of thousands of slots these are nearly all, and only who compares
   * tasks with the specification, or counts them, has to look there.
   */
  openSlots(): readonly (readonly [SlotKey, Slot])[] {
    return [...this.#open].map((key) => [key, this.slot(key)]);
  }

  /** How many slots are settled. */
  get settled(): number {
    return this.#slots.size - this.#open.size;
  }

  /** Whether all settled slots are known to have a task of the present specification. */
  get areSettledCurrent(): boolean {
    return this.#areSettledCurrent && this.#service === this.#serviceBefore;
  }

  slot(key: SlotKey): Slot {
    return this.#slots.get(key) ?? [];
  }

  /** A task as it is now; `undefined`: it was deleted. */
  task({ id, slot, nodeId }: TaskRow): TaskRow | undefined {
    return this.slot(slotOf({ slot, nodeId })).find((task) => task.id === id);
  }

  /** When this service has to be planned again although nothing has changed; infinite: never. */
  get lookAgainAt(): number {
    return this.#lookAgainAt;
  }

  lookAgain(at: number): void {
    this.#lookAgainAt = Math.min(this.#lookAgainAt, Math.max(at, this.context.now + 1));
  }

  /** Whether a task is what the service's present specification asks for. */
  isCurrent(task: TaskRow): boolean {
    return this.#specMatcher.has(task);
  }

  /** Returns a node's row, or `undefined` if the node was removed. */
  readonly findNode = (nodeId: string): NodeRow | undefined => this.planState.nodeLoads.host(nodeId)?.node;

  /** How a task stands with its node. */
  standing(task: TaskRow): Fitness {
    return this.#standings.of(task);
  }

  changeService(changes: Partial<ServiceRow>): void {
    this.#service = { ...this.#service, ...changes };
    this.#specMatcher = new SpecMatcher(this.#service, this.planState.nodeLoads);
    this.#standings = new FitnessTests(this.#service, this.planState.nodeLoads);
    this.planState.putService(this.#service.id, this.#service);
  }

  /** Adds a task as the newest of its slot, or puts another row in the place of the one with its id. */
  put(task: TaskRow): void {
    const key = slotOf(task);
    const list = this.slot(key);
    const at = list.findIndex(({ id }) => id === task.id);
    this.#slots.set(key, at === -1 ? [task, ...list] : list.with(at, task));
    this.#open.add(key);
    this.#touched.set(task.id, task);
    this.planState.putTask(task.id, task);
  }

  /** Tells a task to stop. */
  stop(task: TaskRow, { by, message, remove = false }: StopReason): void {
    const desiredState = remove ? "remove" : "shutdown";
    const { now, index } = this.context;
    if (task.desiredState !== desiredState) this.put({ ...task, desiredState, reason: { kind: "stopped", at: now, index, by, message } });
  }

  delete(task: TaskRow): void {
    const key = slotOf(task);
    const rest = this.slot(key).filter(({ id }) => id !== task.id);
    if (rest.length === 0) this.#slots.delete(key);
    else this.#slots.set(key, rest);
    if (rest.length === 0) this.#open.delete(key);
    else this.#open.add(key);
    this.#touched.delete(task.id);
    // One that was made in this plan is not in the store.
    if (task.modifyIndex !== 0) this.#deleted.push(task);
    this.planState.putTask(task.id, undefined);
  }

  #isSettled([task, ...others]: Slot): boolean {
    if (task === undefined || others.length > 0 || task.jobIteration !== undefined) return false;
    return task.desiredState === "running" && isRunning(task) && this.standing(task).kind === "good";
  }

  /** What has to be written, each change guarded by the version the plan was made on. */
  changes(): readonly SwarmChange[] {
    const changes: SwarmChange[] = [];
    if (this.#service !== this.#serviceBefore) changes.push({ table: "services", seen: this.#service.modifyIndex, put: withoutTimes(this.#service) });
    for (const task of this.#touched.values()) changes.push({ table: "tasks", seen: task.modifyIndex, put: withoutTimes(task) });
    for (const { id, modifyIndex } of this.#deleted) changes.push({ table: "tasks", seen: modifyIndex, delete: id });
    return changes;
  }
}

type Times = "createIndex" | "modifyIndex" | "createdAt" | "updatedAt";

/** A row as it is written: the store sets indexes and times. */
export function withoutTimes<T extends { readonly [K in Times]: number }>(row: T): Omit<T, Times> {
  const { createIndex: _made, modifyIndex: _changed, createdAt: _madeAt, updatedAt: _changedAt, ...rest } = row;
  return rest;
}
