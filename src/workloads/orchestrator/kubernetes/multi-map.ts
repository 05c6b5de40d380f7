const NONE: readonly string[] = [];
const SHARD_COUNT = 61;

/** Maps strings to sets of strings. */
export class MultiMap {
  /**
   * The entries, sharded by a hash of the key, because growing one `Map` of a million keys would
   * block the event loop. Most keys have one value, which is stored without a `Set`.
   */
  readonly #shards: Map<string, string | Set<string>>[] = [];

  add(key: string, value: string): void {
    const shard = this.#getShard(key);
    const values = shard.get(key);
    if (values === undefined) shard.set(key, value);
    else if (typeof values !== "string") values.add(value);
    else if (values !== value) shard.set(key, new Set([values, value]));
  }

  delete(key: string, value: string): void {
    const shard = this.#getShard(key);
    const values = shard.get(key);
    if (typeof values === "object") values.delete(value);
    if (typeof values === "object" ? values.size === 0 : values === value) shard.delete(key);
  }

  get(key: string): Iterable<string> {
    const values = this.#getShard(key).get(key) ?? NONE;
    return typeof values === "string" ? [values] : values;
  }

  count(key: string): number {
    const values = this.#getShard(key).get(key);
    return typeof values === "string" ? 1 : (values?.size ?? 0);
  }

  #getShard(key: string): Map<string, string | Set<string>> {
    let hash = 0;
    for (let at = 0; at < key.length; at++) hash = (Math.imul(hash, 31) + key.charCodeAt(at)) | 0;
    const position = (hash >>> 1) % SHARD_COUNT;
    this.#shards[position] ??= new Map();
    return this.#shards[position];
  }
}
