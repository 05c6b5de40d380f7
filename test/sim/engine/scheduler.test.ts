import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SimProcess } from "./process.ts";
import { SimRandom } from "./random.ts";
import { Scheduler, SimFailure } from "./scheduler.ts";

describe("Scheduler", () => {
  it("runs events in time order, breaking ties by scheduling order", async () => {
    const scheduler = new Scheduler();
    const seen: string[] = [];
    scheduler.scheduleGlobal(2, () => seen.push("b"));
    scheduler.scheduleGlobal(1, () => seen.push("a"));
    scheduler.scheduleGlobal(2, () => seen.push("c"));

    await scheduler.run(1.5);
    assert.deepEqual(seen, ["a"]);
    await scheduler.run(1);

    assert.deepEqual(seen, ["a", "b", "c"]);
    assert.equal(scheduler.now, 2.5);
  });

  it("drains microtasks before the next event", async () => {
    const scheduler = new Scheduler();
    const seen: string[] = [];
    scheduler.scheduleGlobal(1, () => void manySteps().then(() => seen.push("steps")));
    scheduler.scheduleGlobal(1, () => seen.push("next"));

    await scheduler.run(2);

    assert.deepEqual(seen, ["steps", "next"]);
  });

  it("rejects when an invariant is violated", async () => {
    const scheduler = new Scheduler();
    scheduler.scheduleGlobal(1, () => scheduler.fail("a rule", "broken"));
    scheduler.scheduleGlobal(2, () => assert.fail("nothing happens after a failure"));

    await assert.rejects(scheduler.run(5), SimFailure);
  });
});

describe("SimProcess", () => {
  it("defers events during a stall and runs them afterwards, timers first", async () => {
    const scheduler = new Scheduler();
    const process = new SimProcess(scheduler, "n1", 1);
    const seen: string[] = [];
    process.schedule(2, "io", () => seen.push(`io ${scheduler.now}`));
    process.after(3, () => {
      seen.push(`timer ${scheduler.now}`);
      process.soon(() => seen.push("soon"));
    });

    process.stall(10);
    await scheduler.run(20);

    assert.deepEqual(seen, ["timer 10", "io 10", "soon"]);
  });

  it("runs neither cancelled timers nor timers of a killed process", async () => {
    const scheduler = new Scheduler();
    const process = new SimProcess(scheduler, "n1", 1);
    process.after(1, () => assert.fail("cancelled"))[Symbol.dispose]();
    process.after(2, () => assert.fail("dead"));

    process.kill();
    await scheduler.run(5);

    assert.equal(process.alive, false);
  });
});

describe("SimRandom", () => {
  it("generates in-range numbers determined by the seed", () => {
    const draw = (seed: number): readonly number[] => {
      const random = new SimRandom(seed, "x");
      return Array.from({ length: 100 }, () => random.int(1000));
    };
    assert.deepEqual(draw(7), draw(7));
    assert.notDeepEqual(draw(7), draw(8));
    assert.ok(draw(7).every((n) => n >= 0 && n < 1000));
  });
});

async function manySteps(): Promise<void> {
  for (let step = 0; step < 50; step++) await Promise.resolve();
}
