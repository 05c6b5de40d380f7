/** Each slot takes 12 bytes. */
const TABLE_SIZE = 65_536;

/**
 * Detects keys that repeat within a time window, so that one-off queries are not cached. Stores
 * only hashes, in a fixed-size table. After a slot collision, a key is treated as new.
 */
export class CacheAdmissionFilter {
  readonly #hashes = new Uint32Array(TABLE_SIZE);
  readonly #seenAt = new Float64Array(TABLE_SIZE);

  /** Records the key and returns whether it was already seen in the last `withinMs`. */
  isRepeat(key: string, now: number, withinMs: number): boolean {
    let hash = FNV_OFFSET;
    for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), FNV_PRIME);
    const mark = hash >>> 0;
    const slot = ((mark ^ (mark >>> 15)) >>> 0) % TABLE_SIZE;
    const known = this.#hashes[slot] === mark && now - (this.#seenAt[slot] ?? 0) < withinMs;
    this.#hashes[slot] = mark;
    this.#seenAt[slot] = now;
    return known;
  }
}

/** FNV-1a, 32 bits. */
const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
