/** Appends a value to the list of a key, creating the list if necessary. */
export function appendToGroup<K, V>(groups: Map<K, V[]>, key: K, value: V): void {
  const group = groups.get(key);
  if (group === undefined) groups.set(key, [value]);
  else group.push(value);
}

/** Changes the count of a key and returns it. A key whose count reaches 0 is deleted. */
export function addToCount<K>(counts: Map<K, number>, key: K, change: number): number {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
  return count;
}

/** Groups items by key, preserving their order. Node 20 has no `Map.groupBy`. */
export function groupBy<K, V>(items: Iterable<V>, getKey: (item: V) => K): Map<K, V[]> {
  const groups = new Map<K, V[]>();
  for (const item of items) appendToGroup(groups, getKey(item), item);
  return groups;
}
