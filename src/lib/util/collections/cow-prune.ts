import {
  countEntries,
  createTreeNode,
  ensureWritableNode,
  type MeasureFunction,
  measureRange,
  rebalanceChild,
  type TreeNode,
  updateMaxWeight,
  type WeightFunction,
} from "./cow-node.ts";

/** The parameters and progress of one call of `CowTree.deleteUpToWeight`. */
export interface Pruning<V> {
  /** The highest weight to remove. */
  readonly weight: number;
  readonly weigh: WeightFunction<V>;
  readonly measure: MeasureFunction<V> | undefined;
  readonly generation: number;
  /** How many more entries may be rewritten. */
  remaining: number;
  removed: number;
}

/** Returns the subtree without its light entries. Copies only the nodes that change. */
export function pruneByWeight<V>(node: TreeNode<V>, pruning: Pruning<V>): TreeNode<V> {
  if (node.max <= pruning.weight) {
    pruning.removed += countEntries(node);
    return createTreeNode(pruning.generation, true);
  }
  return node.leaf ? pruneLeaf(node, pruning) : pruneBranch(node, pruning);
}

function pruneLeaf<V>(node: TreeNode<V>, pruning: Pruning<V>): TreeNode<V> {
  const { weight, weigh, measure, generation } = pruning;
  if (node.values.every((value) => weigh(value) > weight)) return node;
  const pruned = createTreeNode<V>(generation, true);
  pruned.max = node.max;
  pruned.bytes = node.bytes;
  node.values.forEach((value, at) => {
    const key = node.keys[at] as string;
    if (weigh(value) > weight) {
      pruned.keys.push(key);
      pruned.values.push(value);
    } else pruned.bytes -= measure?.(key, value) ?? 0;
  });
  const removed = node.keys.length - pruned.keys.length;
  pruning.removed += removed;
  // Charge for the whole leaf, because it was copied even if it lost only one entry.
  pruning.remaining -= node.keys.length;
  return pruned;
}

function pruneBranch<V>(original: TreeNode<V>, pruning: Pruning<V>): TreeNode<V> {
  const { generation } = pruning;
  const removedBefore = pruning.removed;
  const children = original.children.map((child) =>
    pruning.remaining > 0 ? pruneByWeight(child, pruning) : child,
  );
  if (pruning.removed === removedBefore) return original;
  const node = ensureWritableNode(original, generation);
  node.children = children;
  // Drop the empty children first, so that only nodes of the same height are merged.
  for (let at = children.length - 1; at >= 0; at--)
    if (children[at]?.keys.length === 0) rebalanceChild(node, at, generation);
  for (let at = children.length - 1; at >= 0; at--) rebalanceChild(node, at, generation);
  node.bytes = measureRange(node, 0, children.length, pruning.measure);
  updateMaxWeight(node, pruning.weigh);
  return node;
}
