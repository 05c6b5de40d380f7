import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import {
  getDataIndex,
  hasChangedSince,
  isUnknownIndexError,
  precedesEpoch,
} from "../../../../src/server/reads/bare-index.ts";
import { StateStore } from "../../../../src/server/state/index.ts";

/** Returns a store that was recovered at index 10, and the first index of its new epoch. */
function recover() {
  const state = new StateStore({ pause: async () => undefined });
  state.beginEpoch("cluster.1", 10);
  return { state, start: state.lastIndex };
}

describe("an index without an epoch", () => {
  it("is raised to the start of the epoch for older rows", () => {
    const { state, start } = recover();
    const raised = [5, start].map((index) => getDataIndex(state, { index, value: null }));
    assert.deepEqual(raised, [start, undefined]);
  });

  it("belongs to the previous epoch if it is below that start", () => {
    const { state, start } = recover();
    assert.deepEqual([precedesEpoch(state, start - 1), precedesEpoch(state, start)], [true, false]);
  });

  it("ends a blocking query if it is outdated or discarded, or has seen no data", () => {
    const { state, start } = recover();
    const selectEnded = (index: number) =>
      [1, 4, 5, 8, 11, start].filter((sent) =>
        hasChangedSince(state, sent, { index, shown: 8, value: null }),
      );
    assert.deepEqual(selectEnded(5), [1, 4, 11]);
    assert.deepEqual(selectEnded(1), [1, 11]);
  });

  it("is not dropped because of another conflict", () => {
    assert.equal(isUnknownIndexError(new KvorumError("conflict", "Other")), false);
  });
});
