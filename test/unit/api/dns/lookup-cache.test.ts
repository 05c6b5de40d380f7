import assert from "node:assert/strict";
import { it } from "node:test";
import { SHORT_CACHE_TTL_MS } from "../../../../src/api/dns/limits.ts";
import { LookupCache } from "../../../../src/api/dns/lookup-cache.ts";
import type { MonotonicMs } from "../../../../src/lib/platform/index.ts";

it("releases expired DNS lookups before the cache is full", () => {
  const lookups = new LookupCache();
  const released: string[] = [];
  // A lookup is cached the second time it is seen.
  for (const [key, now] of [
    ["old", 0],
    ["old", 0],
    ["new", SHORT_CACHE_TTL_MS],
    ["new", SHORT_CACHE_TTL_MS],
  ] as const)
    lookups.put(key, { kind: "reverse", target: undefined }, now as MonotonicMs, () => ({
      [Symbol.dispose]: () => void released.push(key),
    }));
  assert.deepEqual(released, ["old"]);
});
