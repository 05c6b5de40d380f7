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

describe("SharedLookups with overlapping queries", () => {
  const lookUpThrice = (rows: number) => {
    const shared = new SharedLookups<number>(new ManualClock(), () => rows);
    let reads = 0;
    return Promise.all([1, 2, 3].map(() => shared.get("web", async () => ++reads)));
  };

  it("answers the later queries from one read that starts after them", async () => {
    assert.deepEqual(await lookUpThrice(1), [1, 2, 2]);
  });

  it("answers all queries from one read if its result is large", async () => {
    assert.deepEqual(await lookUpThrice(1e6), [1, 1, 1]);
  });
});
