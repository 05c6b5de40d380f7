import type { HeapItem } from "../../../src/lib/util/collections/heap.ts";

/** Event types, in Node.js event-loop order: timers, then I/O, then `soon`. */
export type EventKind = "timer" | "io" | "soon" | "world";

/** A process whose events run only while it is alive and not paused. */
export interface EventOwner {
  readonly number: number;
  /** Returns whether the scheduler may run the event now. */
  admits(event: SimEvent): boolean;
}

export interface SimEvent extends HeapItem {
  at: number;
  order: number;
  readonly kind: EventKind;
  /** The owning process, or `undefined` for an external event. */
  readonly owner: EventOwner | undefined;
  /** The event's callback, or `undefined` once the event is cancelled. */
  run: (() => void) | undefined;
}

export function earlier(a: SimEvent, b: SimEvent): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}
