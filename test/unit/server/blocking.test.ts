import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DeadlineScheduler } from "../../../src/cluster/rpc/index.ts";
import type { Clock, MonotonicMs } from "../../../src/lib/platform/index.ts";
import type { ByteString } from "../../../src/lib/util/byte-string.ts";
import { BlockingQueryManager } from "../../../src/server/blocking.ts";
import { WATCH_NOTIFY_TIME_SLICE_MS } from "../../../src/server/limits.ts";
import { FairLockNotifier } from "../../../src/server/lock-handover.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { StoreHarness } from "./state/harness.ts";

describe("BlockingQueryManager", () => {
  it("ends a slice after the woken query that uses it up", () => {
    const state = new StoreHarness();
    state.set("key");
    const turns: (() => void)[] = [];
    let now = 0;
    const timers = new ManualClock();
    const clock: Clock = {
      now: () => now as MonotonicMs,
      wall: () => timers.wall(),
      after: (ms, run) => timers.after(ms, run),
      soon: (run) => turns.push(run),
    };
    using deadlines = new DeadlineScheduler(timers);
    const blocking = new BlockingQueryManager({
      deadlines,
      locks: new FairLockNotifier({ clock, deadlines }),
      clock,
      random: { int: () => 0, bytes: (count) => new Uint8Array(count) },
      waiting: { set: () => undefined },
      generation: () => 0,
      defaultWaitMs: 60_000,
      maxWaitMs: 60_000,
    });
    for (let count = 0; count < 30; count++)
      blocking.wait({
        minIndex: state.store.lastIndex,
        waitMs: 60_000,
        requirement: undefined,
        onCancel: undefined,
        read: (watch) => {
          now += WATCH_NOTIFY_TIME_SLICE_MS / 2;
          return state.store.kv.get("key" as ByteString, watch);
        },
      });

    state.set("key", "changed");
    for (let waiting = 28; waiting >= 0; waiting -= 2) {
      turns.shift()?.();
      assert.equal(blocking.size, waiting);
    }
  });
});
