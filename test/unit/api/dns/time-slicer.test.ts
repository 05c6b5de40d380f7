import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { TIME_SLICE_MS } from "../../../../src/api/dns/limits.ts";
import { DnsTimeSlicer } from "../../../../src/api/dns/time-slicer.ts";
import type { Clock, MonotonicMs } from "../../../../src/lib/platform/index.ts";

describe("DnsTimeSlicer", () => {
  it("shares one time slice and resumes deferred connections in FIFO order", () => {
    let now = 0;
    const soon: (() => void)[] = [];
    const clock = {
      now: () => now as MonotonicMs,
      soon: (run: () => void) => soon.push(run),
    } as unknown as Clock;
    const slicer = new DnsTimeSlicer(clock);
    const done: string[] = [];
    /** Simulates a connection whose messages each take half a time slice. */
    const connection = (name: string, messages: number): (() => void) => {
      let left = messages;
      const work = (): void => {
        for (; left > 0; left--) {
          if (!slicer.hasTime()) return slicer.defer(work);
          done.push(name);
          now += TIME_SLICE_MS / 2;
        }
      };
      return work;
    };

    for (const begin of [connection("a", 3), connection("b", 1), connection("c", 2)]) begin();
    const perTick = [done.splice(0)];
    for (let run = soon.shift(); run !== undefined; run = soon.shift()) {
      run();
      if (done.length > 0) perTick.push(done.splice(0));
    }

    assert.deepEqual(perTick, [
      ["a", "a"],
      ["a", "b"],
      ["c", "c"],
    ]);
  });
});
