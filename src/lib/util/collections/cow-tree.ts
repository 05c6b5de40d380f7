import { assert } from "../assert.ts";
import {
  countEntries,
  createTreeNode,
  ensureWritableNode,
  findChildIndex,
  findLowerBound,
  MAX_NODE_ENTRIES,
  type MeasureFunction,
  measureRange,
  rebalanceChild,
  splitNode,
  type TreeNode,
  updateMaxWeight,
  type WeightFunction,
} from "./cow-node.ts";
import { pruneByWeight } from "./cow-prune.ts";
import {
  collectValuesInRange,
  findCeilingKey,
  findLowerKey,
  findMaxWeightInRange,
  findTreeValue,
  iterateRange,
  measureKeyRange,
  scanTreeFromKey,
} from "./cow-search.ts";

/**
 * An immutable snapshot of a tree. It shares unchanged nodes with the live tree, so it uses memory
 * only for nodes that were modified afterward.
 */
export interface TreeView<V> {
  readonly size: number;
  get(key: string): V | undefined;
  /**
   * Yields the entries with `from <= key < to` in key order. Without `to`, continues to the end.
   */
  entries(from?: string, to?: string): Generator<readonly [string, V]>;
}

/** A snapshot that `diffTrees` can compare with another snapshot of the same tree. */
export interface FrozenTree<V> extends TreeView<V> {
  readonly root: TreeNode<V>;
}

/** A state that the tree can be rolled back to. */
export interface SavePoint<V> {
  readonly root: TreeNode<V>;
  readonly size: number;
}

/**
 * A sorted map with string keys, implemented as a copy-on-write B+tree. Keys are ordered by code
 * unit, which is byte order for byte strings.
 *
 * `freeze` and `save` are O(1): they start a new version (`edition`), and later writes copy the
 * older nodes that they change. `get`, `set` and `delete` are O(log n). With `weigh`, each node
 * tracks the maximum weight of its subtree, so `maxUnder` is also O(log n). With `measure`, each
 * node tracks the size of its subtree, so `bytes` is O(1) and stays exact across rollbacks.
 */
export class CowTree<V> {
  #root: TreeNode<V> = createTreeNode<V>(0, true);
  #edition = 0;
  #size = 0;
  readonly #weigh: WeightFunction<V> | undefined;
  readonly #measure: MeasureFunction<V> | undefined;
  /**
   * The value that the last `set` replaced. The recursive insert stores it here to avoid returning
   * two values.
   */
  #replaced: V | undefined;

  constructor(weigh?: WeightFunction<V>, measure?: MeasureFunction<V>) {
    this.#weigh = weigh;
    this.#measure = measure;
  }

  /** Total size of the entries according to `measure`. */
  get bytes(): number {
    return this.#root.bytes;
  }

  /** Returns a tree without weights that starts as a copy of a snapshot, in O(1). */
  static from<V>({ root, size }: FrozenTree<V>): CowTree<V> {
    const tree = new CowTree<V>();
    tree.#root = root;
    tree.#size = size;
    // No node is newer than its root, so writes copy every shared node.
    tree.#edition = root.generation + 1;
    return tree;
  }

  get size(): number {
    return this.#size;
  }

  get(key: string): V | undefined {
    return findTreeValue(this.#root, key);
  }

  /** Stores a value, which must not be `undefined`, and returns the previous value. */
  set(key: string, value: V): V | undefined {
    assert(value !== undefined, "a tree value must not be undefined");
    const root = ensureWritableNode(this.#root, this.#edition);
    this.#replaced = undefined;
    const right = this.#insert(root, key, value);
    if (right === undefined) this.#root = root;
    else {
      const top = createTreeNode<V>(this.#edition, false);
      top.keys.push(root.keys[0] ?? "", right.keys[0] ?? "");
      top.children.push(root, right);
      top.max = Math.max(root.max, right.max);
      top.bytes = root.bytes + right.bytes;
      this.#root = top;
    }
    if (this.#replaced === undefined) this.#size += 1;
    return this.#replaced;
  }

  /** Removes a key and returns its value. */
  delete(key: string): V | undefined {
    const value = findTreeValue(this.#root, key);
    if (value === undefined) return undefined;
    const root = ensureWritableNode(this.#root, this.#edition);
    this.#remove(root, key, this.#measure?.(key, value) ?? 0);
    this.#root = collapse(root, this.#edition);
    this.#size -= 1;
    return value;
  }

  /**
   * Removes all keys that start with `prefix`, dropping whole subtrees where possible. Returns the
   * number removed.
   */
  deletePrefix(prefix: string): number {
    if (prefix === "") {
      const all = this.#size;
      this.#root = createTreeNode<V>(this.#edition, true);
      this.#size = 0;
      return all;
    }
    const to = getPrefixRangeEnd(prefix);
    const first = this.ceiling(prefix);
    if (first === undefined || (to !== undefined && first >= to)) return 0;
    const root = ensureWritableNode(this.#root, this.#edition);
    const removed = this.#removeRange(root, prefix, to, { low: undefined, high: undefined });
    this.#root = collapse(root, this.#edition);
    this.#size -= removed;
    return removed;
  }

  /**
   * Removes the entries whose weight is at most `weight`, dropping whole subtrees where possible.
   * Stops after it has rewritten leaves with about `limit` entries. Returns false if it stopped
   * early. Requires `weigh`.
   */
  deleteUpToWeight(weight: number, limit: number): boolean {
    assert(this.#weigh !== undefined, "deleteUpToWeight requires a tree with weights");
    const pruning = {
      weight,
      weigh: this.#weigh,
      measure: this.#measure,
      generation: this.#edition,
      remaining: limit,
      removed: 0,
    };
    this.#root = collapse(pruneByWeight(this.#root, pruning), this.#edition);
    this.#size -= pruning.removed;
    return pruning.remaining > 0;
  }

  /** Returns the maximum weight under a prefix, or 0 if no key matches. Requires `weigh`. */
  maxUnder(prefix: string): number {
    assert(this.#weigh !== undefined, "maxUnder requires a tree with weights");
    return prefix === ""
      ? this.#root.max
      : findMaxWeightInRange(this.#root, prefix, getPrefixRangeEnd(prefix), this.#weigh);
  }

  /** Returns the total size of the entries under a prefix according to `measure`, in O(log n). */
  bytesUnder(prefix: string): number {
    return measureKeyRange(this.#root, prefix, getPrefixRangeEnd(prefix), this.#measure);
  }

  /** Returns the size of one entry, or 0 if there is none. */
  bytesAt(key: string): number {
    const value = this.get(key);
    return value === undefined ? 0 : (this.#measure?.(key, value) ?? 0);
  }

  /** Returns the smallest key that is greater than or equal to `key`. */
  ceiling(key: string): string | undefined {
    return findCeilingKey(this.#root, key);
  }

  /** Returns the largest key that is less than `key`. */
  below(key: string): string | undefined {
    return findLowerKey(this.#root, key);
  }

  /**
   * Visits entries in order, starting at `from`, until `visit` returns false. The tree must not be
   * modified during the scan.
   */
  scan(from: string, visit: (key: string, value: V) => boolean): void {
    scanTreeFromKey(this.#root, from, visit);
  }

  /** Returns the values under a prefix in key order. */
  valuesUnder(prefix: string): V[] {
    return this.valuesInRange(prefix, getPrefixRangeEnd(prefix), this.#size);
  }

  /** Returns the first `limit` values with `from <= key < to`, in key order. */
  valuesInRange(from: string, to: string | undefined, limit: number): V[] {
    const values: V[] = [];
    if (this.#size > 0) collectValuesInRange(this.#root, { from, to, limit }, values);
    return values;
  }

  entries(from = "", to?: string): Generator<readonly [string, V]> {
    return iterateRange(this.#root, from, to);
  }

  /** Returns a snapshot in O(1). */
  freeze(): FrozenTree<V> {
    const { root, size } = this.save();
    return {
      root,
      size,
      get: (key) => findTreeValue(root, key),
      entries: (from = "", to?: string) => iterateRange(root, from, to),
    };
  }

  /** Returns a snapshot of the entries under a prefix, which keeps no other entry in memory. */
  freezeUnder(prefix: string): FrozenTree<V> {
    const end = getPrefixRangeEnd(prefix);
    const slice = (node: TreeNode<V>): TreeNode<V> => {
      const { keys, leaf } = node;
      const from = leaf ? findLowerBound(keys, prefix) : findChildIndex(keys, prefix);
      let to = keys.length;
      if (end !== undefined) to = leaf ? findLowerBound(keys, end) : findChildIndex(keys, end) + 1;
      const part = createTreeNode<V>(node.generation, leaf);
      part.keys = keys.slice(from, to);
      part.values = node.values.slice(from, to);
      part.children = node.children
        .slice(from, to)
        .map((child, at) => (at === 0 || at === to - from - 1 ? slice(child) : child));
      part.bytes = measureRange(part, 0, to - from, this.#measure);
      return part;
    };
    const whole = this.freeze();
    const root = collapse(slice(whole.root), this.#edition);
    return CowTree.from({ ...whole, root, size: countEntries(root) }).freeze();
  }

  save(): SavePoint<V> {
    this.#edition += 1;
    return { root: this.#root, size: this.#size };
  }

  /** Reverts to a save point. Later writes leave it unchanged, even if it is of another tree. */
  rollBack(point: SavePoint<V>): void {
    this.#edition = Math.max(this.#edition, point.root.generation) + 1;
    this.#root = point.root;
    this.#size = point.size;
  }

  /** Inserts an entry under a writable node. Returns the right half if the node was split. */
  #insert(node: TreeNode<V>, key: string, value: V): TreeNode<V> | undefined {
    if (!node.leaf) return this.#insertBelow(node, key, value);
    const at = findLowerBound(node.keys, key);
    const weight = this.#weigh === undefined ? 0 : this.#weigh(value);
    const bytes = this.#measure?.(key, value) ?? 0;
    if (node.keys[at] === key) {
      this.#replaced = node.values[at];
      node.bytes += bytes - (this.#measure?.(key, this.#replaced as V) ?? 0);
      node.values[at] = value;
      if (weight >= node.max) node.max = weight;
      else updateMaxWeight(node, this.#weigh);
      return undefined;
    }
    const right =
      node.keys.length < MAX_NODE_ENTRIES
        ? undefined
        : splitNode(node, at, this.#edition, this.#weigh, this.#measure);
    const target =
      right !== undefined && (at > node.keys.length || node.keys.length === MAX_NODE_ENTRIES)
        ? right
        : node;
    const index = target === node ? at : at - node.keys.length;
    target.keys.splice(index, 0, key);
    target.values.splice(index, 0, value);
    target.bytes += bytes;
    if (weight > target.max) target.max = weight;
    return right;
  }

  #insertBelow(node: TreeNode<V>, key: string, value: V): TreeNode<V> | undefined {
    const at = findChildIndex(node.keys, key);
    const child = this.#writableChild(node, at);
    const bytesBefore = child.bytes;
    const added = this.#insert(child, key, value);
    node.bytes += child.bytes - bytesBefore;
    if (added === undefined) {
      if (this.#weigh !== undefined) {
        if (child.max >= node.max) node.max = child.max;
        else if (this.#replaced !== undefined) updateMaxWeight(node, this.#weigh);
      }
      return undefined;
    }
    const right =
      node.keys.length < MAX_NODE_ENTRIES
        ? undefined
        : splitNode(node, at + 1, this.#edition, this.#weigh, this.#measure);
    const target =
      right !== undefined && at + 1 > node.keys.length
        ? right
        : right !== undefined && node.keys.length === MAX_NODE_ENTRIES
          ? right
          : node;
    const index = target === node ? at + 1 : at + 1 - node.keys.length;
    target.keys.splice(index, 0, added.keys[0] ?? "");
    target.children.splice(index, 0, added);
    target.bytes += added.bytes;
    updateMaxWeight(node, this.#weigh);
    if (right !== undefined) updateMaxWeight(right, this.#weigh);
    return right;
  }

  #remove(node: TreeNode<V>, key: string, bytes: number): void {
    node.bytes -= bytes;
    if (node.leaf) {
      const at = findLowerBound(node.keys, key);
      node.keys.splice(at, 1);
      node.values.splice(at, 1);
    } else {
      const at = findChildIndex(node.keys, key);
      this.#remove(this.#writableChild(node, at), key, bytes);
      rebalanceChild(node, at, this.#edition);
    }
    updateMaxWeight(node, this.#weigh);
  }

  #removeRange(
    node: TreeNode<V>,
    from: string,
    to: string | undefined,
    bounds: { low: string | undefined; high: string | undefined },
  ): number {
    if (node.leaf) {
      const start = findLowerBound(node.keys, from);
      const end = to === undefined ? node.keys.length : findLowerBound(node.keys, to);
      node.bytes -= measureRange(node, start, end, this.#measure);
      node.keys.splice(start, end - start);
      node.values.splice(start, end - start);
      updateMaxWeight(node, this.#weigh);
      return end - start;
    }
    let removed = 0;
    for (let at = node.keys.length - 1; at >= 0; at--) {
      const low = at === 0 ? bounds.low : node.keys[at];
      const high = at + 1 < node.keys.length ? node.keys[at + 1] : bounds.high;
      if (
        (to !== undefined && low !== undefined && low >= to) ||
        (high !== undefined && high <= from)
      )
        continue;
      const isCovered =
        low !== undefined &&
        low >= from &&
        (to === undefined || (high !== undefined && high <= to));
      if (isCovered) {
        removed += countEntries(node.children[at]);
        node.keys.splice(at, 1);
        node.children.splice(at, 1);
      } else {
        removed += this.#removeRange(this.#writableChild(node, at), from, to, { low, high });
        rebalanceChild(node, at, this.#edition);
      }
    }
    node.bytes = measureRange(node, 0, node.keys.length, this.#measure);
    updateMaxWeight(node, this.#weigh);
    return removed;
  }

  /** Returns a writable child, copying it if necessary. */
  #writableChild(node: TreeNode<V>, at: number): TreeNode<V> {
    const child = node.children[at];
    assert(child !== undefined, "a branch has a child for every key");
    const owned = ensureWritableNode(child, this.#edition);
    node.children[at] = owned;
    return owned;
  }
}

/**
 * Returns the smallest string that is greater than all strings with this prefix, or `undefined` if
 * there is none.
 */
export function getPrefixRangeEnd(prefix: string): string | undefined {
  for (let at = prefix.length - 1; at >= 0; at--) {
    const unit = prefix.charCodeAt(at);
    if (unit < 0xffff) return prefix.slice(0, at) + String.fromCharCode(unit + 1);
  }
  return undefined;
}

function collapse<V>(root: TreeNode<V>, edition: number): TreeNode<V> {
  let node = root;
  while (!node.leaf && node.children.length <= 1)
    node = node.children[0] ?? createTreeNode<V>(edition, true);
  return node;
}
