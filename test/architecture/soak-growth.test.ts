import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { measureGrowth } from "../../scripts/soak/growth.ts";

function isLevel(getMiB: (minute: number) => number): boolean {
  const samples = Array.from({ length: 60 }, (_, minute) => getMiB(minute));
  return measureGrowth(samples, 8).isLevel;
}

describe("the soak test's verdict on growth", () => {
  it("accepts a warm-up, a sawtooth and a single peak", () => {
    assert(isLevel((minute) => 10 * Math.min(minute, 20)));
    assert(isLevel((minute) => 100 + 10 * (minute % 7)));
    assert(isLevel((minute) => (minute === 55 ? 500 : 100)));
  });

  it("rejects a steady leak, also under a sawtooth", () => {
    assert(!isLevel((minute) => 100 + 2 * minute));
    assert(!isLevel((minute) => 100 + 2 * minute + 10 * (minute % 5)));
  });
});
