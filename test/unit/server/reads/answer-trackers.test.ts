import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DeadlineScheduler } from "../../../../src/cluster/rpc/index.ts";
import { INVALIDATION_WAIT_MS } from "../../../../src/model/index.ts";
import { MAX_TRACKED_ANSWERS_PER_AGENT as LIMIT } from "../../../../src/server/limits.ts";
import { AnswerTracker, type TrackedAnswer } from "../../../../src/server/reads/answer-tracker.ts";
import { WatchHub, WatchSet } from "../../../../src/server/state/watch.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

function setUp() {
  const clock = new ManualClock();
  const hub = new WatchHub();
  const all = new Set<TrackedAnswer>();
  const tracker = new AnswerTracker("t", {
    deadlines: new DeadlineScheduler(clock),
    wall: () => 0,
    findToken: () => undefined,
    getAclIndex: () => 0,
    all,
    onClose() {},
  });
  const track = (id: number, secrets: readonly string[] = []): boolean => {
    const watch = new WatchSet();
    watch.add(hub, "topic", `service ${id}`);
    return tracker.track(id, watch, secrets);
  };
  const change = (id: number): void => {
    hub.changedTopic(`service ${id}`);
    hub.flush();
  };
  return { clock, hub, all, tracker, track, change };
}

describe("a server's tracker of an agent's answers", () => {
  it("reports an answer once for many changes, until the agent acknowledges it", () => {
    const { tracker, track, change, hub } = setUp();
    track(7);
    for (const _ of [1, 2, 3]) change(7);
    tracker.acknowledge(0);
    assert.deepEqual(tracker.listPending(), { sequence: 1, ids: [7] });
    tracker.acknowledge(1);
    assert.deepEqual([tracker.listPending().ids, hub.watched], [[], 0]);
  });

  it("invalidates the oldest answer at its limit", () => {
    const { tracker, track, all } = setUp();
    for (let id = 0; id <= LIMIT; id++) track(id);
    assert.deepEqual([all.size, tracker.listPending().ids], [LIMIT, [0]]);
  });

  it("frees everything if the agent collects no invalidations, or is gone", () => {
    for (const isFlooded of [true, false]) {
      const { clock, tracker, track, all, hub } = setUp();
      for (let id = 0; id <= (isFlooded ? 2 * LIMIT : 0); id++) track(id);
      if (!isFlooded) clock.advanceTo(2 * INVALIDATION_WAIT_MS);
      assert.deepEqual([tracker.isClosed, all.size, hub.watched], [true, 0, 0]);
    }
  });

  it("tracks nothing for a token that is not stored", () => {
    assert.equal(setUp().track(1, ["signed"]), false);
  });
});
