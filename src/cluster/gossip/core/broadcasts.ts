import { PART_OVERHEAD_BYTES } from "./limits.ts";
import { computeRetransmitLimit } from "./timing.ts";

interface Broadcast {
  readonly key: string | undefined;
  readonly bytes: Uint8Array;
  readonly id: number;
  readonly done: (() => void) | undefined;
}

/**
 * A priority queue of gossip broadcasts. The broadcast with the fewest transmissions goes first,
 * and ties favor longer and then newer messages. A broadcast is dropped after
 * `computeRetransmitLimit` transmissions (SWIM §4.1).
 */
export class BroadcastQueue {
  readonly #mult: number;
  readonly #members: () => number;
  /** Broadcasts grouped by transmission count, each group in priority order. */
  readonly #tiers: Broadcast[][] = [];
  readonly #byKey = new Map<string, Broadcast>();
  #nextId = 0;
  #size = 0;

  constructor(mult: number, members: () => number) {
    this.#mult = mult;
    this.#members = members;
  }

  get size(): number {
    return this.#size;
  }

  /**
   * Queues a broadcast, replacing any queued broadcast that has the same key. `done` is called when
   * the new broadcast has been sent for the last time or is itself replaced.
   */
  add(message: {
    readonly key?: string;
    readonly bytes: Uint8Array;
    readonly done?: () => void;
  }): void {
    const key = message.key;
    const old = key === undefined ? undefined : this.#byKey.get(key);
    if (old !== undefined) this.#remove(old);
    const broadcast: Broadcast = {
      key,
      bytes: message.bytes,
      id: this.#nextId++,
      done: message.done,
    };
    if (key !== undefined) this.#byKey.set(key, broadcast);
    this.#insert(broadcast, 0);
    this.#size++;
  }

  /**
   * Returns messages that fit in `limitBytes`, including 2 bytes of overhead each, and increments
   * their transmission counts.
   */
  take(limitBytes: number): readonly Uint8Array[] {
    const limit = computeRetransmitLimit(this.#mult, this.#members());
    const taken: Uint8Array[] = [];
    const sent: { readonly broadcast: Broadcast; readonly times: number }[] = [];
    let remainingBytes = limitBytes;
    for (const [transmits, tier] of this.#tiers.entries()) {
      // The last entry in a tier is the shortest.
      for (
        let at = 0;
        at < tier.length &&
        (tier.at(-1)?.bytes.length ?? 0) + PART_OVERHEAD_BYTES <= remainingBytes;
      ) {
        const broadcast = tier[at];
        if (
          broadcast === undefined ||
          broadcast.bytes.length + PART_OVERHEAD_BYTES > remainingBytes
        ) {
          at++;
          continue;
        }
        tier.splice(at, 1);
        remainingBytes -= broadcast.bytes.length + PART_OVERHEAD_BYTES;
        taken.push(broadcast.bytes);
        sent.push({ broadcast, times: transmits + 1 });
      }
    }
    for (const { broadcast, times } of sent) {
      if (times < limit) this.#insert(broadcast, times);
      else this.#forget(broadcast);
    }
    return taken;
  }

  /** Drops the most-transmitted broadcasts until at most `count` remain. */
  prune(count: number): void {
    for (let tier = this.#tiers.length - 1; tier >= 0 && this.#size > count; tier--) {
      const list = this.#tiers[tier] ?? [];
      while (list.length > 0 && this.#size > count) {
        const broadcast = list.pop();
        if (broadcast !== undefined) this.#forget(broadcast);
      }
    }
  }

  #insert(broadcast: Broadcast, transmits: number): void {
    while (this.#tiers.length <= transmits) this.#tiers.push([]);
    const tier = this.#tiers[transmits] ?? [];
    let low = 0;
    let high = tier.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (hasPriorityOver(broadcast, tier[middle])) high = middle;
      else low = middle + 1;
    }
    tier.splice(low, 0, broadcast);
  }

  #remove(broadcast: Broadcast): void {
    for (const tier of this.#tiers) {
      const at = tier.indexOf(broadcast);
      if (at >= 0) tier.splice(at, 1);
    }
    this.#forget(broadcast);
  }

  #forget(broadcast: Broadcast): void {
    this.#size--;
    if (broadcast.key !== undefined && this.#byKey.get(broadcast.key) === broadcast)
      this.#byKey.delete(broadcast.key);
    broadcast.done?.();
  }
}

function hasPriorityOver(a: Broadcast, b: Broadcast | undefined): boolean {
  if (b === undefined) return true;
  return a.bytes.length === b.bytes.length ? a.id > b.id : a.bytes.length > b.bytes.length;
}
