const NONE: ReadonlySet<never> = new Set();

/** Maps keys to sets of values. A key is deleted with its last value. */
export class SetMap<K, V> {
  readonly #sets = new Map<K, Set<V>>();

  /** Returns a key's values in insertion order. The set may change with later calls. */
  get(key: K): ReadonlySet<V> {
    return this.#sets.get(key) ?? NONE;
  }

  add(key: K, value: V): void {
    this.#sets.set(key, (this.#sets.get(key) ?? new Set<V>()).add(value));
  }

  delete(key: K, value: V): void {
    const values = this.#sets.get(key);
    if (values?.delete(value) && values.size === 0) this.#sets.delete(key);
  }

  [Symbol.iterator](): IterableIterator<[K, ReadonlySet<V>]> {
    return this.#sets.entries();
  }

  clear(): void {
    this.#sets.clear();
  }
}
