import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { deriveRecoveryEpoch, isEpochReplacedBy } from "../../../../src/cluster/raft/epoch.ts";

const recover = (epoch: string, seed = "seed"): string => deriveRecoveryEpoch(epoch, seed, false);

describe("the epoch of a log", () => {
  it("is replaced by a later recovery of its cluster, and not the reverse", () => {
    for (const epoch of ["", "aa.0", "aa.9.ff"]) {
      assert.equal(isEpochReplacedBy(epoch, recover(epoch)), true);
      assert.equal(isEpochReplacedBy(recover(epoch), epoch), false);
    }
  });

  it("is not replaced by the recovery of another cluster", () => {
    for (const [own, other] of [
      ["aa.0", "bb.0"],
      ["", "bb.0"],
      ["aa.0", ""],
    ] as const)
      assert.equal(isEpochReplacedBy(own, recover(other)), false);
  });

  it("is not replaced by a rival or a repeated recovery", () => {
    const epoch = recover("aa.0");
    const rival = recover("aa.0", "other");
    assert.notEqual(rival, epoch);
    assert.equal(isEpochReplacedBy(epoch, rival), false);
    assert.equal(deriveRecoveryEpoch(epoch, "other", true), rival);
  });
});
