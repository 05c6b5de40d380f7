import { Heap, type HeapItem } from "../../lib/util/heap.ts";

interface Appointment extends HeapItem {
  readonly id: string;
  at: number;
}

/** Which services have to be planned: those of which something has changed, and those whose time has come. */
export class Agenda {
  readonly #now = new Set<string>();
  readonly #later = new Map<string, Appointment>();
  readonly #byTime = new Heap<Appointment>((a, b) => a.at < b.at);

  add(id: string): void {
    this.#now.add(id);
  }

  /** Replaces the time that was named before; infinite: nothing to wait for. */
  addAt(id: string, at: number): void {
    const before = this.#later.get(id);
    if (before !== undefined) this.#byTime.remove(before);
    this.#later.delete(id);
    if (at === Number.POSITIVE_INFINITY) return;
    const appointment = { id, at, heapAt: -1 };
    this.#later.set(id, appointment);
    this.#byTime.add(appointment);
  }

  /** At this time, unless an earlier one was named before. */
  addBy(id: string, at: number): void {
    if ((this.#later.get(id)?.at ?? Number.POSITIVE_INFINITY) > at) this.addAt(id, at);
  }

  /** The next one to be planned. */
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

  /** When there is something to plan again; 0: now. */
  get due(): number {
    return this.#now.size > 0 ? 0 : (this.#byTime.peek()?.at ?? Number.POSITIVE_INFINITY);
  }
}
