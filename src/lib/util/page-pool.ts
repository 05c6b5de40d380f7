import { LruCache } from "./collections/lru-cache.ts";

/** A page is about 256 KiB, and keeps its encodings alive. */
const MAX_POOLED_PAGES = 64;
/** Only the start of a longer list is pooled, because its end would evict the start. */
const MAX_POOLED_PAGES_PER_LIST = MAX_POOLED_PAGES / 2;

interface PooledPage<Source extends object> {
  readonly source: Source;
  /** The objects that are known to equal `source`. */
  readonly aliases: WeakSet<Source>;
  readonly page: unknown;
}

/** Returns the next page of a list. Pages of different `size` do not evict each other. */
export type PageInterner<Source> = (source: Source, size: number) => unknown;

/**
 * Interns the pages of large lists: readers of equal pages get the same object, and so share its
 * encodings. A reader only ever gets a page that equals its own, so the pool needs no invalidation
 * and knows nothing about permissions.
 */
export class PagePool<Source extends object> {
  readonly #isEqual: (a: Source, b: Source) => boolean;
  /** Only open lists hold the pages strongly, so an idle agent retains none. */
  #pages: WeakRef<LruCache<string, PooledPage<Source>>> | undefined;

  constructor(isEqual: (a: Source, b: Source) => boolean) {
    this.#isEqual = isEqual;
  }

  /** Starts one read of a list. `toPage` must be the same pure function for each use of `name`. */
  open(name: string, toPage: (source: Source) => unknown): PageInterner<Source> {
    const pages =
      this.#pages?.deref() ?? new LruCache<string, PooledPage<Source>>(MAX_POOLED_PAGES);
    this.#pages = new WeakRef(pages);
    let count = 0;
    return (source, size) => {
      if (++count > MAX_POOLED_PAGES_PER_LIST) return toPage(source);
      const key = `${count} ${size} ${name}`;
      const known = pages.get(key);
      if (known?.aliases.has(source)) return known.page;
      if (known !== undefined && this.#isEqual(known.source, source)) {
        known.aliases.add(source);
        return known.page;
      }
      const page = toPage(source);
      pages.set(key, { source, aliases: new WeakSet(), page });
      return page;
    };
  }
}

/**
 * Compares arrays and plain objects down to `depth` levels, and everything else by identity. The
 * default reaches the stored rows in a page of joined rows.
 */
export function hasSameRows(a: unknown, b: unknown, depth = 3): boolean {
  if (a === b) return true;
  if (depth === 0) return false;
  // A server compares every row of a list after each change, so these loops allocate no callbacks.
  if (Array.isArray(a) && Array.isArray(b)) {
    if (a.length !== b.length) return false;
    for (let at = 0; at < a.length; at++)
      if (a[at] !== b[at] && !hasSameRows(a[at], b[at], depth - 1)) return false;
    return true;
  }
  if (!isObjectLiteral(a) || !isObjectLiteral(b)) return false;
  const otherNames = Object.keys(b);
  let count = 0;
  for (const name in a) {
    if (name !== otherNames[count++]) return false;
    if (a[name] !== b[name] && !hasSameRows(a[name], b[name], depth - 1)) return false;
  }
  return count === otherNames.length;
}

function isObjectLiteral(value: unknown): value is Readonly<Record<string, unknown>> {
  return value instanceof Object && Object.getPrototypeOf(value) === Object.prototype;
}
