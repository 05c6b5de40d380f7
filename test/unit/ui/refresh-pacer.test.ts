import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RefreshPacer } from "../../../src/ui/refresh-pacer.ts";

describe("RefreshPacer", () => {
  it("pauses for three times a poll's duration once two polls in a row were slow", () => {
    const pacer = new RefreshPacer();
    const pauses = [2_000, 10, 2_000, 2_500, 9_000, 9_000, 10].map((ms) =>
      pacer.recordRefresh(ms, false),
    );
    assert.deepEqual(pauses, [0, 30, 30, 6_000, 7_500, 10_000, 30]);
  });

  it("does not count the wait of a blocking query as its cost", () => {
    const pacer = new RefreshPacer();
    pacer.recordRefresh(100, false);
    const pauses = [8_000, 8_000, 20, 8_000].map((ms) => pacer.recordRefresh(ms, true));
    assert.deepEqual(pauses, [300, 300, 60, 60]);
  });
});
