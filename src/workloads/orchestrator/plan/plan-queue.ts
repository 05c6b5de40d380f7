import { Heap, type HeapItem } from "../../../lib/util/collections/heap.ts";

interface ScheduledEntry extends HeapItem {
  readonly id: string;
  at: number;
}

/** A work queue of services to plan, either immediately or at a scheduled time. */
export class PlanQueue {
  readonly #now = new Set<string>();
  readonly #later = new Map<string, ScheduledEntry>();
  readonly #byTime = new Heap<ScheduledEntry>((a, b) => a.at < b.at);

  add(id: string): void {
    this.#now.add(id);
  }

  /** Schedules a service, replacing its previous time. Infinity cancels the entry. */
  addAt(id: string, at: number): void {
    const before = this.#later.get(id);
    if (before !== undefined) this.#byTime.remove(before);
    this.#later.delete(id);
    if (at === Number.POSITIVE_INFINITY) return;
    const entry = { id, at, heapAt: -1 };
    this.#later.set(id, entry);
    this.#byTime.add(entry);
  }

  /** Schedules a service unless it is already scheduled earlier. */
  addBy(id: string, at: number): void {
    if ((this.#later.get(id)?.at ?? Number.POSITIVE_INFINITY) > at) this.addAt(id, at);
  }

  /** Removes and returns the next service that is due. */
  take(now: number): string | undefined {
    while ((this.#byTime.peek()?.at ?? Number.POSITIVE_INFINITY) <= now) {
      const due = this.#byTime.pop();
      if (due === undefined) break;
      this.#later.delete(due.id);
      this.#now.add(due.id);
    }
    const [first] = this.#now;
    if (first !== undefined) this.#now.delete(first);
    return first;
  }

  /** The time at which the next service is due, or 0 if one is due now. */
  get due(): number {
    return this.#now.size > 0 ? 0 : (this.#byTime.peek()?.at ?? Number.POSITIVE_INFINITY);
  }
}
