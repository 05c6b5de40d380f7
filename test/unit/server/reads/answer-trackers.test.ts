import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DeadlineScheduler } from "../../../../src/cluster/rpc/index.ts";
import { INVALIDATION_WAIT_MS } from "../../../../src/model/index.ts";
import { MAX_TRACKED_ANSWERS_PER_AGENT as LIMIT } from "../../../../src/server/limits.ts";
import { AnswerTracker, type TrackedAnswer } from "../../../../src/server/reads/answer-tracker.ts";
import { AnswerTrackers } from "../../../../src/server/reads/answer-trackers.ts";
import { WatchHub, WatchSet } from "../../../../src/server/state/watch.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { READ } from "../../cluster/rpc/helpers.ts";
import { key, StoreHarness } from "../state/harness.ts";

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

describe("a server's report on a tracker in a heartbeat", () => {
  async function trackKey() {
    const clock = new ManualClock();
    const harness = new StoreHarness();
    const condition = { replica: "complete", lastContactMs: 30, hasApplied: () => true };
    const trackers = new AnswerTrackers({
      platform: { clock, random: { int: () => 0, bytes: (count) => new Uint8Array(count) } },
      raft: { isInContact: () => true } as never,
      rpc: { deadlines: new DeadlineScheduler(clock) },
      state: harness.store,
      hasAcls: false,
      getCondition: () => condition as never,
    });
    const floor = { index: 0 };
    const { tracker } = await trackers.renew({ tracker: "", acknowledged: 0, floor });
    const watch = new WatchSet();
    harness.store.kv.get(key("k"), watch);
    trackers.track({ ...READ, tracking: { tracker, id: 1 } }, watch);
    return {
      harness,
      condition,
      tracker,
      report: (name = tracker) => trackers.reportUnchanged(name),
      acknowledge: () => trackers.renew({ tracker, acknowledged: 1, floor }),
    };
  }

  it("has the present index while the answers are unchanged", async () => {
    const { harness, tracker, report } = await trackKey();
    harness.set("other");
    assert.deepEqual(report(), [tracker, harness.store.lastIndex, "", 30]);
  });

  it("is omitted until the agent has acknowledged an invalidation", async () => {
    const { harness, report, acknowledge } = await trackKey();
    harness.set("k");
    assert.equal(report(), undefined);
    await acknowledge();
    assert.notEqual(report(), undefined);
  });

  it("is omitted for an unknown tracker, and by an incomplete replica", async () => {
    const { condition, report } = await trackKey();
    assert.equal(report("unknown"), undefined);
    condition.replica = "partial";
    assert.equal(report(), undefined);
  });
});
