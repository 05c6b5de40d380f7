/**
 * A cache that evicts its least recently used entries when their total weight exceeds `capacity`.
 * The newest entry always stays, even if it exceeds the capacity by itself.
 */
export class LruCache<K, V> {
  readonly #entries = new Map<K, { readonly value: V; readonly weight: number }>();
  readonly #capacity: number;
  #weight = 0;
  #evictions = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Number of entries that were evicted to make room. */
  get evictions(): number {
    return this.#evictions;
  }

  get(key: K): V | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    return entry.value;
  }

  /** Returns a value without counting it as a use, which is cheaper than `get`. */
  peek(key: K): V | undefined {
    return this.#entries.get(key)?.value;
  }

  set(key: K, value: V, weight = 1): void {
    this.delete(key);
    this.#weight += weight;
    if (this.#weight > this.#capacity) this.#evict();
    this.#entries.set(key, { value, weight });
  }

  delete(key: K): void {
    this.#weight -= this.#entries.get(key)?.weight ?? 0;
    this.#entries.delete(key);
  }

  clear(): void {
    this.#entries.clear();
    this.#weight = 0;
  }

  #evict(): void {
    for (const oldest of this.#entries.keys()) {
      this.delete(oldest);
      this.#evictions += 1;
      if (this.#weight <= this.#capacity) return;
    }
  }
}
