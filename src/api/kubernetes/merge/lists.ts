import { asFields, type ListType } from "../../../model/kubernetes/schema/index.ts";

/** Returns an item's identity as JSON: the key fields with their defaults, or the item in a set. */
export function getItemKey(
  item: unknown,
  { item: type }: ListType,
  keys: readonly string[],
): string {
  if (keys.length === 0) return JSON.stringify(item);
  const getDefault = (key: string): unknown =>
    type.kind === "struct" ? type.fields.get(key)?.default : undefined;
  const entries = keys.toSorted().map((key) => [key, asFields(item)[key] ?? getDefault(key)]);
  return JSON.stringify(Object.fromEntries(entries));
}

/**
 * Indexes a list in its order. Lists may repeat a key, for example a port for TCP and UDP, so the
 * key includes the number of the occurrence.
 */
export function indexItems(
  items: readonly unknown[],
  type: ListType,
  keys: readonly string[],
): Map<string, unknown> {
  const counts = new Map<string, number>();
  return new Map(
    items.map((item) => {
      const key = getItemKey(item, type, keys);
      const count = counts.get(key) ?? 0;
      counts.set(key, count + 1);
      return [`${key}#${count}`, item];
    }),
  );
}

/**
 * Returns the merged items in the requested order. Items that the request does not mention keep
 * their position relative to the live ones. `newItems` decides on which side of them new items go.
 */
export function orderItems(
  merged: ReadonlyMap<string, unknown>,
  order: { readonly requested: Iterable<string>; readonly live: Iterable<string> },
  newItems: "first" | "last",
): readonly unknown[] {
  const requested = new Set(order.requested);
  const positions = new Map([...order.live].map((key, at) => [key, at]));
  const others = [...merged.keys()].filter((key) => !requested.has(key)).reverse();
  const positionOfNew = newItems === "first" ? -1 : Number.POSITIVE_INFINITY;
  const getPosition = (key = ""): number => positions.get(key) ?? positionOfNew;
  const keys: string[] = [];
  for (const key of requested) {
    while (others.length > 0 && getPosition(others.at(-1)) < getPosition(key))
      keys.push(others.pop() ?? "");
    if (merged.has(key)) keys.push(key);
  }
  return [...keys, ...others.reverse()].map((key) => merged.get(key));
}
