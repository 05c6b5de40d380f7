import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DeadlineScheduler } from "../../../../src/cluster/rpc/deadlines.ts";
import { FrameReader } from "../../../../src/cluster/rpc/frame-reader.ts";
import { FRAME_KIND } from "../../../../src/cluster/rpc/frames.ts";
import { MAX_FRAME_BYTES, WATCH_WINDOW_CALLS } from "../../../../src/cluster/rpc/limits.ts";
import { OutgoingCalls } from "../../../../src/cluster/rpc/outgoing-calls.ts";
import { RpcSendQueue } from "../../../../src/cluster/rpc/send-queue.ts";
import { CancelledError } from "../../../../src/lib/util/errors.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { READ } from "./helpers.ts";

type Start = (calls: OutgoingCalls, onCancel: (cancel: () => void) => void) => Promise<unknown>;

const startCall =
  (bytes: number): Start =>
  (calls, onCancel) =>
    calls.call("KV.Get", { key: "k".repeat(bytes), options: READ }, { timeoutMs: 1_000, onCancel });

const REQUESTS: Readonly<Record<string, readonly [kind: number, Start]>> = {
  "a small call": [FRAME_KIND.call, startCall(1)],
  "a call in parts": [FRAME_KIND.call, startCall(20 * MAX_FRAME_BYTES)],
  "a download": [FRAME_KIND.open, (calls, onCancel) => calls.download({ options: READ }, onCancel)],
};

/** Creates the calls of a connection that is full after every write, and records its frames. */
function createCalls() {
  const received: number[] = [];
  const reader = new FrameReader(MAX_FRAME_BYTES, (kind) => received.push(kind));
  const outbox = new RpcSendQueue({
    write: (bytes) => {
      reader.push(Buffer.from(bytes), false);
      return false;
    },
  });
  const clock = new ManualClock();
  const calls = new OutgoingCalls(outbox, new DeadlineScheduler(clock), clock);
  /** Returns the kinds of the frames that were queued since the last call. */
  const drain = (): number[] => {
    while (outbox.urgentBytes + outbox.bulkBytes > 0) outbox.drained();
    return received.splice(0);
  };
  return { calls, drain };
}

describe("a burst of blocking queries", () => {
  it("waits for the peer, behind other calls, and drops those that are canceled", async () => {
    const { calls, drain } = createCalls();
    const cancels: (() => void)[] = [];
    const options = { timeoutMs: 1_000, onCancel: (run: () => void) => cancels.push(run) };
    const request = { key: "k", options: { ...READ, minIndex: 1 } };
    const watches = Array.from({ length: WATCH_WINDOW_CALLS + 10 }, () =>
      calls.call("KV.Get", request, options),
    );
    const barriers = 2;
    assert.equal(drain().length, WATCH_WINDOW_CALLS + barriers);
    cancels.at(-1)?.();
    await assert.rejects(watches.at(-1) ?? assert.fail(), CancelledError);
    void calls.call("KV.Get", { key: "k", options: READ }, options);
    assert.deepEqual(drain(), [FRAME_KIND.call]);
    const firstBarrierId = WATCH_WINDOW_CALLS / 2 + 1;
    calls.replied(firstBarrierId, "leader", false);
    await new Promise(setImmediate);
    assert.equal(drain().length, 9);
  });
});

describe("a cancellation", () => {
  for (const [name, [kind, start]] of Object.entries(REQUESTS))
    it(`arrives after ${name} that is still queued`, async () => {
      const { calls, drain } = createCalls();
      let cancel = (): void => undefined;
      const result = start(calls, (run) => {
        cancel = run;
      });
      cancel();
      await assert.rejects(result, CancelledError);
      assert.deepEqual(drain(), [kind, FRAME_KIND.cancel]);
    });
});
