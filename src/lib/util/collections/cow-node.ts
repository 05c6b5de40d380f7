/**
 * Maximum number of entries per node. With 64 entries, a write to a tree of a million keys visits
 * four nodes, and copying a node takes well under a microsecond.
 */
export const MAX_NODE_ENTRIES = 64;
/**
 * A node with fewer than this many entries is merged with a sibling, provided that the merged node
 * has at most `MERGED_MAX_ENTRIES` entries.
 */
const MIN_ENTRIES = 16;
const MERGED_MAX_ENTRIES = 48;

export type WeightFunction<V> = (value: V) => number;
/** Returns the memory that an entry uses, in bytes. Must always return the same for an entry. */
export type MeasureFunction<V> = (key: string, value: V) => number;

/**
 * A node of a `CowTree`. Only the tree version (`generation`) that created the node may modify it.
 * Later versions share the node and copy it on write.
 *
 * In a leaf, `keys` and `values` are parallel arrays. In a branch, `keys[i]` is a lower bound for
 * the keys of `children[i]`, and `keys[0]` is unused.
 */
export interface TreeNode<V> {
  readonly generation: number;
  readonly leaf: boolean;
  keys: string[];
  values: V[];
  children: TreeNode<V>[];
  /** Maximum weight in this subtree, or 0 if it is empty or the tree has no weights. */
  max: number;
  /** Total size of the entries in this subtree, or 0 if the tree does not measure them. */
  bytes: number;
}

const NONE: never[] = [];

export function createTreeNode<V>(generation: number, leaf: boolean): TreeNode<V> {
  return {
    generation,
    leaf,
    keys: [],
    values: leaf ? [] : NONE,
    children: leaf ? NONE : [],
    max: 0,
    bytes: 0,
  };
}

/** Returns the node itself if it belongs to this generation, and a writable copy otherwise. */
export function ensureWritableNode<V>(node: TreeNode<V>, generation: number): TreeNode<V> {
  if (node.generation === generation) return node;
  return {
    generation,
    leaf: node.leaf,
    keys: node.keys.slice(),
    values: node.leaf ? node.values.slice() : NONE,
    children: node.leaf ? NONE : node.children.slice(),
    max: node.max,
    bytes: node.bytes,
  };
}

/** Returns the index of the first key that is greater than or equal to `key`. */
export function findLowerBound(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] as string) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the index of the branch's child whose range contains `key`. */
export function findChildIndex(keys: readonly string[], key: string): number {
  let low = 1;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] as string) <= key) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/**
 * Splits a full, writable node and returns the new right node. If the key being inserted sorts
 * last, the left node keeps all of its entries. This keeps nodes full when keys are inserted in
 * order, as in a snapshot restore.
 */
export function splitNode<V>(
  node: TreeNode<V>,
  adding: number,
  generation: number,
  weigh: WeightFunction<V> | undefined,
  measure: MeasureFunction<V> | undefined,
): TreeNode<V> {
  const at = adding === node.keys.length ? node.keys.length : node.keys.length >>> 1;
  const right: TreeNode<V> = {
    generation,
    leaf: node.leaf,
    keys: node.keys.slice(at),
    values: node.leaf ? node.values.slice(at) : NONE,
    children: node.leaf ? NONE : node.children.slice(at),
    max: 0,
    bytes: 0,
  };
  right.bytes = measureRange(right, 0, right.keys.length, measure);
  node.bytes -= right.bytes;
  if (at < node.keys.length) {
    node.keys = node.keys.slice(0, at);
    if (node.leaf) node.values = node.values.slice(0, at);
    else node.children = node.children.slice(0, at);
    updateMaxWeight(node, weigh);
    updateMaxWeight(right, weigh);
  }
  return right;
}

/** Returns the total size of a node's entries or children from `start` up to `end`. */
export function measureRange<V>(
  node: TreeNode<V>,
  start: number,
  end: number,
  measure: MeasureFunction<V> | undefined,
): number {
  if (measure === undefined) return 0;
  let bytes = 0;
  for (let at = start; at < end; at++)
    bytes += node.leaf
      ? measure(node.keys[at] as string, node.values[at] as V)
      : (node.children[at] as TreeNode<V>).bytes;
  return bytes;
}

/** Recomputes `max` from the node's values or children. */
export function updateMaxWeight<V>(node: TreeNode<V>, weigh: WeightFunction<V> | undefined): void {
  if (weigh === undefined) return;
  let max = 0;
  if (node.leaf) for (const value of node.values) max = Math.max(max, weigh(value));
  else for (const child of node.children) max = Math.max(max, child.max);
  node.max = max;
}

/**
 * Rebalances a writable branch after a removal from child `at`: drops the child if it is empty, or
 * merges it with a sibling if both are small.
 */
export function rebalanceChild<V>(node: TreeNode<V>, at: number, generation: number): void {
  const child = node.children[at];
  if (child === undefined) return;
  if (child.keys.length === 0) {
    node.keys.splice(at, 1);
    node.children.splice(at, 1);
    return;
  }
  if (child.keys.length >= MIN_ENTRIES) return;
  const left = at > 0 ? at - 1 : at;
  const first = node.children[left];
  const second = node.children[left + 1];
  if (
    first === undefined ||
    second === undefined ||
    first.keys.length + second.keys.length > MERGED_MAX_ENTRIES
  )
    return;
  const joined: TreeNode<V> = {
    generation,
    leaf: first.leaf,
    // Use the parent's separator key, because the second node's first key is unused and may be
    // stale.
    keys: first.leaf
      ? first.keys.concat(second.keys)
      : first.keys.concat(node.keys[left + 1] ?? "", second.keys.slice(1)),
    values: first.leaf ? first.values.concat(second.values) : NONE,
    children: first.leaf ? NONE : first.children.concat(second.children),
    max: Math.max(first.max, second.max),
    bytes: first.bytes + second.bytes,
  };
  node.children.splice(left, 2, joined);
  node.keys.splice(left + 1, 1);
}

/** Returns the number of entries in a subtree. */
export function countEntries<V>(node: TreeNode<V> | undefined): number {
  if (node === undefined) return 0;
  if (node.leaf) return node.keys.length;
  let sum = 0;
  for (const child of node.children) sum += countEntries(child);
  return sum;
}
