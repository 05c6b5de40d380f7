import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FRAME_KIND } from "../../../../src/cluster/rpc/frames.ts";
import { DeadlineScheduler } from "../../../../src/cluster/rpc/index.ts";
import { SilenceMonitor } from "../../../../src/cluster/rpc/silence-monitor.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

/** Returns the options of one end of a connection, and the times at which it has sent frames. */
function createEnd() {
  const clock = new ManualClock();
  const frames: { readonly kind: number; readonly at: number }[] = [];
  return {
    clock,
    deadlines: new DeadlineScheduler(clock),
    outbox: { urgent: (kind: number) => void frames.push({ kind, at: clock.now() }) },
    listSent: (name: keyof typeof FRAME_KIND) =>
      frames.filter(({ kind }) => kind === FRAME_KIND[name]).map(({ at }) => at),
  };
}

describe("SilenceMonitor", () => {
  function startMonitor(isInUse: () => boolean) {
    const end = createEnd();
    const deaths: number[] = [];
    const onDead = (): void => void deaths.push(end.clock.now());
    const monitor = new SilenceMonitor({ ...end, isInUse, onCheck: () => {}, onDead });
    return { ...end, monitor, deaths };
  }

  it("gives up a connection that is in use after 8 s of silence", () => {
    const { clock, listSent, deaths } = startMonitor(() => true);
    clock.advanceTo(60_000);
    assert.deepEqual([listSent("ping"), deaths], [[2_000, 4_000, 6_000], [8_000]]);
  });

  it("pings an unused connection every minute, and gives it up without an answer", () => {
    const { clock, listSent, monitor, deaths } = startMonitor(() => false);
    clock.advanceTo(60_000);
    monitor.recordData();
    clock.advanceTo(180_000);
    assert.deepEqual([listSent("ping"), deaths], [[60_000, 120_000, 122_000, 124_000], [126_000]]);
  });

  it("gives the peer time to answer when a long silent connection comes into use", () => {
    let isInUse = false;
    const { clock, deaths } = startMonitor(() => isInUse);
    clock.advanceTo(15_000);
    isInUse = true;
    clock.advanceTo(60_000);
    assert.deepEqual(deaths, [22_000]);
  });
});
