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
