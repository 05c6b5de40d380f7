import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { mapConcurrently } from "../../../../src/lib/util/async/concurrency-limiter.ts";

describe("mapConcurrently", () => {
  it("limits concurrency and returns results in input order", async () => {
    let open = 0;
    let peak = 0;
    const done: number[] = [];
    const results = await mapConcurrently([5, 1, 4, 2, 3], 2, async (item) => {
      peak = Math.max(peak, ++open);
      for (let turns = 0; turns < item; turns++) await Promise.resolve();
      open--;
      done.push(item);
      return item * 10;
    });
    assert.equal(peak, 2);
    assert.deepEqual(results, [50, 10, 40, 20, 30]);
    assert.notDeepEqual(done, [5, 1, 4, 2, 3]);
  });

  it("rejects with the first error", async () => {
    await assert.rejects(
      mapConcurrently([1, 2, 3], 2, async (item) => {
        if (item === 2) throw new Error("no two");
      }),
      /no two/,
    );
    assert.deepEqual(await mapConcurrently([], 8, async () => 1), []);
  });
});
