import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DeadlineScheduler } from "../../../src/cluster/rpc/index.ts";
import { type Clock, type MonotonicMs, TIME_SLICE_MS } from "../../../src/lib/platform/index.ts";
import type { ByteString } from "../../../src/lib/util/byte-string.ts";
import { WATCH_NOTIFY_ROWS_PER_SLICE } from "../../../src/server/limits.ts";
import { FairLockNotifier } from "../../../src/server/locks/lock-handover.ts";
import { BlockingQueryManager } from "../../../src/server/reads/blocking.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { StoreHarness } from "./state/harness.ts";

/** Wakes 30 queries of the given cost, and returns how many of them each turn answers. */
function countAnswersPerTurn(cost: { readonly ms: number; readonly rows: number }): number[] {
  const state = new StoreHarness();
  state.set("key");
  const value = { services: Array.from({ length: cost.rows }) };
  const turns: (() => void)[] = [];
  let now = 0;
  const timers = new ManualClock();
  const clock: Clock = {
    now: () => now as MonotonicMs,
    wall: () => timers.wall(),
    after: (ms, run) => timers.after(ms, run),
    soon: (run) => turns.push(run),
  };
  const deadlines = new DeadlineScheduler(timers);
  const blocking = new BlockingQueryManager({
    deadlines,
    locks: new FairLockNotifier({ clock, deadlines }),
    clock,
    random: { int: () => 0, bytes: (count) => new Uint8Array(count) },
    waiting: { set: () => undefined },
    state: state.store,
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
        now += cost.ms;
        return { ...state.store.kv.get("key" as ByteString, watch), value };
      },
    });

  state.set("key", "changed");
  const answers: number[] = [];
  while (blocking.size > 0) {
    const waiting = blocking.size;
    (turns.shift() ?? assert.fail("no turn is scheduled"))();
    answers.push(waiting - blocking.size);
  }
  return answers;
}

/** Returns a function that starts to watch the key `key`, and adds the outcome to `outcomes`. */
function createWatchers(state: StoreHarness) {
  const clock = new ManualClock();
  const deadlines = new DeadlineScheduler(clock);
  const soon: (() => void)[] = [];
  const blocking = new BlockingQueryManager({
    deadlines,
    locks: new FairLockNotifier({ clock, deadlines }),
    clock: { now: () => clock.now(), soon: (run: () => void) => soon.push(run) } as never,
    random: { int: () => 0, bytes: (count) => new Uint8Array(count) },
    waiting: { set: () => undefined },
    state: state.store,
    defaultWaitMs: 60_000,
    maxWaitMs: 60_000,
  });
  const outcomes: unknown[] = [];
  const watch = (minIndex: number, requirement?: "leadership" | "contact"): void =>
    blocking
      .wait({
        minIndex,
        waitMs: 60_000,
        requirement,
        onCancel: undefined,
        read: (set) => state.store.kv.get("key" as ByteString, set),
      })
      .on(
        ({ value }) => outcomes.push(value?.value),
        (error) => outcomes.push(`${requirement}: ${(error as Error).message}`),
      );
  const settle = (): unknown[] => {
    for (const run of soon.splice(0)) run();
    return outcomes.splice(0);
  };
  return { blocking, watch, settle };
}

describe("BlockingQueryManager", () => {
  it("answers at once if the key has changed since the index, and otherwise at each change", () => {
    const state = new StoreHarness();
    for (const value of ["old", "missed"]) state.set("key", value);
    const { watch, settle } = createWatchers(state);
    watch(state.index - 1);
    assert.deepEqual(settle(), ["missed"]);
    for (const value of ["first", "second"]) {
      watch(state.index);
      assert.deepEqual(settle(), []);
      state.set("key", value);
      assert.deepEqual(settle(), [value]);
    }
  });

  it("fails only the queries that rely on a lost leadership", () => {
    const state = new StoreHarness();
    state.set("key");
    const { blocking, watch, settle } = createWatchers(state);
    for (const requirement of ["leadership", "contact", undefined] as const)
      watch(state.index, requirement);
    blocking.failWaiters("leadership");
    assert.deepEqual([settle(), blocking.size], [["leadership: Leadership lost while waiting"], 2]);
  });

  it("ends a slice after the woken query that uses up its time", () => {
    const answers = countAnswersPerTurn({ ms: TIME_SLICE_MS / 2, rows: 0 });
    assert.deepEqual(answers, Array(15).fill(2));
  });

  it("ends a slice when its results have many rows left to encode", () => {
    const answers = countAnswersPerTurn({ ms: 0, rows: WATCH_NOTIFY_ROWS_PER_SLICE / 2 });
    assert.deepEqual(answers, Array(15).fill(2));
  });

  it("answers cheap queries in one slice", () => {
    assert.deepEqual(countAnswersPerTurn({ ms: 0, rows: 10 }), [30]);
  });
});
