/**
 * Memoizes a function by the identity of its argument. Results are cached for the argument's
 * lifetime.
 */
export function memoizeByObject<K extends object, V extends NonNullable<unknown>>(
  compute: (key: K) => V,
): (key: K) => V {
  const cache = new WeakMap<K, V>();
  return (key) => {
    const known = cache.get(key);
    if (known !== undefined) return known;
    const value = compute(key);
    cache.set(key, value);
    return value;
  };
}

const recurringObjects = new WeakSet<object>();

/**
 * Declares that an immutable object will be used again, as a page of a kept list is. Its encodings
 * are then memoized from their first use.
 */
export function markRecurring<T extends object>(object: T): T {
  recurringObjects.add(object);
  return object;
}

export function isRecurring(object: object): boolean {
  return recurringObjects.has(object);
}

/**
 * Like `memoizeByObject`, but keeps only the latest result and those of arguments that recur. V8
 * promotes a value in a `WeakMap` to the old generation even if its key was used only once, as a
 * response from another agent is.
 */
export function memoizeRecurring<K extends object, V extends NonNullable<unknown>>(
  compute: (key: K) => V,
): (key: K) => V {
  const cache = new WeakMap<K, V | null>();
  let latest: { readonly key: K; readonly value: V } | undefined;
  return (key) => {
    const known = cache.get(key);
    if (known !== undefined && known !== null) return known;
    const value = latest?.key === key ? latest.value : compute(key);
    cache.set(key, known === null || isRecurring(key) ? value : null);
    latest = { key, value };
    return value;
  };
}
