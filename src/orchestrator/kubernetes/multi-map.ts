const NONE: readonly string[] = [];

/** Maps strings to sets of strings. */
export class MultiMap {
  /**
   * The entries, sharded by the last character of the key, because growing one `Map` of a million
   * keys would block the event loop. Most keys have one value, which is stored without a `Set`.
   */
  readonly #shards = new Map<number, Map<string, string | Set<string>>>();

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
    const last = key.charCodeAt(key.length - 1);
    let shard = this.#shards.get(last);
    if (shard === undefined) {
      shard = new Map();
      this.#shards.set(last, shard);
    }
    return shard;
  }
}
