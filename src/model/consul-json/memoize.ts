/**
 * Memoizes an encoder by object identity. All watchers woken by one change share the same value, so
 * it is encoded only once.
 */
export function memoizeEncoder<T extends object>(
  write: (value: T) => string,
): (value: T) => string {
  const texts = new WeakMap<T, string>();
  return (value) => {
    const cached = texts.get(value);
    if (cached !== undefined) return cached;
    const text = write(value);
    texts.set(value, text);
    return text;
  };
}

/**
 * Memoizes only the last result of an encoder, by object identity. Use it when there are too many
 * values to cache each one.
 */
export function memoizeLastEncoding<T extends object>(
  write: (value: T) => string,
): (value: T) => string {
  let last: { readonly value: T; readonly text: string } | undefined;
  return (value) => {
    if (last?.value !== value) last = { value, text: write(value) };
    return last.text;
  };
}
