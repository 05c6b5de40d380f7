import { deepEqual } from "../../../lib/util/deep-equal.ts";

type Fields = Readonly<Record<string, unknown>>;

/**
 * Applies a client's edit to a stored value. `visible` is the stored value as the client would send
 * it back unchanged. The parts that the client did not edit stay exactly as stored, including
 * fields that it cannot see.
 */
export function mergeEdit<T>(stored: T, visible: T, edited: T): T {
  return merge(stored, visible, edited) as T;
}

function merge(stored: unknown, visible: unknown, edited: unknown): unknown {
  if (deepEqual(visible, edited)) return stored;
  if (Array.isArray(stored) && Array.isArray(visible) && Array.isArray(edited))
    return stored.length === visible.length ? mergeItems(stored, visible, edited) : edited;
  if (!isFields(stored) || !isFields(visible) || !isFields(edited)) return edited;
  const names = new Set([...Object.keys(edited), ...Object.keys(stored)]);
  const get = (fields: Fields, name: string): unknown =>
    Object.hasOwn(fields, name) ? fields[name] : undefined;
  const entries = [...names].map(
    (name) => [name, merge(get(stored, name), get(visible, name), get(edited, name))] as const,
  );
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** Matches items by content, because clients reorder lists. */
function mergeItems(stored: unknown[], visible: unknown[], edited: unknown[]): unknown[] {
  if (!stored.some(isFields)) return edited;
  const unmatched = visible.map((item, at) => ({ item, original: stored[at] }));
  return edited.map((wanted) => {
    const at = unmatched.findIndex(({ item }) => deepEqual(item, wanted));
    return at === -1 ? wanted : unmatched.splice(at, 1)[0]?.original;
  });
}

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
