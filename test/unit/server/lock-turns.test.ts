import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Deadlines } from "../../../src/cluster/rpc/index.ts";
import { EMPTY_BYTES } from "../../../src/lib/util/byte-string.ts";
import type { KvEntry } from "../../../src/model/index.ts";
import { lockHoldBackMs, lockTurnMs } from "../../../src/server/limits.ts";
import { LockTurns, type LockWait } from "../../../src/server/lock-turns.ts";
import { HandClock } from "../../support/hand-clock.ts";

const entry = (session: string, lockIndex: number): KvEntry => ({
  key: EMPTY_BYTES,
  value: EMPTY_BYTES,
  flags: 0n,
  lockIndex,
  session,
  createIndex: 1,
  modifyIndex: 2,
});

function turnsWith(waiting: number): {
  readonly clock: HandClock;
  readonly turns: LockTurns;
  readonly told: number[];
  look(value: unknown): readonly boolean[];
} {
  const clock = new HandClock();
  const turns = new LockTurns({ clock, deadlines: new Deadlines(clock) });
  const waits = Array.from({ length: waiting }, () => turns.begin(entry("a", 1)) as LockWait);
  const told: number[] = [];
  clock.turn(1);
  return { clock, turns, told, look: (value) => waits.map((wait, at) => turns.holdsBack(wait, value, () => told.push(at))) };
}

describe("a lock that many wait for", () => {
  it("is offered to who waited longest; the others hear a moment later", () => {
    const { clock, told, look } = turnsWith(3);
    assert.deepEqual(look(entry("", 1)), [false, true, true]);
    clock.turn(lockTurnMs);
    assert.deepEqual(told, []);
    clock.turn(1 + lockTurnMs);
    assert.deepEqual(told, [1, 2]);
  });

  it("that changes hands all the time is told of in time", () => {
    const { clock, told, look } = turnsWith(1);
    for (let at = 0; at * 10 < lockHoldBackMs; at++) {
      clock.turn(1 + at * 10);
      assert.deepEqual(look(entry("b", 2 + at)), [true]);
    }
    clock.turn(lockHoldBackMs);
    assert.deepEqual(told, []);
    clock.turn(1 + lockHoldBackMs);
    assert.deepEqual(told, [0]);
    assert.deepEqual(look(entry("c", 99)), [false]);
  });

  it("holds nothing else back: a value of its holder, or that the key is gone", () => {
    const { turns, look } = turnsWith(2);
    assert.deepEqual(look(entry("a", 1)), [false, false]);
    assert.deepEqual(look(undefined), [false, false]);
    for (const value of [undefined, [], entry("", 1), entry("", 0)]) assert.equal(turns.begin(value), undefined);
  });

  it("is not taken again by who gave it back before the other has tried, or its time is over", async () => {
    for (const tries of [true, false]) {
      const { clock, turns, look } = turnsWith(1);
      const free = entry("", 1);
      look(free);
      turns.gaveBack(free, "a");
      let goes = false;
      const waited = turns.turnOf("a", free)?.then(() => {
        goes = true;
      });
      await Promise.resolve();
      assert.equal(goes, false);
      if (tries) assert.equal(turns.turnOf("b", free), undefined);
      else clock.turn(1 + lockTurnMs);
      await waited;
    }
  });
});
