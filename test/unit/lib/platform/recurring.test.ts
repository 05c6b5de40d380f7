import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Recurring } from "../../../../src/lib/platform/index.ts";
import { HandClock } from "../../../support/hand-clock.ts";

/** A task whose runs end when the test says so. */
function task() {
  const clock = new HandClock();
  const runs: { readonly at: number; readonly end: (error?: Error) => void }[] = [];
  const failures: unknown[] = [];
  const recurring = new Recurring({
    clock,
    run: () => new Promise((resolve, reject) => void runs.push({ at: clock.now(), end: (error) => (error === undefined ? resolve() : reject(error)) })),
    pauseMs: () => 100,
    failed: (error) => failures.push(error),
  });
  const turn = async (to: number): Promise<void> => {
    clock.turn(to);
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { recurring, runs, failures, turn };
}

describe("Recurring", () => {
  it("runs again so long after each end, also after a failure, and never twice at a time", async () => {
    const { recurring, runs, failures, turn } = task();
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

  it("runs earlier or later when it is told to, counted from the end of a run that is under way", async () => {
    const { recurring, runs, turn } = task();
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

  it("ends when it is disposed, and tells of no failure after that", async () => {
    const { recurring, runs, failures, turn } = task();
    recurring.next(0);
    await turn(1);
    recurring[Symbol.dispose]();
    runs[0]?.end(new Error("closed"));
    await turn(1_000);
    assert.deepEqual([runs.length, failures.length], [1, 0]);
  });
});
