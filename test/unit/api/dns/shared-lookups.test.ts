import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SharedLookups } from "../../../../src/api/dns/shared-lookups.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

describe("SharedLookups with an unanswered read", () => {
  it("repeats the read with backoff, and returns the first result", async () => {
    const clock = new ManualClock();
    const shared = new SharedLookups<string>(clock, () => 1);
    const startTimes: number[] = [];
    for (let now = 0; now < 6_000; now += 100) {
      clock.advanceTo(now);
      void shared.get("web", () => new Promise(() => void startTimes.push(now)));
    }
    assert.deepEqual(startTimes, [0, 900, 2_700]);
    clock.advanceTo(7_000);
    assert.equal(await shared.get("web", async () => "found"), "found");
  });
});
