type Members = Record<string, unknown>;

/**
 * Deduplicates memory by replacing parts of `fresh` with the equal parts of `similar`. Modifies
 * `fresh` in place, and returns `similar` if the two are fully equal. Key order is significant, so
 * the result encodes exactly as `fresh` did.
 */
export function shareEqualValues<T>(fresh: T, similar: unknown): T {
  if (Object.is(fresh, similar)) return similar as T;
  if (Array.isArray(fresh))
    return Array.isArray(similar) && shareItems(fresh, similar) ? (similar as T) : fresh;
  return isPlain(fresh) && isPlain(similar) && shareMembers(fresh, similar)
    ? (similar as T)
    : fresh;
}

function shareItems(fresh: unknown[], similar: readonly unknown[]): boolean {
  let equal = fresh.length === similar.length;
  for (let at = 0; at < fresh.length; at++) {
    fresh[at] = shareEqualValues(fresh[at], similar[at]);
    equal &&= Object.is(fresh[at], similar[at]);
  }
  return equal;
}

function shareMembers(fresh: Members, similar: Members): boolean {
  const names = Object.keys(similar);
  let equal = true;
  let at = 0;
  for (const name in fresh) {
    if (names[at++] !== name) return false;
    const other = similar[name];
    if (Object.is(shareEqualValues(fresh[name], other), other)) fresh[name] = other;
    else equal = false;
  }
  return equal && at === names.length;
}

function isPlain(value: unknown): value is Members {
  return typeof value === "object" && value !== null && value.constructor === Object;
}
