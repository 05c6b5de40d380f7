import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { coalesceConcurrentCalls } from "../../../../src/lib/util/async/coalesce-runs.ts";

describe("coalesceConcurrentCalls", () => {
  it("coalesces all calls made during a run into one follow-up run", async () => {
    const log: string[] = [];
    const finish: (() => void)[] = [];
    let wanted = "first";
    const run = coalesceConcurrentCalls(async () => {
      const read = wanted;
      log.push(`reads ${read}`);
      await new Promise<void>((resolve) => finish.push(resolve));
      log.push(`sets ${read}`);
    });
    const first = run();
    wanted = "second";
    const second = run();
    wanted = "third";
    const third = run();
    finish.shift()?.();
    await first;
    while (finish.length === 0) await Promise.resolve();
    finish.shift()?.();
    await Promise.all([second, third]);
    assert.deepEqual(log, ["reads first", "sets first", "reads third", "sets third"]);
  });

  it("rejects only the callers of a failed run, and continues", async () => {
    const outcomes = [() => Promise.reject(new Error("no")), () => Promise.resolve()];
    const run = coalesceConcurrentCalls(async () => outcomes.shift()?.());
    const [first, second] = await Promise.allSettled([run(), run()]);
    assert.deepEqual([first?.status, second?.status], ["rejected", "fulfilled"]);
    await run();
  });
});
