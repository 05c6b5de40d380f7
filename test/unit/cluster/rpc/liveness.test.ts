import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FRAME_KIND } from "../../../../src/cluster/rpc/frames.ts";
import { DeadlineScheduler } from "../../../../src/cluster/rpc/index.ts";
import {
  HeartbeatReceiver,
  HeartbeatSender,
  SilenceMonitor,
} from "../../../../src/cluster/rpc/liveness.ts";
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

  it("pings an unused connection every 20 s, and gives it up without an answer", () => {
    const { clock, listSent, monitor, deaths } = startMonitor(() => false);
    clock.advanceTo(20_000);
    monitor.recordData();
    clock.advanceTo(60_000);
    assert.deepEqual([listSent("ping"), deaths], [[20_000, 40_000, 42_000, 44_000], [46_000]]);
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

describe("HeartbeatSender", () => {
  it("sends only while it is started and the server is in contact with its leader", () => {
    const end = createEnd();
    const sender = new HeartbeatSender(end, () => ({
      isInContact: () => ![1_500, 2_000].includes(end.clock.now()),
      reportOnTracker: () => undefined,
    }));
    end.clock.advanceTo(700);
    sender.start([""]);
    sender.start(["a"]);
    end.clock.advanceTo(2_600);
    sender.stop();
    end.clock.advanceTo(5_000);
    assert.deepEqual(end.listSent("heartbeat"), [700, 1_000, 2_500]);
    assert.deepEqual(end.listSent("contactLost"), [1_500]);
  });
});

describe("HeartbeatReceiver", () => {
  it("subscribes once, unsubscribes after 5 s without a caller, and subscribes again", () => {
    const end = createEnd();
    const receiver = new HeartbeatReceiver(end);
    for (let now = 0; now <= 8_000; now += 500) {
      end.clock.advanceTo(now);
      if (now <= 1_000 || now === 8_000) receiver.follow(() => {});
      receiver.receive([now]);
    }
    assert.deepEqual(end.listSent("startHeartbeats"), [0, 8_000]);
    assert.deepEqual(end.listSent("stopHeartbeats"), [6_000]);
  });

  it("subscribes again only for another tracker", () => {
    const end = createEnd();
    const receiver = new HeartbeatReceiver(end);
    for (const [at, tracker] of ["a", "a", "b"].entries()) {
      end.clock.advanceTo(at);
      receiver.followTracker(tracker);
      receiver.follow(() => {});
    }
    assert.deepEqual(end.listSent("startHeartbeats"), [0, 2]);
  });

  for (const [cause, intervalMs, ageMs] of [
    ["a growing delay", 555, 1_000],
    ["the drift of a clock", 502, 0],
  ] as const)
    it(`adds ${ageMs} ms to the age of a heartbeat for ${cause}`, () => {
      const end = createEnd();
      const receiver = new HeartbeatReceiver(end);
      for (let count = 0; count <= 20; count++) {
        end.clock.advanceTo(count * intervalMs);
        receiver.receive([70_000 + count * 500]);
      }
      assert.equal(Math.round(end.clock.now() - (receiver.follow(() => {}) ?? 0)), ageMs);
    });

  it("rejects a heartbeat without a time", () => {
    assert.throws(() => new HeartbeatReceiver(createEnd()).receive(["soon"]), { code: "corrupt" });
  });
});
