type Members = Record<string, unknown>;

/**
 * Saves memory by replacing each part of `fresh` with a reference to the equal part of `similar`.
 * Modifies `fresh` in place, and returns `similar` if the two values are fully equal. Objects are
 * equal only if their keys are in the same order, so serialization is unaffected.
 */
export function dedupeEqualValues<T>(fresh: T, similar: unknown): T {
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
    fresh[at] = dedupeEqualValues(fresh[at], similar[at]);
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
    if (Object.is(dedupeEqualValues(fresh[name], other), other)) fresh[name] = other;
    else equal = false;
  }
  return equal && at === names.length;
}

function isPlain(value: unknown): value is Members {
  return typeof value === "object" && value !== null && value.constructor === Object;
}
