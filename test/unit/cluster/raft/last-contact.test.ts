import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LastContactTracker } from "../../../../src/cluster/raft/last-contact.ts";

function createTracker(maxSilenceMs = Number.POSITIVE_INFINITY) {
  const clock = { ms: 0, now: () => clock.ms };
  const tracker = new LastContactTracker(clock as never);
  const announce = (ms: number, commit: number, applied: number) => {
    clock.ms = ms;
    tracker.recordLeaderCommit(commit, applied, maxSilenceMs);
  };
  return { tracker, announce };
}

describe("the age of a follower's data", () => {
  it("is unknown until it has applied what a leader has committed", () => {
    const { tracker, announce } = createTracker();
    announce(100, 5, 0);
    assert.equal(tracker.getDataAgeMs(4), undefined);
    assert.equal(tracker.getDataAgeMs(5), 0);
  });

  it("includes a partition until the backlog is applied, although the leader is heard again", () => {
    const { tracker, announce } = createTracker();
    announce(100, 5, 5);
    announce(7_100, 50, 5);
    announce(7_200, 60, 20);
    assert.deepEqual(
      [49, 50, 60].map((applied) => tracker.getDataAgeMs(applied)),
      [7_100, 100, 0],
    );
  });

  it("is not renewed by the old messages that arrive when a partition ends", () => {
    const { tracker, announce } = createTracker(750);
    announce(100, 5, 5);
    announce(2_100, 5, 5);
    assert.equal(tracker.getDataAgeMs(5), 2_000);
    announce(2_600, 9, 9);
    announce(2_900, 9, 9);
    assert.equal(tracker.getDataAgeMs(9), 0);
  });

  it("stays bounded on a follower that keeps stalling", () => {
    const { tracker, announce } = createTracker(350);
    for (let commit = 1; commit <= 100; commit++) announce(commit * 400, commit, commit);
    assert.equal(tracker.getDataAgeMs(100), 400);
  });

  it("stays small on a follower that is always one entry behind", () => {
    const { tracker, announce } = createTracker();
    for (let commit = 1; commit <= 100; commit++) announce(commit * 10, commit, commit - 1);
    assert.equal(tracker.getDataAgeMs(99), 10);
  });
});
