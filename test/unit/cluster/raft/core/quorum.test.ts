import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  computeQuorumValue,
  getQuorumSize,
  tallyVotes,
} from "../../../../../src/cluster/raft/core/quorum.ts";

describe("majority", () => {
  for (const [voters, needed] of [
    [1, 1],
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
    [6, 4],
    [7, 4],
  ] as const) {
    it(`of ${voters} is ${needed}`, () => assert.equal(getQuorumSize(voters), needed));
  }
});

describe("computeQuorumValue", () => {
  for (const [values, reached] of [
    [[], 0],
    [[7], 7],
    [[7, 3], 3],
    [[1, 2, 3], 2],
    [[9, 9, 0], 9],
    [[0, 0, 9], 0],
    [[4, 3, 2, 1], 2],
    [[5, 1, 4, 2, 3], 3],
    [[-1, -1, 5], -1],
  ] as const) {
    it(`of ${JSON.stringify(values)} is ${reached}`, () =>
      assert.equal(computeQuorumValue([...values], values.length), reached));
  }

  it("considers only the first `count` values", () =>
    assert.equal(computeQuorumValue([1, 2, 3, 99, 99, 99], 3), 2));

  it("returns the median for every permutation of five values", () => {
    const orders = (rest: readonly number[]): number[][] =>
      rest.length === 0
        ? [[]]
        : rest.flatMap((each, at) => orders(rest.toSpliced(at, 1)).map((tail) => [each, ...tail]));
    for (const order of orders([1, 2, 2, 4, 5])) assert.equal(computeQuorumValue(order, 5), 2);
  });
});

describe("tally (Raft paper §5.2)", () => {
  for (const [voters, granted, refused, outcome] of [
    [1, 1, 0, "won"],
    [3, 1, 0, "open"],
    [3, 2, 0, "won"],
    [3, 1, 1, "open"],
    [3, 1, 2, "lost"],
    [4, 2, 1, "open"],
    [4, 2, 2, "lost"],
    [5, 3, 2, "won"],
    [5, 2, 3, "lost"],
  ] as const) {
    it(`returns ${outcome} when ${granted} of ${voters} voters grant the vote and ${refused} reject it`, () =>
      assert.equal(tallyVotes(voters, granted, refused), outcome));
  }
});
