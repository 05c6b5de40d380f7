import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { WallClockMonitor } from "../../../../src/lib/platform/index.ts";
import { StaleTokenFinder } from "../../../../src/server/leader/access.ts";
import { TOKEN_EXPIRY_CONFIRMATION_MS } from "../../../../src/server/limits.ts";
import { encodeCommand, StateStore } from "../../../../src/server/state/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { putToken } from "./acl-store.ts";

const MINUTE_MS = 60_000;
const TTL_MS = 60 * MINUTE_MS;
const AHEAD_MS = 60 * 86_400_000;

/** A store with one token that lasts an hour, and the token cleanup of its leader. */
function createFixture(offsetAtCreationMs = 0) {
  const clock = new ManualClock();
  const state = new StateStore({ pause: async () => undefined });
  clock.wallOffsetMs = offsetAtCreationMs;
  const at = clock.wall();
  const changes = [putToken("t", { expiresAt: at + TTL_MS })];
  state.apply(1, encodeCommand({ type: "acl.write", body: { changes, whole: true, at } }));
  const finder = new StaleTokenFinder(state);
  let monitor = new WallClockMonitor(clock);
  const isStale = (): boolean => {
    const pass = finder.find(clock.wall(), monitor.createExpiryTest(TOKEN_EXPIRY_CONFIRMATION_MS));
    for (let step = pass.next(); ; step = pass.next()) if (step.done) return step.value.length > 0;
  };
  return {
    clock,
    elect: (): void => {
      monitor = new WallClockMonitor(clock);
    },
    /** Runs for up to `minutes`, and returns the minute in which the token is deleted, if any. */
    run: (minutes: number): number | undefined => {
      for (let minute = 0; minute < minutes; minute++) {
        if (isStale()) return clock.now() / MINUTE_MS;
        clock.advanceTo(clock.now() + MINUTE_MS);
      }
      return undefined;
    },
  };
}

describe("token cleanup", () => {
  it("deletes a token when it expires if the clock is right", () => {
    assert.equal(createFixture().run(200), 60);
  });

  for (const isNewLeader of [false, true])
    it(`keeps a valid token while ${isNewLeader ? "a new leader's clock is" : "the clock jumps"} ahead`, () => {
      const { clock, elect, run } = createFixture();
      assert.equal(run(5), undefined);
      clock.wallOffsetMs = AHEAD_MS;
      if (isNewLeader) elect();
      assert.equal(run(50), undefined);
      clock.wallOffsetMs = 0;
      assert.equal(run(200), 55 + 60);
    });

  it("deletes a token that a clock that was ahead created, after its lifetime", () => {
    const { clock, run } = createFixture(AHEAD_MS);
    clock.wallOffsetMs = 0;
    assert.equal(run(200), 60);
  });
});
