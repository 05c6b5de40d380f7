import type { TreeNode } from "./cow-node.ts";
import { CowTree, type FrozenTree } from "./cow-tree.ts";

/**
 * A key whose value differs between two snapshots. `before` is undefined for an added key, and
 * `after` for a removed key.
 */
export interface TreeDiffEntry<V> {
  readonly key: string;
  readonly before: V | undefined;
  readonly after: V | undefined;
}

/**
 * Yields the differences between two snapshots of one tree, in key order. Shared nodes are skipped,
 * so the cost is proportional to the changes, not the tree size. Values are compared by identity.
 * Without `before`, every key is new.
 */
export function* diffTrees<V>(
  before: FrozenTree<V> | undefined,
  after: FrozenTree<V>,
): Generator<TreeDiffEntry<V>> {
  const old = new Cursor((before ?? new CowTree<V>().freeze()).root);
  const now = new Cursor(after.root);
  while (!old.ended || !now.ended) {
    if (old.node !== undefined && old.node === now.node) {
      old.skip();
      now.skip();
    } else if (
      old.node?.leaf === true &&
      now.node?.leaf === true &&
      old.node.keys.at(-1) === now.node.keys.at(-1)
    ) {
      yield* diffLeaves(old.node, now.node);
      old.skip();
      now.skip();
    } else if (old.height > 0 || now.height > 0) {
      const { height } = old;
      if (height >= now.height) old.expand();
      if (now.height >= height && now.height > 0) now.expand();
    } else yield* diffNextEntry(old, now);
  }
}

/** Compares two leaves that end with the same key. This is the fast path for the common case. */
function diffLeaves<V>(old: TreeNode<V>, now: TreeNode<V>): TreeDiffEntry<V>[] {
  const found: TreeDiffEntry<V>[] = [];
  for (let oldAt = 0, nowAt = 0; oldAt < old.keys.length; ) {
    const oldKey = old.keys[oldAt] as string;
    const nowKey = now.keys[nowAt] as string;
    // `Object.is` is faster than `===` here, because it does not dereference identical pointers.
    if (Object.is(oldKey, nowKey)) {
      const before = old.values[oldAt++];
      const after = now.values[nowAt++];
      if (!Object.is(before, after)) found.push({ key: oldKey, before, after });
    } else if (oldKey < nowKey)
      found.push({ key: oldKey, before: old.values[oldAt++], after: undefined });
    else found.push({ key: nowKey, before: undefined, after: now.values[nowAt++] });
  }
  return found;
}

/**
 * Compares the entries at the two cursors and advances past the smaller key, or past both if the
 * keys are equal. Each cursor must point to an entry or be exhausted.
 */
function* diffNextEntry<V>(old: Cursor<V>, now: Cursor<V>): Generator<TreeDiffEntry<V>> {
  const before = old.entry;
  const after = now.entry;
  const order =
    before === undefined
      ? 1
      : after === undefined
        ? -1
        : before.key < after.key
          ? -1
          : before.key > after.key
            ? 1
            : 0;
  if (order <= 0) old.skip();
  if (order >= 0) now.skip();
  if (order === 0 && before?.value === after?.value) return;
  yield {
    key: (order <= 0 ? before?.key : after?.key) ?? "",
    before: order <= 0 ? before?.value : undefined,
    after: order >= 0 ? after?.value : undefined,
  };
}

interface Entry<V> {
  readonly key: string;
  readonly value: V;
}
type Item<V> =
  | { readonly node: TreeNode<V>; readonly height: number }
  | { readonly entry: Entry<V> };

/** A stack of the unvisited parts of a tree. Nodes are expanded only when needed. */
class Cursor<V> {
  readonly #rest: Item<V>[];

  constructor(root: TreeNode<V>) {
    this.#rest = root.keys.length === 0 ? [] : [{ node: root, height: getHeight(root) }];
  }

  get ended(): boolean {
    return this.#rest.length === 0;
  }

  get node(): TreeNode<V> | undefined {
    const item = this.#rest.at(-1);
    return item !== undefined && "node" in item ? item.node : undefined;
  }

  get entry(): Entry<V> | undefined {
    const item = this.#rest.at(-1);
    return item !== undefined && "entry" in item ? item.entry : undefined;
  }

  /**
   * The height of the node at the cursor, or 0 if the cursor points to an entry or is exhausted.
   */
  get height(): number {
    const item = this.#rest.at(-1);
    return item !== undefined && "node" in item ? item.height : 0;
  }

  skip(): void {
    this.#rest.pop();
  }

  /** Replaces the next node with its children or entries. */
  expand(): void {
    const item = this.#rest.pop();
    if (item === undefined || !("node" in item)) return;
    const { node, height } = item;
    for (let at = node.keys.length - 1; at >= 0; at--) {
      const child = node.children[at];
      if (!node.leaf && child !== undefined) this.#rest.push({ node: child, height: height - 1 });
      else if (node.leaf)
        this.#rest.push({ entry: { key: node.keys[at] as string, value: node.values[at] as V } });
    }
  }
}

function getHeight(root: TreeNode<unknown>): number {
  let height = 1;
  for (
    let node: TreeNode<unknown> | undefined = root;
    node !== undefined && !node.leaf;
    node = node.children[0]
  )
    height += 1;
  return height;
}
