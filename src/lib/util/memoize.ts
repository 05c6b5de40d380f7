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
    cache.set(key, known === null ? value : null);
    latest = { key, value };
    return value;
  };
}
