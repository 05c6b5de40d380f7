interface Branch<V> {
  /** The full prefix, starting at the root. */
  readonly prefix: string;
  value: V | undefined;
  /** Child nodes, keyed by the UTF-16 code unit that follows this node's prefix. */
  children: Map<number, Branch<V>> | undefined;
}

/**
 * A radix tree that finds the longest prefix of a name in one pass, without allocating or hashing
 * strings.
 */
export class PrefixTree<V> {
  readonly #root: Branch<V> = { prefix: "", value: undefined, children: undefined };

  set(prefix: string, value: V): void {
    let parent = this.#root;
    while (parent.prefix.length < prefix.length) {
      const code = prefix.charCodeAt(parent.prefix.length);
      parent.children ??= new Map();
      let child = parent.children.get(code) ?? { prefix, value: undefined, children: undefined };
      const common = commonPrefixLength(child, prefix, parent.prefix.length);
      if (common < child.prefix.length)
        child = {
          prefix: prefix.slice(0, common),
          value: undefined,
          children: new Map([[child.prefix.charCodeAt(common), child]]),
        };
      parent.children.set(code, child);
      parent = child;
    }
    parent.value = value;
  }

  /** Returns the value stored under the longest matching prefix of `name`. */
  findLongestPrefix(name: string): V | undefined {
    let parent = this.#root;
    let found = parent.value;
    while (parent.prefix.length < name.length) {
      const child = parent.children?.get(name.charCodeAt(parent.prefix.length));
      if (
        child === undefined ||
        commonPrefixLength(child, name, parent.prefix.length) < child.prefix.length
      )
        break;
      found = child.value ?? found;
      parent = child;
    }
    return found;
  }
}

/** Returns the length of the common prefix, assuming the first `from` characters already match. */
function commonPrefixLength({ prefix }: Branch<unknown>, name: string, from: number): number {
  const end = Math.min(prefix.length, name.length);
  let at = from;
  while (at < end && prefix.charCodeAt(at) === name.charCodeAt(at)) at++;
  return at;
}
