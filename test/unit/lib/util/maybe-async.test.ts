import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  mapWhenReady,
  SyncFuture,
  toAwaitable,
} from "../../../../src/lib/util/async/maybe-async.ts";

describe("SyncFuture", () => {
  it("delivers its value synchronously and only once, whether settled before or after subscribing", () => {
    for (const early of [true, false]) {
      const later = new SyncFuture<number>();
      const results: unknown[] = [];
      const settleRepeatedly = (): void => {
        later.settle(1);
        later.settle(2);
        later.fail(new Error("too late"));
      };
      if (early) settleRepeatedly();
      later.on(
        (value) => results.push(value),
        (error) => results.push(error),
      );
      if (!early) settleRepeatedly();
      assert.deepEqual(results, [1]);
    }
  });

  it("delivers a failure synchronously through map", () => {
    const later = new SyncFuture<number>();
    const results: unknown[] = [];
    later
      .map((value) => value + 1)
      .on(
        () => assert.fail(),
        (error) => results.push(error),
      );
    later.fail("why");
    assert.deepEqual(results, ["why"]);
  });

  it("fails when a map callback throws", () => {
    const later = new SyncFuture<number>();
    const results: unknown[] = [];
    later
      .map((value) => {
        if (value === 1) throw new RangeError("one");
        return value;
      })
      .on(
        () => assert.fail(),
        (error) => results.push(error),
      );
    later.settle(1);
    assert.ok(results[0] instanceof RangeError);
  });

  it("converts to a promise", async () => {
    const later = new SyncFuture<number>();
    const promise = toAwaitable(mapWhenReady(later, (value) => value * 2));
    later.settle(21);
    assert.equal(await promise, 42);
    assert.equal(await toAwaitable(mapWhenReady(Promise.resolve(1), String)), "1");
    assert.equal(mapWhenReady(1, String), "1");
  });
});
