import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  getSharedBudget,
  type MonotonicMs,
  TickBudget,
  TimeSlicer,
  waitForTimeSlice,
} from "../../../../src/lib/platform/index.ts";
import { HOLD_FACTOR, TIME_SLICE_MS } from "../../../../src/lib/platform/limits.ts";
import { getCurrentActivity, markActivity } from "../../../../src/lib/util/activity.ts";

/** An event loop in which time passes only through `work`. */
class SteppedLoop {
  #nowMs = 0;
  #callbacks: (() => void)[] = [];
  #done: string[] = [];
  readonly now = (): MonotonicMs => this.#nowMs as MonotonicMs;
  readonly soon = (run: () => void): void => void this.#callbacks.push(run);
  readonly #timers = new Set<{ readonly dueMs: number; readonly run: () => void }>();
  readonly after = (ms: number, run: () => void): Disposable => {
    const timer = { dueMs: this.#nowMs + ms, run };
    this.#timers.add(timer);
    return { [Symbol.dispose]: () => void this.#timers.delete(timer) };
  };

  work(name: string, ms: number): void {
    this.#nowMs += ms;
    this.#done.push(name);
  }

  /** Runs until nothing is scheduled, and returns the work of each tick. */
  async run(): Promise<string[][]> {
    const ticks = [this.#done.splice(0)];
    while (this.#callbacks.length > 0 || this.#timers.size > 0) {
      if (this.#callbacks.length === 0) this.#fireNextTimer();
      for (const callback of this.#callbacks.splice(0)) {
        callback();
        await new Promise(process.nextTick);
      }
      ticks.push(this.#done.splice(0));
    }
    return ticks.filter((tick) => tick.length > 0);
  }

  #fireNextTimer(): void {
    const [timer] = [...this.#timers].sort((a, b) => a.dueMs - b.dueMs);
    assert(timer !== undefined);
    this.#timers.delete(timer);
    this.#nowMs = Math.max(this.#nowMs, timer.dueMs);
    timer.run();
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

  it("gives all jobs of a group one turn", async () => {
    const loop = new SteppedLoop();
    const start = (name: string, group?: string) =>
      new TimeSlicer(loop).drive(repeat(loop, name, 4, TIME_SLICE_MS), group);
    const jobs = [start("a", "group"), start("b", "group"), start("c", "group"), start("-")];
    const [, ...ticks] = await loop.run();
    await Promise.all(jobs);
    assert.equal(ticks.flat().join(""), "a-b-c-abcabc");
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

describe("the shared budget", () => {
  /** Runs a job of `slices` whole slices, and returns the time at which each one started. */
  async function runJob(loop: SteppedLoop, slices: number): Promise<number[]> {
    const startedAt: number[] = [];
    const work = async (): Promise<void> => {
      for (let slice = 0; slice < slices; slice++) {
        await waitForTimeSlice(loop);
        startedAt.push(loop.now());
        loop.work("job", TIME_SLICE_MS);
      }
    };
    await Promise.all([work(), loop.run()]);
    return startedAt;
  }

  it("holds long work until an urgent request ends", async () => {
    const loop = new SteppedLoop();
    const budget = getSharedBudget(loop);
    budget.beginUrgentRequest();
    loop.after(TIME_SLICE_MS + 1, () => budget.endUrgentRequest());
    assert.deepEqual(await runJob(loop, 3), [0, TIME_SLICE_MS + 1, 2 * TIME_SLICE_MS + 1]);
  });

  it("leaves long work its share of the time while urgent requests never end", async () => {
    const loop = new SteppedLoop();
    getSharedBudget(loop).beginUrgentRequest();
    const periodMs = TIME_SLICE_MS * (1 + HOLD_FACTOR);
    assert.deepEqual(await runJob(loop, 3), [0, periodMs, 2 * periodMs]);
  });

  it("stays paused when an urgent request ends, until it is unpaused", async () => {
    const loop = new SteppedLoop();
    const budget = getSharedBudget(loop);
    budget.pause(1_000);
    budget.beginUrgentRequest();
    loop.after(10, () => budget.endUrgentRequest());
    loop.after(100, () => budget.unpause());
    assert.deepEqual(await runJob(loop, 2), [100, 100 + TIME_SLICE_MS]);
  });

  it("ends a pause at its limit", async () => {
    const loop = new SteppedLoop();
    getSharedBudget(loop).pause(1_000);
    assert.deepEqual(await runJob(loop, 1), [1_000]);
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
