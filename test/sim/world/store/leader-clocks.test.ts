import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LeaderClocks } from "./leader-clocks.ts";

describe("the allowance for an early expiry", () => {
  for (const [title, rate, writtenMs, expectedMs] of [
    ["is what a faster successor can have gained", 1.05, 9_000, 500],
    ["is zero for a key that the successor wrote", 1.05, 11_000, 0],
    ["is zero for a slower successor", 0.95, 9_000, 0],
    ["is zero for rates that the guarantee covers", 1.004, 9_000, 0],
  ] as const)
    it(title, () => {
      const clocks = new LeaderClocks();
      clocks.record({ term: 1, rate: 1, fromMs: 0 });
      clocks.record({ term: 2, rate, fromMs: 10_000 });
      assert.equal(Math.round(clocks.getAllowanceMs(writtenMs)), expectedMs);
    });
});
