import { SetMap } from "../../lib/util/collections/set-map.ts";
import type { Labels } from "../../model/workload/index.ts";

/** A set of labels, or an equality selector, in a namespace. */
export interface NamespacedLabels {
  readonly namespace: string | undefined;
  readonly labels: Labels;
}

/**
 * Indexes objects and selectors by label, so that neither has to be compared with all of the
 * others. Lookups return candidates, which the caller must still match.
 */
export class SelectorIndex {
  readonly #objects = new IdsByKey();
  readonly #selectors = new IdsByKey();

  /** Stores an object's labels, or removes the object if `object` is `undefined`. */
  setObject(id: string, object: NamespacedLabels | undefined): void {
    this.#objects.set(id, object === undefined ? [] : listKeys(object));
  }

  /**
   * Stores a selector under the label that the fewest other selectors use, or removes it if
   * `selector` is `undefined`. One label is enough, since a matching object has them all.
   */
  setSelector(id: string, selector: NamespacedLabels | undefined): void {
    this.#selectors.set(id, selector === undefined ? [] : [this.#selectors.findRarest(selector)]);
  }

  /** Returns the IDs of the objects that a selector may match. */
  listObjects(selector: NamespacedLabels): ReadonlySet<string> {
    return this.#objects.get(this.#objects.findRarest(selector));
  }

  /** Returns the IDs of the selectors that may match an object. */
  listSelectors(object: NamespacedLabels): readonly string[] {
    return listKeys(object).flatMap((key) => [...this.#selectors.get(key)]);
  }
}

class IdsByKey {
  readonly #ids = new SetMap<string, string>();
  readonly #keys = new Map<string, readonly string[]>();

  get(key: string): ReadonlySet<string> {
    return this.#ids.get(key);
  }

  /** Replaces the keys under which an ID is stored. */
  set(id: string, keys: readonly string[]): void {
    for (const key of this.#keys.get(id) ?? []) this.#ids.delete(key, id);
    if (keys.length === 0) this.#keys.delete(id);
    else this.#keys.set(id, keys);
    for (const key of keys) this.#ids.add(key, id);
  }

  /** Returns the selector's key with the fewest IDs. An empty selector has its namespace's key. */
  findRarest(selector: NamespacedLabels): string {
    const [namespaceKey, ...labelKeys] = listKeys(selector);
    let rarest = labelKeys[0] ?? namespaceKey;
    for (const key of labelKeys) if (this.get(key).size < this.get(rarest).size) rarest = key;
    return rarest;
  }
}

/** Returns the key of the namespace, followed by one key for each label. */
function listKeys({ namespace = "", labels }: NamespacedLabels): readonly [string, ...string[]] {
  const pairs = Object.entries(labels).map(([name, value]) => `${namespace}\0${name}\0${value}`);
  return [namespace, ...pairs];
}
