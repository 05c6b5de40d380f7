import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { memoizeRecurring } from "../../../../src/lib/util/memoize.ts";

describe("memoizeRecurring", () => {
  it("keeps the latest result, and others only from their second use", () => {
    let count = 0;
    const get = memoizeRecurring(() => ++count);
    const [a, b, c] = [{}, {}, {}];
    assert.deepEqual([a, a, b, c, a, b, c, b, c].map(get), [1, 1, 2, 3, 1, 4, 5, 4, 5]);
  });
});
