import { type ListType, toObjectOrEmpty } from "../../../../model/kubernetes/schema/index.ts";

/**
 * Returns a list item's identity as JSON. In a keyed list, the identity is the item's key fields
 * with defaults applied. In a set, it is the item itself.
 */
export function getListItemMergeKey(
  item: unknown,
  { item: type }: ListType,
  keys: readonly string[],
): string {
  if (keys.length === 0) return JSON.stringify(item);
  const getDefault = (key: string): unknown =>
    type.kind === "struct" ? type.fields.get(key)?.default : undefined;
  const entries = keys
    .toSorted()
    .map((key) => [key, toObjectOrEmpty(item)[key] ?? getDefault(key)]);
  return JSON.stringify(Object.fromEntries(entries));
}

/**
 * Builds an ordered map from keys to list items. A list may repeat a key, for example the same port
 * for TCP and UDP, so each map key includes an occurrence number.
 */
export function indexListItemsByKey(
  items: readonly unknown[],
  type: ListType,
  keys: readonly string[],
): Map<string, unknown> {
  const counts = new Map<string, number>();
  return new Map(
    items.map((item) => {
      const key = getListItemMergeKey(item, type, keys);
      const count = counts.get(key) ?? 0;
      counts.set(key, count + 1);
      return [`${key}#${count}`, item];
    }),
  );
}

/**
 * Returns the merged items in the requested order. Items that the request omits keep their relative
 * position from the live list. `newItems` determines whether new items go before or after the
 * omitted items.
 */
export function orderMergedListItems(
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
