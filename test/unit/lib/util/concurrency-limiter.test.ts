import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { ConcurrencyLimiter } from "../../../../src/lib/util/async/concurrency-limiter.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

describe("ConcurrencyLimiter", () => {
  it("releases the slot after a failure", async () => {
    const run = new ConcurrencyLimiter({
      count: 1,
      maxWaitMs: 100,
      clock: new ManualClock(),
    }).owner();
    await assert.rejects(run(() => Promise.reject(new Error("no"))));
    assert.equal(await run(async () => 1), 1);
  });

  it("releases the slot of a hung job and lets the same owner's next job bypass the limit", async () => {
    const clock = new ManualClock();
    const slots = new ConcurrencyLimiter({ count: 1, maxWaitMs: 100, clock });
    const [slow, quick] = [slots.owner(), slots.owner()];
    const done: string[] = [];
    let finish = (): void => undefined;
    const hang = (): Promise<void> =>
      new Promise((resolve) => {
        finish = resolve;
      });
    const first = slow(hang).then(() => done.push("slow"));
    const second = quick(async () => done.push("quick"));
    await setImmediate();
    assert.equal(done.length, 0);
    clock.advanceTo(100);
    await second;
    finish();
    await first;
    assert.deepEqual(done, ["quick", "slow"]);

    const again = slow(hang);
    // This call would block if the slow job held the only slot.
    await quick(async () => done.push("quick again"));
    finish();
    await again;
    assert.equal(done.length, 3);
  });
});
