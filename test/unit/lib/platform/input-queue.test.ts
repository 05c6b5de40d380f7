import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { InputQueue } from "../../../../src/lib/platform/index.ts";
import { INPUT_PAUSE_FACTOR, TIME_SLICE_MS } from "../../../../src/lib/platform/limits.ts";

/** A queue whose time passes only when a job spends it or the test fires the next timer. */
function createQueue(budget?: { defer(run: () => void): void }) {
  const timers: { readonly delayMs: number; readonly run: () => void }[] = [];
  const time = { now: 0 };
  const queue = new InputQueue(
    {
      now: () => time.now as never,
      after(delayMs, run) {
        timers.push({ delayMs, run });
        return { [Symbol.dispose]: () => undefined };
      },
    },
    budget,
  );
  async function runTimers(): Promise<void> {
    await setImmediate();
    for (let timer = timers.shift(); timer !== undefined; timer = timers.shift()) {
      time.now += timer.delayMs;
      timer.run();
      await setImmediate();
    }
  }
  return { queue, time, runTimers };
}

describe("InputQueue", () => {
  it("runs short jobs without waiting for a timer", async () => {
    const { queue } = createQueue();
    assert.deepEqual([await queue.call("", () => 1), await queue.call("", () => 2)], [1, 2]);
  });

  it("yields between the slices of a job, and finishes it before the next", async () => {
    const { queue, time, runTimers } = createQueue();
    const steps: string[] = [];
    function* work(name: string): Generator<void, void> {
      for (const step of [1, 2]) {
        steps.push(`${name}${step}`);
        time.now += TIME_SLICE_MS;
        yield;
      }
    }
    const jobs = Promise.all([queue.run("", work("a")), queue.run("", work("b"))]);
    assert.deepEqual(steps, ["a1"]);
    await runTimers();
    await jobs;
    assert.deepEqual(steps, ["a1", "a2", "b1", "b2"]);
  });

  it("waits for its turn in the shared budget after a full slice", async () => {
    const deferred: (() => void)[] = [];
    const { queue, time, runTimers } = createQueue({ defer: (run) => deferred.push(run) });
    const order: string[] = [];
    await queue.call("", () => (time.now += TIME_SLICE_MS));
    const next = queue.call("", () => order.push("job"));
    await runTimers();
    order.push("turn");
    deferred.shift()?.();
    await next;
    assert.deepEqual(order, ["turn", "job"]);
  });

  it("pauses after a long step in proportion to its duration, even if it throws", async () => {
    const { queue, time, runTimers } = createQueue();
    const failure = assert.rejects(
      queue.call("", () => {
        time.now += 100;
        throw new Error("invalid");
      }),
      /invalid/,
    );
    const startedAt = queue.call("", () => time.now);
    await runTimers();
    await failure;
    assert.equal(await startedAt, 100 + 100 * INPUT_PAUSE_FACTOR);
  });
});
