import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { mergeStreams } from "../../../../src/lib/util/async/merge-streams.ts";

async function* emit(items: readonly number[], end?: () => Promise<void>): AsyncGenerator<number> {
  yield* items;
  await end?.();
}

describe("merged streams", () => {
  it("yield every item, and end with the last stream", async () => {
    const items: number[] = [];
    for await (const item of mergeStreams([emit([1, 3, 4]), emit([]), emit([2])], () =>
      items.push(5),
    ))
      items.push(item);
    assert.deepEqual(items, [1, 2, 3, 4, 5]);
  });

  it("reject when one stream fails while another is idle", async () => {
    let hasEnded = false;
    const idle = emit([], () => new Promise(() => undefined));
    const failing = emit([1], () => Promise.reject(new Error("lost")));
    const merged = mergeStreams([idle, failing], () => {
      hasEnded = true;
    });
    assert.equal((await merged.next()).value, 1);
    await assert.rejects(merged.next(), /lost/);
    assert.ok(hasEnded);
  });
});
