import { LRUCache } from "lru-cache";

/**
 * A cache that evicts its least recently used entries when their total size exceeds `capacity`. An
 * entry's size is 1, or the positive integer passed to `set`. An entry larger than the capacity is
 * not stored.
 */
export class LruCache<K extends {}, V extends {}> extends LRUCache<K, V> {
  /** Number of entries that were evicted to make room. */
  evictions = 0;

  constructor(capacity: number) {
    super({
      // The option `max` would allocate the whole capacity at once.
      maxSize: capacity,
      sizeCalculation: () => 1,
      dispose: (_value, _key, reason) => {
        if (reason === "evict") this.evictions += 1;
      },
    });
  }
}
