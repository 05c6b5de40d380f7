import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as nextTick } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { TickSampler } from "../../../../src/lib/platform/event-loop/tick-sampler.ts";
import {
  createRealPlatform,
  createStallLogger,
  type EventLoopStall,
  type Logger,
  type RealPlatform,
} from "../../../../src/lib/platform/index.ts";
import { STALL_LOG_INTERVAL_MS } from "../../../../src/lib/platform/limits.ts";
import { getCurrentActivity, markActivity } from "../../../../src/lib/util/activity.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { until } from "../../../support/until.ts";

/** Runs `block` in a tick of its own, and returns the stall that is reported for it. */
async function measure(
  t: TestContext,
  block: () => void,
): Promise<{ stall: EventLoopStall; platform: RealPlatform }> {
  const scope = new Scope();
  t.after(() => scope[Symbol.asyncDispose]());
  const platform = createRealPlatform(scope, { log: { level: "error", write: () => {} } });
  const stalls: EventLoopStall[] = [];
  scope.use(platform.loopLag.onStall((stall) => void stalls.push(stall)));
  await nextTick();
  markActivity("job", t.name);
  block();
  const find = (): EventLoopStall | undefined =>
    stalls.find(({ cause }) => cause === `job ${t.name}`);
  await until("the stall is reported", () => find() !== undefined);
  return { stall: find() as EventLoopStall, platform };
}

describe("an event-loop stall", () => {
  it("counts computation as work, and is exported as a metric", async (t) => {
    const { stall, platform } = await measure(t, () => {
      const start = process.cpuUsage();
      while (process.cpuUsage(start).user < 100_000) for (let at = 0; at < 1e6; at++);
    });
    assert.ok(stall.workMs + stall.markingMs > 20, JSON.stringify(stall));
    const gauge = platform.metricsView
      .report()
      .Gauges.find(({ Name: name }) => name === "consul.runtime.longest_stall.work");
    assert.ok((gauge?.Value ?? 0) >= stall.workMs);
  });

  it("does not count time off the CPU as work", async (t) => {
    const { stall } = await measure(t, () => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
    });
    assert.ok(stall.offCpuMs > 100, JSON.stringify(stall));
  });

  it("is reported if the process was frozen while it waited for events [slow]", async (t) => {
    await using scope = new Scope();
    let idleMs = performance.nodeTiming.idleTime;
    t.mock.getter(performance.nodeTiming, "idleTime", () => idleMs);
    const platform = createRealPlatform(scope, { log: { level: "error", write: () => {} } });
    const stalls: EventLoopStall[] = [];
    scope.use(platform.loopLag.onStall((stall) => void stalls.push(stall)));
    idleMs += 5_000;
    await until("the freeze is reported", () => stalls.some(({ offCpuMs }) => offCpuMs > 3_990));
    assert.equal(stalls.find(({ offCpuMs }) => offCpuMs > 3_990)?.workMs, 0);
  });

  it("does not count garbage collection as work", async (t) => {
    setFlagsFromString("--expose-gc");
    const collectGarbage = runInNewContext("gc") as () => void;
    const { stall } = await measure(t, () => {
      const start = performance.now();
      while (performance.now() - start < 150) collectGarbage();
    });
    assert.ok(stall.gcMs > stall.workMs, JSON.stringify(stall));
  });
});

/** Replaces the time with one that only `work` and `idle` advance. */
function mockLoopTime(t: TestContext) {
  let [now, idleMs] = [performance.now(), 0];
  t.mock.method(performance, "now", () => now);
  t.mock.getter(performance.nodeTiming, "idleTime", () => idleMs);
  const work = (ms: number) => {
    now += ms;
  };
  const idle = (ms: number) => {
    idleMs += ms;
    now += ms;
  };
  return { work, idle };
}

describe("the tick sampler", () => {
  it("schedules nothing under a light load", async (t) => {
    const { work, idle } = mockLoopTime(t);
    using _sampler = new TickSampler(
      () => assert.fail("no stall"),
      () => {},
    );
    const immediates = t.mock.method(globalThis, "setImmediate");
    const timers = t.mock.method(globalThis, "setTimeout");
    for (let query = 0; query < 200; query++) {
      markActivity("dns", "query");
      work(1);
      await nextTick();
      idle(50);
    }
    assert.deepEqual([immediates.mock.callCount(), timers.mock.callCount()], [0, 0]);
  });

  it("reports a long tick that consists of many short activities", async (t) => {
    const { work, idle } = mockLoopTime(t);
    const stalls: EventLoopStall[] = [];
    using _sampler = new TickSampler(
      (stall) => void stalls.push(stall),
      () => {},
    );
    idle(500);
    for (let request = 0; request < 200; request++) {
      markActivity("route", `/${request}`);
      work(0.5);
    }
    for (let tick = 0; tick < 10; tick++) await nextTick();
    assert.deepEqual(
      stalls.map(({ totalMs, cause }) => [Math.round(totalMs), cause]),
      [[100, "many short activities"]],
    );
  });

  it("keeps sampling after the process pauses while an activity wakes it", async (t) => {
    let now = performance.now();
    t.mock.method(performance, "now", () => {
      now += 300;
      return now;
    });
    using sampler = new TickSampler(
      () => {},
      () => {},
    );
    await nextTick();
    markActivity("job", "paused");
    sampler.poll();
    await nextTick();
    assert.equal(getCurrentActivity().kind, "unknown");
  });
});

describe("the stall log", () => {
  function setUp(): {
    lines: string[];
    clock: ManualClock;
    log: (cause: string, parts: Partial<EventLoopStall>) => void;
  } {
    const lines: string[] = [];
    const write = (level: string) => (_: string, fields: Record<string, unknown>) =>
      lines.push(`${level} ${fields["cause"]} ${fields["suppressed"] ?? 0}`);
    const clock = new ManualClock();
    const logger = { info: write("info"), warn: write("warn") } as unknown as Logger;
    const listener = createStallLogger(logger, clock);
    const log = (cause: string, { workMs = 0, gcMs = 0, offCpuMs = 0 }): void => {
      const totalMs = workMs + gcMs + offCpuMs;
      listener({ totalMs, workMs, gcMs, markingMs: 0, offCpuMs, cause, causeMs: totalMs });
    };
    return { lines, clock, log };
  }

  it("names garbage collection or the scheduler only for severe stalls", () => {
    const { lines, log } = setUp();
    log("a", { workMs: 5, gcMs: 100 });
    log("a", { workMs: 5, gcMs: 600 });
    log("a", { workMs: 5, offCpuMs: 600 });
    assert.deepEqual(lines, ["warn garbage collection 0", "warn process not running 0"]);
  });

  it("logs a cause once per interval unless the stall is much longer", () => {
    const { lines, clock, log } = setUp();
    for (let count = 0; count < 100; count++) log("a", { workMs: 60 });
    log("a", { workMs: 200 });
    clock.advanceTo(clock.now() + STALL_LOG_INTERVAL_MS);
    log("a", { workMs: 60 });
    assert.deepEqual(lines, ["info a 0", "info a 99", "info a 0"]);
  });

  it("logs a bounded number of causes per interval", () => {
    const { lines, log } = setUp();
    for (let count = 0; count < 100; count++) log(`route /${count}`, { workMs: 60 });
    assert.equal(lines.length, 5);
  });
});
