import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { TIME_SLICE_MS } from "../../../../src/lib/platform/limits.ts";
import {
  MAX_READ_STREAMS_PER_METHOD,
  MIN_READ_STREAM_RETAINED_BYTES,
  READ_STREAM_CONTENDED_IDLE_MS,
  READ_STREAM_GRACE_MS,
  READ_STREAM_IDLE_MS,
  READ_STREAM_QUEUE_MS,
} from "../../../../src/server/limits.ts";
import { watchRetainedMemory } from "../../../../src/server/reads/large-reads.ts";
import { ReadStreamLimiter } from "../../../../src/server/reads/read-streams.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { TestLog } from "../../api/consul/scripted-backend.ts";
import { StoreHarness } from "../state/harness.ts";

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
      method,
      function* () {
        for (;;) {
          clock.advanceTo(clock.now() + stepMs);
          yield ++counts.steps;
        }
      },
      retainsTooMuch,
    );
  const fill = () => Array.from({ length: MAX_READ_STREAMS_PER_METHOD }, () => open());
  const wait = (ms: number) => clock.advanceTo(clock.now() + ms);
  return { limiter, counts, open, fill, wait };
}

describe("ReadStreamLimiter", () => {
  it("prioritizes the oldest reads of a burst, without waiting for stalled clients", async () => {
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

  it("counts a consumer as idle only after the server has prepared its result", async () => {
    const { limiter, counts, wait } = setUp();
    let isPreparing = true;
    using stream = limiter.open(
      "a",
      () => [1, 2],
      () => false,
      () => isPreparing,
    );
    await stream.next();
    wait(2 * READ_STREAM_IDLE_MS);
    assert.equal(counts.running, 1);
    isPreparing = false;
    wait(READ_STREAM_IDLE_MS);
    await assert.rejects(stream.next(), { code: "timeout" });
  });

  it("runs one time slice of steps per turn, however many streams are reading", async () => {
    const { counts, fill } = setUp(1);
    const pages = Promise.all(fill().map((stream) => stream.next()));
    await nextTurn();
    assert.equal(counts.steps, TIME_SLICE_MS);
    assert.equal((await pages).length, MAX_READ_STREAMS_PER_METHOD);
  });

  it("queues a stream until another ends, but does not delay other methods", async () => {
    const { counts, open, fill } = setUp();
    const [first] = fill();
    const queued = open().next();
    assert.equal(await open("b").next(), 1);
    assert.equal(counts.running, MAX_READ_STREAMS_PER_METHOD + 1);
    first?.[Symbol.dispose]();
    assert.equal(await queued, 2);
    await assert.rejects(async () => first?.next(), { name: "CancelledError" });
  });

  it("ends a stream whose reader is idle, and sooner if another stream is waiting", async () => {
    const { counts, open, fill, wait } = setUp();
    const idle = open();
    await idle.next();
    wait(READ_STREAM_IDLE_MS - 1);
    assert.equal(counts.running, 1);
    wait(1);
    assert.equal(counts.running, 0);
    await assert.rejects(idle.next(), { code: "timeout" });

    await Promise.all(fill().map((stream) => stream.next()));
    const queued = open().next();
    wait(READ_STREAM_CONTENDED_IDLE_MS);
    assert.ok(await queued);
    assert.equal(counts.running, MAX_READ_STREAMS_PER_METHOD);
  });

  it("ends a stream once most of its data has been replaced, but not if data is added", async () => {
    const { open, wait } = setUp();
    const state = new StoreHarness();
    const value = "v".repeat(512 * 1024);
    const write = (prefix: string): void => {
      for (let at = 0; at < MIN_READ_STREAM_RETAINED_BYTES / value.length + 2; at++)
        state.set(`${prefix}${at}`, value);
    };
    write("a");
    const stream = open("a", watchRetainedMemory(state.store));
    write("b");
    wait(READ_STREAM_GRACE_MS);
    assert.equal(await stream.next(), 1);
    write("a");
    wait(READ_STREAM_GRACE_MS);
    await assert.rejects(stream.next(), /has been replaced/);
  });

  it("refuses a stream that has waited too long", async () => {
    const { open, fill, wait } = setUp();
    fill();
    const queued = open().next();
    wait(READ_STREAM_QUEUE_MS);
    await assert.rejects(queued, { code: "too-many-requests" });
  });
});
