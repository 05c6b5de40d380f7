import { MAX_EVENTS_PER_LAMPORT_TIME } from "./limits.ts";
import type { LamportTime, UserEvent, UserEventSlot } from "./messages.ts";

/**
 * Number of slots in the deduplication buffer, one per Lamport time. Messages that lag the clock by
 * more than this number are dropped.
 */
const EVENT_BUFFER_SLOTS = 512;

interface Seen<T> {
  readonly ltime: LamportTime;
  readonly items: T[];
}

/** Deduplicates recent events or queries by Lamport time. */
export class DeduplicationBuffer<T> {
  readonly #slots: (Seen<T> | undefined)[] = new Array<Seen<T> | undefined>(
    EVENT_BUFFER_SLOTS,
  ).fill(undefined);
  readonly #same: (a: T, b: T) => boolean;

  constructor(same: (a: T, b: T) => boolean) {
    this.#same = same;
  }

  /**
   * Records an item. Returns false if the item is a duplicate or is too old to check. The caller
   * must update the Lamport clock with `ltime` first, and pass the clock's value as `now`.
   */
  add(ltime: LamportTime, item: T, now: LamportTime): boolean {
    // the Lamport clock ignored this timestamp because it is implausibly large
    if (ltime > now) return false;
    if (now > BigInt(EVENT_BUFFER_SLOTS) && ltime < now - BigInt(EVENT_BUFFER_SLOTS)) return false;
    const at = Number(ltime % BigInt(EVENT_BUFFER_SLOTS));
    const slot = this.#slots[at];
    if (slot === undefined || slot.ltime !== ltime) {
      this.#slots[at] = { ltime, items: [item] };
      return true;
    }
    if (
      slot.items.length >= MAX_EVENTS_PER_LAMPORT_TIME ||
      slot.items.some((seen) => this.#same(seen, item))
    )
      return false;
    slot.items.push(item);
    return true;
  }

  slots(): readonly (Seen<T> | undefined)[] {
    return this.#slots;
  }
}

export type SeenEvent = Pick<UserEvent, "name" | "payload">;

/** Converts the buffer to its push/pull representation, one entry per slot. */
export function toPushPullEventSlots(
  buffer: DeduplicationBuffer<SeenEvent>,
): readonly (UserEventSlot | undefined)[] {
  return buffer
    .slots()
    .map((slot) => (slot === undefined ? undefined : { ltime: slot.ltime, events: slot.items }));
}
