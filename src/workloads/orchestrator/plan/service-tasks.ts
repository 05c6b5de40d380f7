import type { TaskRow } from "../../../model/workload/index.ts";

/** Identifies a slot: the replica number, or the node ID for a global service. */
export type SlotKey = number | string;
/** The tasks in a slot, newest first. */
export type SlotTaskList = readonly TaskRow[];

/** A slot's tasks as they are stored, and as the plan leaves them. */
export interface SlotChange {
  readonly before: SlotTaskList;
  readonly after: SlotTaskList;
}

/**
 * The stored tasks of one service by slot, cached between plans so that a plan need not scan them
 * all.
 */
export class ServiceTaskIndex {
  readonly #slots = new Map<SlotKey, SlotTaskList>();
  /**
   * Slots that the next plan must examine. A slot that needs no work is removed from the set, and
   * added again when its task, node or service changes.
   */
  readonly dirty = new Set<SlotKey>();

  get slots(): ReadonlyMap<SlotKey, SlotTaskList> {
    return this.#slots;
  }

  put(task: TaskRow): void {
    const key = getSlotKey(task);
    const others = this.#others(key, task);
    this.#slots.set(key, others.length === 0 ? [task] : [task, ...others].sort(newestFirst));
    this.dirty.add(key);
  }

  delete(task: TaskRow): void {
    const key = getSlotKey(task);
    const others = this.#others(key, task);
    if (others.length > 0) {
      this.#slots.set(key, others);
      this.dirty.add(key);
    } else {
      this.#slots.delete(key);
      this.dirty.delete(key);
    }
  }

  markDirty(task: TaskRow): void {
    if (this.#slots.has(getSlotKey(task))) this.dirty.add(getSlotKey(task));
  }

  markAllDirty(): void {
    for (const key of this.#slots.keys()) this.dirty.add(key);
  }

  /** Returns the tasks of the dirty slots and marks those slots clean. */
  takeDirty(): readonly TaskRow[] {
    const tasks = [...this.dirty].flatMap((key) => this.#slots.get(key) ?? []);
    this.dirty.clear();
    return tasks;
  }

  #others(key: SlotKey, task: TaskRow): SlotTaskList {
    return this.#slots.get(key)?.filter(({ id }) => id !== task.id) ?? [];
  }
}

/** Groups the tasks of one service by slot. */
export function groupBySlot(tasks: readonly TaskRow[]): ReadonlyMap<SlotKey, SlotTaskList> {
  const grouped = new ServiceTaskIndex();
  for (const task of tasks) grouped.put(task);
  return grouped.slots;
}

export function getSlotKey({ slot, nodeId }: Pick<TaskRow, "slot" | "nodeId">): SlotKey {
  return slot === 0 ? nodeId : slot;
}

/**
 * Orders tasks by creation. There are no ties within a slot, because each write adds at most one
 * task to it.
 */
function newestFirst(a: TaskRow, b: TaskRow): number {
  return b.createIndex - a.createIndex || b.createdAt - a.createdAt || (a.id < b.id ? 1 : -1);
}
