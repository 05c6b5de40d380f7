import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Backoff, getBackoffMs } from "../../../../src/lib/util/async/backoff.ts";

describe("a backoff", () => {
  it("doubles up to its maximum, and starts again after a reset", () => {
    const backoff = new Backoff(100, 500);
    assert.deepEqual(
      Array.from({ length: 5 }, () => backoff.nextMs()),
      [100, 200, 400, 500, 500],
    );
    backoff.reset();
    assert.equal(backoff.nextMs(), 100);
  });

  it("stays within its bounds for any number of failures", () => {
    assert.equal(getBackoffMs(-3, 100, 500), 100);
    assert.equal(getBackoffMs(5_000, 100, 500), 500);
  });
});
