import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { dispatchFrame } from "../../../../src/cluster/rpc/dispatch.ts";
import { FRAME_KIND } from "../../../../src/cluster/rpc/frames.ts";
import { HeartbeatReceiver, HeartbeatSender } from "../../../../src/cluster/rpc/heartbeats.ts";
import { DeadlineScheduler } from "../../../../src/cluster/rpc/index.ts";
import { MAX_HEARTBEATS_PER_TICK } from "../../../../src/cluster/rpc/limits.ts";
import { decodeMsgpack } from "../../../../src/lib/util/encoding/msgpack.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

/** Returns a send queue that records its frames. */
function createOutbox(clock: ManualClock) {
  const frames: { readonly kind: number; readonly at: number; readonly fields: number[] }[] = [];
  const list = (name: keyof typeof FRAME_KIND) =>
    frames.filter(({ kind }) => kind === FRAME_KIND[name]);
  return {
    urgent(kind: number, body: Uint8Array): void {
      frames.push({ kind, at: clock.now(), fields: decodeMsgpack(body) as number[] });
    },
    list,
    listTimes: (name: keyof typeof FRAME_KIND) => list(name).map(({ at }) => at),
  };
}

describe("HeartbeatSender", () => {
  function createSender(isInContact = (_now: number) => true) {
    const clock = new ManualClock();
    const sender = new HeartbeatSender(clock, new DeadlineScheduler(clock));
    sender.source = {
      isInContact: () => isInContact(clock.now()),
      reportOnTracker: (tracker) => [tracker, 1, "", 0],
    };
    return { clock, sender };
  }

  it("sends only to a subscriber, and only in contact with its leader", () => {
    const { clock, sender } = createSender((now) => now !== 1_500 && now !== 2_000);
    const outbox = createOutbox(clock);
    clock.advanceTo(700);
    sender.start(outbox, [0, ""]);
    sender.start(outbox, [0, "a"]);
    clock.advanceTo(2_600);
    sender.stop(outbox);
    clock.advanceTo(5_000);
    assert.deepEqual(
      outbox.list("heartbeat").map(({ fields }) => fields),
      [
        [700, 500],
        [1_000, 500, ["a", 1, "", 0]],
        [2_500, 500, ["a", 1, "", 0]],
      ],
    );
    assert.deepEqual(outbox.listTimes("contactLost"), [1_500]);
  });

  it("keeps to its limit and to the announced intervals while subscribers come and go [slow]", () => {
    const { clock, sender } = createSender();
    const outboxes = Array.from({ length: 3 * MAX_HEARTBEATS_PER_TICK }, () => createOutbox(clock));
    for (const [at, outbox] of outboxes.entries()) {
      clock.advanceTo(2 * at + 1);
      sender.start(outbox, [0, ""]);
    }
    for (const outbox of outboxes.slice(0, 100)) sender.stop(outbox);
    clock.advanceTo(9_000);
    const times = outboxes.flatMap((outbox) => outbox.listTimes("heartbeat"));
    for (let tick = 500; tick <= 9_000; tick += 500)
      assert.ok(times.filter((at) => at === tick).length <= MAX_HEARTBEATS_PER_TICK);
    for (const outbox of outboxes.slice(100)) {
      const sent = outbox.list("heartbeat");
      for (const [number, { at, fields }] of sent.entries())
        assert.ok((sent[number + 1]?.at ?? 9_000) <= at + (fields[1] ?? 0));
      assert.equal(sent.at(-1)?.fields[1], 1_500);
    }
  });
});

describe("HeartbeatReceiver", () => {
  function createReceiver() {
    const clock = new ManualClock();
    const outbox = createOutbox(clock);
    return { clock, outbox, receiver: new HeartbeatReceiver(clock, outbox) };
  }

  it("subscribes once, unsubscribes some seconds after its last caller, and subscribes again", () => {
    const { clock, outbox, receiver } = createReceiver();
    for (let now = 0; now <= 8_000; now += 500) {
      clock.advanceTo(now);
      if (now <= 1_000 || now === 8_000) receiver.follow(() => {});
      receiver.receive([now, 500]);
    }
    assert.deepEqual(outbox.listTimes("startHeartbeats"), [0, 8_000]);
    assert.deepEqual(outbox.listTimes("stopHeartbeats"), [6_500]);
  });

  it("subscribes with a frame that a server without heartbeats ignores", () => {
    const { outbox, receiver } = createReceiver();
    receiver.followTracker("a");
    const { kind, fields } = outbox.list("startHeartbeats")[0] ?? assert.fail();
    assert.equal(dispatchFrame({} as never, kind, fields), false);
  });

  it("subscribes again only for another tracker, and not if heartbeats are rare", () => {
    const { clock, outbox, receiver } = createReceiver();
    for (const [at, tracker] of ["a", "a", "b"].entries()) {
      clock.advanceTo(at);
      receiver.followTracker(tracker);
      receiver.follow(() => {});
    }
    receiver.receive([0, 1_000]);
    receiver.followTracker("c");
    assert.deepEqual(outbox.listTimes("startHeartbeats"), [0, 2]);
  });

  for (const [cause, gapMs, remainingMs] of [
    ["a growing delay", 555, -400],
    ["the drift of a clock", 502, 600],
  ] as const)
    it(`has ${remainingMs} ms left for the next heartbeat after ${cause}`, () => {
      const { clock, receiver } = createReceiver();
      for (let count = 0; count <= 20; count++) {
        clock.advanceTo(count * gapMs);
        receiver.receive([70_000 + count * 500, 500]);
      }
      assert.equal(Math.round(receiver.remainingMs), remainingMs);
    });

  it("rejects a heartbeat without a time", () => {
    assert.throws(() => createReceiver().receiver.receive(["soon", 500]), { code: "corrupt" });
  });
});
