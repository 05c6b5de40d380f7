import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Slots } from "../../../../src/lib/util/slots.ts";
import { HandClock } from "../../../support/hand-clock.ts";

describe("Slots", () => {
  it("gives the slot back after a failure", async () => {
    const run = new Slots({ count: 1, patienceMs: 100, clock: new HandClock() }).owner();
    await assert.rejects(run(() => Promise.reject(new Error("no"))));
    assert.equal(await run(async () => 1), 1);
  });

  it("lets others pass work that hangs, and does not count its owner's next work", async () => {
    const clock = new HandClock();
    const slots = new Slots({ count: 1, patienceMs: 100, clock });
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
    clock.turn(100);
    await second;
    finish();
    await first;
    assert.deepEqual(done, ["quick", "slow"]);

    const again = slow(hang);
    await quick(async () => done.push("quick again")); // although the one slot would be taken
    finish();
    await again;
    assert.equal(done.length, 3);
  });
});
