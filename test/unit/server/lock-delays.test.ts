import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import { encodeCommand } from "../../../src/server/state/index.ts";
import { StateEventPublisher } from "../../../src/server/state-events.ts";
import { ManualClock } from "../../support/manual-clock.ts";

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
});
