import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CONTENDED_IDLE_MS, FLOW_LEVELS } from "../../../../src/lib/platform/flow/levels.ts";
import { FairQueue, realClock } from "../../../../src/lib/platform/index.ts";
import { TIME_SLICE_MS } from "../../../../src/lib/platform/limits.ts";
import { toAsyncIterable, toPageStream } from "../../../../src/lib/util/page-stream.ts";
import {
  MIN_READ_STREAM_RETAINED_BYTES,
  READ_STREAM_GRACE_MS,
} from "../../../../src/server/limits.ts";
import { watchRetainedMemory } from "../../../../src/server/reads/large-reads.ts";
import { ReadStreamLimiter } from "../../../../src/server/reads/read-streams.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { TestLog } from "../../api/consul/scripted-backend.ts";
import { StoreHarness } from "../state/harness.ts";

const { capacity, maxIdleMs = 0, timeoutMs = 0 } = FLOW_LEVELS.streams;
const SHARE = capacity / 2;

/** A clock whose timers are manual and whose event-loop turns are real. */
class TurnClock extends ManualClock {
  override soon(run: () => void): void {
    realClock.soon(run);
  }
}

function setUp(stepMs = 0) {
  const clock = new TurnClock();
  const counts = { running: 0, steps: 0 };
  const running = { set: (count: number) => void Object.assign(counts, { running: count }) };
  const limiter = new ReadStreamLimiter({ clock, logger: new TestLog().logger, running });
  const open = (method = "a", retainsTooMuch = () => false) =>
    limiter.open(
      { caller: "", kind: method },
      function* () {
        for (;;) {
          clock.advanceTo(clock.now() + stepMs);
          yield ++counts.steps;
        }
      },
      retainsTooMuch,
    );
  const fill = async () => {
    const streams = Array.from({ length: SHARE }, () => open());
    await Promise.all(streams.map((stream) => stream.next()));
    return streams;
  };
  const wait = (ms: number) => clock.advanceTo(clock.now() + ms);
  return { clock, limiter, counts, open, fill, wait };
}

describe("ReadStreamLimiter", () => {
  it("prioritizes the oldest reads of a burst, without waiting for stalled clients [slow]", async () => {
    const { limiter, counts, open } = setUp();
    const readPages = async (count: number): Promise<number> => {
      const stream = open();
      for (let page = 0; page < count; page++) await stream.next();
      return counts.steps;
    };
    await Promise.all(Array.from({ length: 10 }, () => readPages(3)));
    const [first = 0] = await Promise.all(Array.from({ length: 100 }, () => readPages(40)));
    assert.ok(first < counts.steps / 5, `finished after ${first} of ${counts.steps} pages`);
    limiter.close();
  });

  it("ends only one stalled download for each that waits, and frees an unread one", async () => {
    const { clock, limiter, wait } = setUp();
    const queue = new FairQueue("downloads", clock);
    const open = async () => {
      const permit = await queue.acquire({ caller: "" });
      return toAsyncIterable(limiter.hold(permit, toPageStream(Readable.from(["a"]))));
    };
    const oldest = await open();
    const length = FLOW_LEVELS.downloads.capacity / 2 - 1;
    const others = await Promise.all(Array.from({ length }, open));
    const waiting = open();
    assert.equal(queue.load.waiting, 1);
    wait(CONTENDED_IDLE_MS);
    await assert.rejects(text(oldest), { code: "timeout" });
    for (const other of others) assert.equal(await text(other), "a");
    await (await waiting)[Symbol.asyncIterator]().return?.();
    assert.deepEqual(queue.load, { running: 0, waiting: 0 });
  });

  it("does not end an idle stream for another caller's burst", async () => {
    const { limiter, open, fill, wait } = setUp();
    await fill();
    using idle = limiter.open(
      { caller: "other" },
      () => [1, 2],
      () => false,
    );
    await idle.next();
    const burst = Promise.allSettled(Array.from({ length: 3 * SHARE }, () => open().next()));
    wait(CONTENDED_IDLE_MS);
    assert.equal(await idle.next(), 2);
    limiter.close();
    assert.ok((await burst).some(({ status }) => status === "rejected"));
  });

  it("runs one time slice of steps per turn, however many streams are reading", async () => {
    const { counts, fill } = setUp(1);
    const pages = fill();
    while (counts.steps === 0) await nextTurn();
    assert.equal(counts.steps, TIME_SLICE_MS);
    assert.equal((await pages).length, SHARE);
  });

  it("queues a stream until another ends, but does not delay other methods", async () => {
    const { counts, open, fill } = setUp();
    const [first, second] = await fill();
    const queued = open().next();
    assert.equal(await open("b").next(), SHARE + 1);
    assert.equal(counts.running, SHARE + 1);
    first?.[Symbol.dispose]();
    second?.[Symbol.dispose]();
    assert.equal(await queued, SHARE + 2);
    await assert.rejects(async () => first?.next(), { name: "CancelledError" });
  });

  it("ends a stream whose reader is idle, and sooner if another stream is waiting", async () => {
    const { counts, open, fill, wait } = setUp();
    const idle = open();
    await idle.next();
    wait(maxIdleMs - 1);
    assert.equal(counts.running, 1);
    wait(1);
    assert.equal(counts.running, 0);
    await assert.rejects(idle.next(), { code: "timeout" });

    await fill();
    const queued = open().next();
    wait(CONTENDED_IDLE_MS);
    assert.ok(await queued);
    assert.equal(counts.running, SHARE);
  });

  it("ends a stream once most of its data has been replaced, but not if data is added [slow]", async () => {
    const { open, wait } = setUp();
    const state = new StoreHarness();
    const value = "v".repeat(512 * 1024);
    const write = (prefix: string): void => {
      for (let at = 0; at < MIN_READ_STREAM_RETAINED_BYTES / value.length + 2; at++)
        state.set(`${prefix}${at}`, value);
    };
    write("a");
    const stream = open("a", watchRetainedMemory(state.store));
    await stream.next();
    write("b");
    wait(READ_STREAM_GRACE_MS);
    assert.equal(await stream.next(), 2);
    write("a");
    wait(READ_STREAM_GRACE_MS);
    await assert.rejects(stream.next(), /has been replaced/);
  });

  it("refuses a stream that has waited too long [slow]", async () => {
    const { open, fill, wait } = setUp();
    // A stream whose client waits for a page is not idle.
    for (const stream of await fill()) void stream.next();
    await Promise.resolve();
    const queued = open().next();
    wait(timeoutMs);
    await assert.rejects(queued, { code: "too-many-requests" });
  });
});
