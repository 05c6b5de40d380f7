import { LruCache } from "../../lib/util/collections/lru-cache.ts";
import { memoizeByObject } from "../../lib/util/memoize.ts";
import type { Authorizer } from "../../model/acl/index.ts";
import type { AuthorizationContext } from "../access/authorization.ts";
import type { IndexedResult, PagePosition, StateRead, WatchSet } from "../state/index.ts";

/** A read before ACLs filter its result. `requester` is set if ACLs are enabled. */
export type UnguardedRead<T> = (
  watch?: WatchSet,
  page?: PagePosition,
  requester?: AuthorizationContext,
) => IndexedResult<T>;

const MAX_AUTHORIZERS_PER_PAGE = 16;

const getFilteredVersions = memoizeByObject(
  (_page: object) => new LruCache<Authorizer, IndexedResult<unknown>>(MAX_AUTHORIZERS_PER_PAGE),
);

/**
 * Guards a cached read so that each of its pages is filtered once per authorizer. Every caller is
 * still authorized by its own first read, which precedes the pages and fixes their authorizer.
 */
export function shareVisiblePages<T>(
  readCached: StateRead<T>,
  guard: (read: UnguardedRead<T>) => StateRead<T>,
): StateRead<T> {
  let authorizer: Authorizer | undefined;
  const readVisible = guard((watch, page, requester) => {
    authorizer = requester?.authorizer;
    return readCached(watch, page);
  });
  return (watch, page) => {
    if (page === undefined || authorizer === undefined) return readVisible(watch, page);
    const versions = getFilteredVersions(readCached(watch, page));
    const known = versions.peek(authorizer);
    if (known !== undefined) return known as IndexedResult<T>;
    const visible = readVisible(watch, page);
    versions.set(authorizer, visible);
    return visible;
  };
}
