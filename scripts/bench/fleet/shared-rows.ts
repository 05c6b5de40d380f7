import { CALL_FORMS } from "../../../src/cluster/rpc/compact/calls.ts";
import { assert } from "../../../src/lib/util/assert.ts";
import { LruCache } from "../../../src/lib/util/collections/lru-cache.ts";

const MAX_SHARED_PAGES = 256;

/**
 * Makes all agents of this process share the pages of instances that they receive with equal bytes.
 * Thousands of copies of a large service would not fit in one heap.
 */
export function shareDecodedRows(): void {
  const codec = CALL_FORMS.find(({ method }) => method === "Health.ServiceNodes")?.response?.pages;
  assert(codec !== undefined, "the instances of a service have a compact form");
  const { decode } = codec;
  const pages = new LruCache<number, { bytes: Buffer; page: unknown }>(MAX_SHARED_PAGES);
  codec.decode = (bytes) => {
    const known = pages.get(bytes.length);
    if (known?.bytes.equals(bytes)) return known.page;
    const page = decode(bytes);
    pages.set(bytes.length, { bytes: Buffer.from(bytes), page });
    return page;
  };
}
