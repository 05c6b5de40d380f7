import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Applier } from "../../../../src/cluster/raft/applier.ts";
import { LONG_COMMAND_TIME_SLICE_MS } from "../../../../src/cluster/raft/limits.ts";
import { asLogIndex } from "../../../../src/lib/util/ids.ts";

describe("the applier", () => {
  it("runs the parts of a long command for a whole time slice in each tick", () => {
    let parts = 0;
    const ticks: (() => void)[] = [];
    const appliedIndexes: number[] = [];
    const machine = {
      isApplying: false,
      applyPart() {
        this.isApplying = ++parts < 3 * LONG_COMMAND_TIME_SLICE_MS;
      },
      applied: (index: number) => appliedIndexes.push(index),
    };
    const options = {
      // Each part takes a millisecond.
      clock: { now: () => parts, soon: (run: () => void) => ticks.push(run) },
      machine,
      proposals: { applied: () => undefined },
      entryAt: () => ({ kind: "command", data: new Uint8Array(1) }),
      applied: () => undefined,
    };
    new Applier(options as never, asLogIndex(0)).commitTo(asLogIndex(1));
    for (const tick of ticks) tick();
    assert.deepEqual(appliedIndexes, [0, 0, 1]);
  });
});
