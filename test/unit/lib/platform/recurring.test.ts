import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RecurringTask } from "../../../../src/lib/platform/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

/** Creates a recurring task whose runs the test completes manually. */
function createTask() {
  const clock = new ManualClock();
  const runs: { readonly at: number; readonly end: (error?: Error) => void }[] = [];
  const failures: unknown[] = [];
  const recurring = new RecurringTask({
    clock,
    run: () =>
      new Promise(
        (resolve, reject) =>
          void runs.push({
            at: clock.now(),
            end: (error) => (error === undefined ? resolve() : reject(error)),
          }),
      ),
    pauseMs: () => 100,
    failed: (error) => failures.push(error),
  });
  const turn = async (to: number): Promise<void> => {
    clock.advanceTo(to);
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { recurring, runs, failures, turn };
}

describe("RecurringTask", () => {
  it("pauses after each run, continues after a failure, and never overlaps runs", async () => {
    const { recurring, runs, failures, turn } = createTask();
    recurring.next(10);
    await turn(500);
    assert.deepEqual(
      runs.map(({ at }) => at),
      [10],
    );

    runs[0]?.end(new Error("no luck"));
    await turn(500);
    await turn(700);

    assert.deepEqual(
      runs.map(({ at }) => at),
      [10, 600],
    );
    assert.equal(failures.length, 1);
  });

  it("starts the new delay after the current run ends when it is rescheduled during a run", async () => {
    const { recurring, runs, turn } = createTask();
    recurring.next(10);
    recurring.next(20);
    await turn(50);
    recurring.next(5);
    runs[0]?.end();
    await turn(50);
    await turn(60);
    assert.deepEqual(
      runs.map(({ at }) => at),
      [20, 55],
    );
  });

  it("stops running and reporting failures once disposed", async () => {
    const { recurring, runs, failures, turn } = createTask();
    recurring.next(0);
    await turn(1);
    recurring[Symbol.dispose]();
    runs[0]?.end(new Error("closed"));
    await turn(1_000);
    assert.deepEqual([runs.length, failures.length], [1, 0]);
  });
});
