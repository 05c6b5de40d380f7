import type { TaskRow } from "../../model/index.ts";

/** The place in which tasks follow each other: the number of a replica, or the node of a global service. */
export type SlotKey = number | string;
/** Its tasks, the newest first. */
export type Slot = readonly TaskRow[];

/** The stored tasks of one service by slot, kept between plans so that a plan need not look at each of them. */
export class ServiceTasks {
  readonly #slots = new Map<SlotKey, Slot>();
  /** Slots that the next plan has to look at. A plan takes out those that need nothing until their task, its node or the service changes. */
  readonly dirty = new Set<SlotKey>();

  get slots(): ReadonlyMap<SlotKey, Slot> {
    return this.#slots;
  }

  put(task: TaskRow): void {
    const key = slotOf(task);
    const others = this.#others(key, task);
    this.#slots.set(key, others.length === 0 ? [task] : [task, ...others].sort(newestFirst));
    this.dirty.add(key);
  }

  delete(task: TaskRow): void {
    const key = slotOf(task);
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
    if (this.#slots.has(slotOf(task))) this.dirty.add(slotOf(task));
  }

  markAllDirty(): void {
    for (const key of this.#slots.keys()) this.dirty.add(key);
  }

  /** The tasks of the dirty slots, which are clean afterwards. */
  takeDirty(): readonly TaskRow[] {
    const tasks = [...this.dirty].flatMap((key) => this.#slots.get(key) ?? []);
    this.dirty.clear();
    return tasks;
  }

  #others(key: SlotKey, task: TaskRow): Slot {
    return this.#slots.get(key)?.filter(({ id }) => id !== task.id) ?? [];
  }
}

/** Groups the tasks of one service by slot. */
export function groupBySlot(tasks: readonly TaskRow[]): ReadonlyMap<SlotKey, Slot> {
  const grouped = new ServiceTasks();
  for (const task of tasks) grouped.put(task);
  return grouped.slots;
}

export function slotOf({ slot, nodeId }: Pick<TaskRow, "slot" | "nodeId">): SlotKey {
  return slot === 0 ? nodeId : slot;
}

/** A slot gets one task in a batch at most. */
function newestFirst(a: TaskRow, b: TaskRow): number {
  return b.createIndex - a.createIndex || b.createdAt - a.createdAt || (a.id < b.id ? 1 : -1);
}
