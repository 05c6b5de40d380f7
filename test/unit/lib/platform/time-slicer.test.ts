import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type MonotonicMs, TickBudget, TimeSlicer } from "../../../../src/lib/platform/index.ts";
import { TIME_SLICE_MS } from "../../../../src/lib/platform/limits.ts";
import { getCurrentActivity, markActivity } from "../../../../src/lib/util/activity.ts";

/** An event loop in which time passes only through `work`. */
class SteppedLoop {
  #nowMs = 0;
  #callbacks: (() => void)[] = [];
  #done: string[] = [];
  readonly now = (): MonotonicMs => this.#nowMs as MonotonicMs;
  readonly soon = (run: () => void): void => void this.#callbacks.push(run);

  work(name: string, ms: number): void {
    this.#nowMs += ms;
    this.#done.push(name);
  }

  /** Runs until nothing is scheduled, and returns the work of each tick. */
  async run(): Promise<string[][]> {
    const ticks = [this.#done.splice(0)];
    while (this.#callbacks.length > 0) {
      for (const callback of this.#callbacks.splice(0)) {
        callback();
        await new Promise(process.nextTick);
      }
      ticks.push(this.#done.splice(0));
    }
    return ticks.filter((tick) => tick.length > 0);
  }
}

function* repeat(loop: SteppedLoop, name: string, steps: number, ms: number): Generator<void> {
  for (let step = 0; step < steps; step++) yield loop.work(name, ms);
}

describe("TimeSlicer", () => {
  it("yields after every step that takes a whole slice", async () => {
    const loop = new SteppedLoop();
    const job = new TimeSlicer(loop).drive(repeat(loop, "a", 3, TIME_SLICE_MS));
    assert.deepEqual(await loop.run(), [["a"], ["a"], ["a"]]);
    await job;
  });

  it("shares one slice per tick among concurrent jobs, which take turns", async () => {
    const loop = new SteppedLoop();
    const names = Array.from({ length: 100 }, (_, at) => `job ${at}`);
    const jobs = names.map((name) => new TimeSlicer(loop).drive(repeat(loop, name, 16, 1)));
    const [, ...ticks] = await loop.run();
    await Promise.all(jobs);
    assert.equal(Math.max(...ticks.map((tick) => tick.length)), TIME_SLICE_MS);
    assert.deepEqual(
      ticks.slice(0, names.length).map(([name]) => name),
      names,
    );
  });

  it("restores the activity of a job when it resumes", async () => {
    const loop = new SteppedLoop();
    markActivity("job", "sliced");
    const slicer = new TimeSlicer(loop);
    loop.work("a", TIME_SLICE_MS);
    const resumed = slicer.next()?.then(getCurrentActivity);
    markActivity("route", "/other");
    await loop.run();
    assert.deepEqual(await resumed, { kind: "job", name: "sliced" });
  });
});

describe("TickBudget", () => {
  it("resumes deferred callbacks in FIFO order, as many as fit in a tick", async () => {
    const loop = new SteppedLoop();
    const budget = new TickBudget(loop, 2);
    for (const [name, messages] of Object.entries({ a: 3, b: 1, c: 2 })) {
      let left = messages;
      const serve = (): void => {
        for (; left > 0; left--) {
          if (!budget.hasTime()) return budget.defer(serve);
          loop.work(name, 1);
        }
      };
      serve();
    }
    assert.deepEqual(await loop.run(), [
      ["a", "a"],
      ["a", "b"],
      ["c", "c"],
    ]);
  });
});
