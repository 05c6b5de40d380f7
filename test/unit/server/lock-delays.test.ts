import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import { MAX_LOCK_DELAYS } from "../../../src/server/limits.ts";
import { isLockDelayed } from "../../../src/server/locks/recovery-delay.ts";
import { DELAY_OF_ALL_LOCKS, encodeCommand } from "../../../src/server/state/index.ts";
import { StateEventPublisher } from "../../../src/server/state-events.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { OTHER, SESSION, StoreHarness } from "./state/harness.ts";

const KEY = utf8ToByteString("jobs/nightly");

/** Starts a delay of 15 s on one server, and loads its snapshot on another after 5 s. */
async function transferDelay(clock: ManualClock, version: number): Promise<StateEventPublisher> {
  const source = new StateEventPublisher({ clock });
  source.state.apply(1, encodeCommand({ type: "version.raise", body: { version } }, version));
  source.lockDelays.hold(KEY, 15e9);
  clock.advanceTo(5_000);
  const chunks = [...source.state.snapshot().chunks()];
  const target = new StateEventPublisher({ clock });
  await target.state.restore(async () => chunks.shift() ?? new Uint8Array(), { index: 1 });
  return target;
}

describe("a lock delay", () => {
  it("continues for its remaining time on a server that loads a snapshot", async () => {
    const clock = new ManualClock();
    const { lockDelays } = await transferDelay(clock, 6);
    clock.advanceTo(14_999);
    assert.equal(lockDelays.isDelayed(KEY), true);
    clock.advanceTo(15_000);
    assert.equal(lockDelays.isDelayed(KEY), false);
  });

  it("stays out of a snapshot that servers of log version 5 must read", async () => {
    const { lockDelays } = await transferDelay(new ManualClock(), 5);
    assert.equal(lockDelays.isDelayed(KEY), false);
  });

  it("lasts until its later end if it is extended, whatever expires meanwhile", () => {
    const clock = new ManualClock();
    const { lockDelays } = new StateEventPublisher({ clock });
    lockDelays.hold(KEY, 5e9);
    lockDelays.hold(KEY, 15e9);
    clock.advanceTo(10_000);
    lockDelays.hold(utf8ToByteString("other"), 1e9);
    assert.equal(lockDelays.isDelayed(KEY), true);
  });

  it("is not the one to give way in a full table if another ends sooner", () => {
    const { lockDelays } = new StateEventPublisher({ clock: new ManualClock() });
    lockDelays.hold(KEY, 15e9);
    for (let at = 0; at < MAX_LOCK_DELAYS; at++) lockDelays.hold(utf8ToByteString(`${at}`), 1e9);
    assert.equal(lockDelays.isDelayed(KEY), true);
  });

  for (const [name, delayedKey] of [
    ["its key", KEY],
    ["all keys", DELAY_OF_ALL_LOCKS.key],
  ] as const)
    it(`of ${name} refuses every session but the key's holder`, () => {
      const bench = new StoreHarness();
      bench.node();
      bench.session({ nodeChecks: [] });
      bench.lock("jobs/nightly");
      const { lockDelays } = new StateEventPublisher({ clock: new ManualClock() });
      const listRefused = () =>
        [SESSION, OTHER].filter((session) =>
          isLockDelayed({ lockDelays, state: bench.store } as ServerContext, { key: KEY, session }),
        );
      assert.deepEqual(listRefused(), []);
      lockDelays.hold(delayedKey, 15e9);
      assert.deepEqual(listRefused(), [OTHER]);
    });
});
