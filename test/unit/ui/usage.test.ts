import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { summarizeUsageSeries } from "../../../src/ui/usage/history.ts";

describe("the summary of a chart", () => {
  it("uses the latest sample, even if it is zero or slightly late", () => {
    assert.deepEqual(summarizeUsageSeries([3, 0, null], 5), { latest: 0, peak: 3 });
  });

  it("has no current value once samples have stopped", () => {
    const column = [2, ...Array.from({ length: 5 }, () => null)];
    assert.deepEqual(summarizeUsageSeries(column, 5), { latest: undefined, peak: 2 });
    assert.deepEqual(summarizeUsageSeries([], 30), { latest: undefined, peak: undefined });
  });
});
