const INITIAL_SLOTS = 4;
const MAX_SLOTS = 256;

/**
 * A map from sequential integer IDs to short-lived values, such as calls in flight.
 *
 * A long-lived `Map` or `Set` is a poor fit for those. As entries come and go, V8 replaces its hash
 * table in the old generation, and each discarded table keeps its entries alive until the next full
 * collection. Every request and response is then promoted. This table reuses the slots of an array,
 * and needs a `Map` only for the entries that a later ID displaces.
 */
export class IdTable<V> {
  #slots: ({ readonly id: number; readonly value: V } | undefined)[] = createSlots(INITIAL_SLOTS);
  readonly #displaced = new Map<number, V>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: number): V | undefined {
    const entry = this.#slots[id % this.#slots.length];
    if (entry?.id === id) return entry.value;
    return this.#displaced.size === 0 ? undefined : this.#displaced.get(id);
  }

  has(id: number): boolean {
    return this.get(id) !== undefined;
  }

  set(id: number, value: V): void {
    this.delete(id);
    this.#size += 1;
    if (2 * this.#size > this.#slots.length && this.#slots.length < MAX_SLOTS) this.#grow();
    const at = id % this.#slots.length;
    const older = this.#slots[at];
    if (older !== undefined) this.#displaced.set(older.id, older.value);
    this.#slots[at] = { id, value };
  }

  /** Removes an entry, and returns whether it existed. */
  delete(id: number): boolean {
    const at = id % this.#slots.length;
    if (this.#slots[at]?.id === id) this.#slots[at] = undefined;
    else if (this.#displaced.size === 0 || !this.#displaced.delete(id)) return false;
    this.#size -= 1;
    return true;
  }

  clear(): void {
    this.#slots.fill(undefined);
    this.#displaced.clear();
    this.#size = 0;
  }

  /** Returns a copy of the entries, ordered by ID. */
  entries(): (readonly [number, V])[] {
    const entries = [...this.#displaced];
    for (const entry of this.#slots) if (entry !== undefined) entries.push([entry.id, entry.value]);
    return entries.sort(([a], [b]) => a - b);
  }

  /** Returns a copy of the values, ordered by ID. */
  values(): V[] {
    return this.entries().map(([, value]) => value);
  }

  #grow(): void {
    const previous = this.#slots;
    this.#slots = createSlots(2 * previous.length);
    for (const entry of previous)
      if (entry !== undefined) this.#slots[entry.id % this.#slots.length] = entry;
  }
}

function createSlots(length: number): undefined[] {
  return Array.from({ length });
}
