import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { oneAtATime } from "../../../../src/lib/util/one-at-a-time.ts";

describe("oneAtATime", () => {
  it("shares one further run between all calls during a run, which begins after it", async () => {
    const log: string[] = [];
    const finish: (() => void)[] = [];
    let wanted = "first";
    const run = oneAtATime(async () => {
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

  it("goes on after a failure, which only the callers of that run hear of", async () => {
    const outcomes = [() => Promise.reject(new Error("no")), () => Promise.resolve()];
    const run = oneAtATime(async () => outcomes.shift()?.());
    const [first, second] = await Promise.allSettled([run(), run()]);
    assert.deepEqual([first?.status, second?.status], ["rejected", "fulfilled"]);
    await run();
  });
});
