import { useLayoutEffect, useState } from "preact/hooks";

/** A value that outlives the components that show it. */
export class Store<T> {
  readonly #listeners = new Set<(value: T) => void>();
  #value: T;

  constructor(value: T) {
    this.#value = value;
  }

  get value(): T {
    return this.#value;
  }

  set(value: T): void {
    this.#value = value;
    for (const listener of this.#listeners) listener(value);
  }

  /** Calls `listener` now and after each change. Returns a function that ends the subscription. */
  subscribe(listener: (value: T) => void): () => void {
    this.#listeners.add(listener);
    listener(this.#value);
    return () => this.#listeners.delete(listener);
  }
}

/** Returns a store's value, and renders the component again when it changes. */
export function useStore<T>(store: Store<T>): T {
  const [, setRendered] = useState(store.value);
  useLayoutEffect(() => store.subscribe(setRendered), [store]);
  return store.value;
}

/** Sets an entry of a map in a store, or deletes it if `value` is `undefined`. */
export function setEntry<K, V>(
  store: Store<ReadonlyMap<K, V>>,
  key: K,
  value: V | undefined,
): void {
  if (value === undefined && !store.value.has(key)) return;
  const entries = new Map(store.value);
  if (value === undefined) entries.delete(key);
  else entries.set(key, value);
  store.set(entries);
}
