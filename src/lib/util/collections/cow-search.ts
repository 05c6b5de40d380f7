import {
  createTreeNode,
  findChildIndex,
  findLowerBound,
  type MeasureFunction,
  measureRange,
  type TreeNode,
  type WeightFunction,
} from "./cow-node.ts";

/** Returns the value stored under `key`. */
export function findTreeValue<V>(root: TreeNode<V>, key: string): V | undefined {
  let node = root;
  while (!node.leaf) {
    const child = node.children[findChildIndex(node.keys, key)];
    if (child === undefined) return undefined;
    node = child;
  }
  const at = findLowerBound(node.keys, key);
  return node.keys[at] === key ? node.values[at] : undefined;
}

/** Returns the maximum weight of the entries with `from <= key < to`, or 0 if there are none. */
export function findMaxWeightInRange<V>(
  node: TreeNode<V>,
  from: string,
  to: string | undefined,
  weigh: WeightFunction<V>,
): number {
  let max = 0;
  if (node.leaf) {
    for (let at = findLowerBound(node.keys, from); at < node.keys.length; at++) {
      const value = node.values[at];
      if (value === undefined || (to !== undefined && (node.keys[at] ?? "") >= to)) break;
      max = Math.max(max, weigh(value));
    }
    return max;
  }
  const first = findChildIndex(node.keys, from);
  const last = to === undefined ? node.keys.length - 1 : findChildIndex(node.keys, to);
  for (let at = first; at <= last; at++) {
    const child = node.children[at];
    if (child === undefined || child.max <= max) continue;
    max = Math.max(
      max,
      at === first || at === last ? findMaxWeightInRange(child, from, to, weigh) : child.max,
    );
  }
  return max;
}

/** Returns the total size of the entries with `from <= key < to`. */
export function measureKeyRange<V>(
  node: TreeNode<V>,
  from: string,
  to: string | undefined,
  measure: MeasureFunction<V> | undefined,
): number {
  if (node.leaf) {
    const end = to === undefined ? node.keys.length : findLowerBound(node.keys, to);
    return measureRange(node, findLowerBound(node.keys, from), end, measure);
  }
  const first = findChildIndex(node.keys, from);
  const last = to === undefined ? node.keys.length - 1 : findChildIndex(node.keys, to);
  let bytes = 0;
  for (let at = first; at <= last; at++) {
    const child = node.children[at] as TreeNode<V>;
    bytes += at === first || at === last ? measureKeyRange(child, from, to, measure) : child.bytes;
  }
  return bytes;
}

/** Returns the smallest key that is greater than or equal to `key`. */
export function findCeilingKey<V>(node: TreeNode<V>, key: string): string | undefined {
  if (node.leaf) return node.keys[findLowerBound(node.keys, key)];
  for (let at = findChildIndex(node.keys, key); at < node.children.length; at++) {
    const child = node.children[at];
    const found = child === undefined ? undefined : findCeilingKey(child, key);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Returns the largest key that is less than `key`. */
export function findLowerKey<V>(node: TreeNode<V>, key: string): string | undefined {
  if (node.leaf) return node.keys[findLowerBound(node.keys, key) - 1];
  for (let at = findChildIndex(node.keys, key); at >= 0; at--) {
    const child = node.children[at];
    const found = child === undefined ? undefined : findLowerKey(child, key);
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * Visits entries in order, starting at `from`. Stops and returns false as soon as `visit` returns
 * false.
 */
export function scanTreeFromKey<V>(
  node: TreeNode<V>,
  from: string,
  visit: (key: string, value: V) => boolean,
): boolean {
  if (node.leaf) {
    for (let at = findLowerBound(node.keys, from); at < node.keys.length; at++) {
      const key = node.keys[at];
      const value = node.values[at];
      if (key === undefined || value === undefined || !visit(key, value)) return false;
    }
    return true;
  }
  const first = findChildIndex(node.keys, from);
  for (let at = first; at < node.children.length; at++) {
    const child = node.children[at];
    if (child === undefined || !scanTreeFromKey(child, at === first ? from : "", visit))
      return false;
  }
  return true;
}

/**
 * Appends the values with `from <= key < to` in key order, until there are `limit`. Only the two
 * boundary leaves need a search.
 */
export function collectValuesInRange<V>(
  node: TreeNode<V>,
  range: { readonly from: string; readonly to: string | undefined; readonly limit: number },
  into: V[],
): void {
  const { from, to, limit } = range;
  if (node.leaf) {
    const start = findLowerBound(node.keys, from);
    const bound = to === undefined ? node.keys.length : findLowerBound(node.keys, to);
    const end = Math.min(bound, start + limit - into.length);
    for (let at = start; at < end; at++) into.push(node.values[at] as V);
    return;
  }
  const first = findChildIndex(node.keys, from);
  const last = to === undefined ? node.children.length - 1 : findChildIndex(node.keys, to);
  for (let at = first; at <= last && into.length < limit; at++)
    collectValuesInRange(
      node.children[at] as TreeNode<V>,
      { from: at === first ? from : "", to: at === last ? to : undefined, limit },
      into,
    );
}

/** Yields the entries with `from <= key < to` in key order. */
export function* iterateRange<V>(
  root: TreeNode<V>,
  from: string,
  to: string | undefined,
): Generator<readonly [string, V]> {
  // Traverse the tree with an explicit stack to avoid nested generators. Each stack frame holds an
  // ancestor node and the index of its next child.
  const ancestors: { readonly node: TreeNode<V>; next: number }[] = [];
  let node = root;
  for (let start = from; ; start = "") {
    while (!node.leaf) {
      const at = findChildIndex(node.keys, start);
      ancestors.push({ node, next: at + 1 });
      node = node.children[at] ?? createTreeNode<V>(0, true);
    }
    for (let at = findLowerBound(node.keys, start); at < node.keys.length; at++) {
      const key = node.keys[at];
      const value = node.values[at];
      if (key === undefined || value === undefined || (to !== undefined && key >= to)) return;
      yield [key, value];
    }
    let top = ancestors.at(-1);
    while (top !== undefined && top.next >= top.node.children.length) {
      ancestors.pop();
      top = ancestors.at(-1);
    }
    const next = top?.node.children[top.next];
    if (top === undefined || next === undefined) return;
    top.next += 1;
    node = next;
  }
}
