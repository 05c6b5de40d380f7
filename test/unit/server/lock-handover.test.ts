import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DeadlineScheduler } from "../../../src/cluster/rpc/index.ts";
import { EMPTY_BYTES } from "../../../src/lib/util/byte-string.ts";
import type { KvEntry } from "../../../src/model/index.ts";
import { LOCK_HANDOVER_GRACE_MS, MAX_LOCK_NOTIFY_DELAY_MS } from "../../../src/server/limits.ts";
import { FairLockNotifier, type LockWaiter } from "../../../src/server/locks/lock-handover.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const entry = (session: string, lockIndex: number): KvEntry => ({
  key: EMPTY_BYTES,
  value: EMPTY_BYTES,
  flags: 0n,
  lockIndex,
  session,
  createIndex: 1,
  modifyIndex: 2,
});

function createHandover(waiting: number): {
  readonly clock: ManualClock;
  readonly turns: FairLockNotifier;
  readonly told: number[];
  look(value: unknown): readonly boolean[];
} {
  const clock = new ManualClock();
  const turns = new FairLockNotifier({ clock, deadlines: new DeadlineScheduler(clock) });
  const waits = Array.from({ length: waiting }, () => turns.begin(entry("a", 1)) as LockWaiter);
  const reported: number[] = [];
  clock.advanceTo(1);
  return {
    clock,
    turns,
    told: reported,
    look: (value) =>
      waits.map((wait, at) => turns.deferNotification(wait, value, () => reported.push(at))),
  };
}

describe("FairLockNotifier", () => {
  it("notifies the longest-waiting client first and the remaining waiters after a delay", () => {
    const { clock, told: reported, look } = createHandover(3);
    assert.deepEqual(look(entry("", 1)), [false, true, true]);
    clock.advanceTo(LOCK_HANDOVER_GRACE_MS);
    assert.deepEqual(reported, []);
    clock.advanceTo(1 + LOCK_HANDOVER_GRACE_MS);
    assert.deepEqual(reported, [1, 2]);
  });

  it("bounds the notification delay when the lock keeps changing hands", () => {
    const { clock, told: reported, look } = createHandover(1);
    for (let at = 0; at * 10 < MAX_LOCK_NOTIFY_DELAY_MS; at++) {
      clock.advanceTo(1 + at * 10);
      assert.deepEqual(look(entry("b", 2 + at)), [true]);
    }
    clock.advanceTo(MAX_LOCK_NOTIFY_DELAY_MS);
    assert.deepEqual(reported, []);
    clock.advanceTo(1 + MAX_LOCK_NOTIFY_DELAY_MS);
    assert.deepEqual(reported, [0]);
    assert.deepEqual(look(entry("c", 99)), [false]);
  });

  it("notifies waiters immediately when the holder changes the value or the key is deleted", () => {
    const { turns, look } = createHandover(2);
    assert.deepEqual(look(entry("a", 1)), [false, false]);
    assert.deepEqual(look(undefined), [false, false]);
    for (const value of [undefined, [], entry("", 1), entry("", 0)])
      assert.equal(turns.begin(value), undefined);
  });

  it("blocks the previous holder until a waiter attempts to acquire the lock or the grace period expires", async () => {
    for (const tries of [true, false]) {
      const { clock, turns, look } = createHandover(1);
      const free = entry("", 1);
      look(free);
      turns.recordRelease(free, "a");
      let resumed = false;
      const waited = turns.waitForTurn("a", free)?.then(() => {
        resumed = true;
      });
      await Promise.resolve();
      assert.equal(resumed, false);
      if (tries) assert.equal(turns.waitForTurn("b", free), undefined);
      else clock.advanceTo(1 + LOCK_HANDOVER_GRACE_MS);
      await waited;
    }
  });
});
