import { hash } from "node:crypto";
import { CALL_FORMS } from "../../../src/cluster/rpc/compact/calls.ts";
import { assert } from "../../../src/lib/util/assert.ts";
import { LruCache } from "../../../src/lib/util/collections/lru-cache.ts";
import type { InstanceWithChecks } from "../../../src/model/index.ts";

type Page = readonly InstanceWithChecks[];

const MAX_SHARED_PAGES = 4_096;
const MAX_SHARED_ROWS = 16_384;
/** These many bytes from each end of a page, with its length, almost always identify it. */
const SAMPLED_BYTES = 512;

/**
 * Makes all agents of this process share the instances that they receive, and decode equal pages
 * only once. Thousands of copies of a large service would not fit in one heap.
 */
export function shareDecodedRows(): void {
  const codec = CALL_FORMS.find(({ method }) => method === "Health.ServiceNodes")?.response?.pages;
  assert(codec !== undefined, "the instances of a service have a compact form");
  const { decode } = codec;
  const pages = new LruCache<string, { bytes: Buffer; page: Page }>(MAX_SHARED_PAGES);
  const rows = new LruCache<string, InstanceWithChecks>(MAX_SHARED_ROWS);
  const shareRow = (row: InstanceWithChecks): InstanceWithChecks => {
    const key = getRowVersion(row);
    const shared = rows.get(key) ?? row;
    if (shared === row) rows.set(key, row);
    return shared;
  };
  codec.decode = (bytes) => {
    const key = samplePage(bytes);
    const known = pages.get(key);
    if (known?.bytes.equals(bytes)) return known.page;
    const page = (decode(bytes) as Page).map(shareRow);
    pages.set(key, { bytes: Buffer.from(bytes), page });
    return page;
  };
}

function samplePage(bytes: Uint8Array): string {
  const ends = [bytes.subarray(0, SAMPLED_BYTES), bytes.subarray(-SAMPLED_BYTES)];
  return `${bytes.length} ${hash("sha1", Buffer.concat(ends))}`;
}

/** Includes every field that the benchmark verifies, so that sharing cannot hide a wrong one. */
function getRowVersion({ node, service, checks }: InstanceWithChecks): string {
  const statuses = checks.map(({ status, modifyIndex }) => `${status} ${modifyIndex}`);
  return `${node.node} ${service.id} ${service.port} ${service.modifyIndex} ${statuses}`;
}
