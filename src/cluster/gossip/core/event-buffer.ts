import { MAX_ITEMS_PER_LTIME } from "./limits.ts";
import type { EventSlot, LamportTime, UserEvent } from "./messages.ts";

/**
 * Number of slots in the deduplication buffer. Each slot covers one Lamport time, so the buffer
 * cannot detect duplicates that are older than this many Lamport times.
 */
export const EVENT_BUFFER_SLOTS = 512;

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
   * Records an item. Returns false if the item is a duplicate or is too old to check. `now` is the
   * value of the Lamport clock after the clock has observed `ltime`.
   */
  add(ltime: LamportTime, item: T, now: LamportTime): boolean {
    if (ltime > now) return false; // the clock rejected this time as implausible
    if (now > BigInt(EVENT_BUFFER_SLOTS) && ltime < now - BigInt(EVENT_BUFFER_SLOTS)) return false;
    const at = Number(ltime % BigInt(EVENT_BUFFER_SLOTS));
    const slot = this.#slots[at];
    if (slot === undefined || slot.ltime !== ltime) {
      this.#slots[at] = { ltime, items: [item] };
      return true;
    }
    if (
      slot.items.length >= MAX_ITEMS_PER_LTIME ||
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
export function toEventSlots(
  buffer: DeduplicationBuffer<SeenEvent>,
): readonly (EventSlot | undefined)[] {
  return buffer
    .slots()
    .map((slot) => (slot === undefined ? undefined : { ltime: slot.ltime, events: slot.items }));
}
