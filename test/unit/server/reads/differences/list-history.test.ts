import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DEFAULT_READ_OPTIONS } from "../../../../../src/model/index.ts";
import {
  LIST_HISTORY_IDLE_MS,
  MAX_RETAINED_LIST_STATES,
  MAX_WATCHER_DELAY_MS,
} from "../../../../../src/server/reads/differences/limits.ts";
import { ListHistories } from "../../../../../src/server/reads/differences/list-histories.ts";
import { StateStore } from "../../../../../src/server/state/index.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";

function setUp() {
  const clock = new ManualClock();
  const store = new StateStore({ pause: async () => undefined });
  const histories = new ListHistories(store, clock);
  const request = { prefix: "k/", options: DEFAULT_READ_OPTIONS };
  const history = histories.open({ method: "KV.List", request: request as never });
  return { clock, store, histories, history };
}

describe("the history of a list", () => {
  it("reads the list once for each change, and retains a bounded number of states", () => {
    const { store, histories, history } = setUp();
    for (let change = 0; change < 2 * MAX_RETAINED_LIST_STATES; change++) {
      store.hub.changedKey("k/a");
      assert.equal(history.readPresent(), history.readPresent());
      histories.account(history);
    }
    const serials = history.states.map(({ serial }) => serial);
    assert.deepEqual(
      [serials.length, serials.at(-1)],
      [MAX_RETAINED_LIST_STATES, 2 * MAX_RETAINED_LIST_STATES],
    );
  });

  it("stops watching a list that no agent reads", () => {
    const { clock, store, history } = setUp();
    void history.readPresent();
    assert.equal(store.hub.watched, 1);
    clock.advanceTo(2 * LIST_HISTORY_IDLE_MS);
    assert.equal(store.hub.watched, 0);
  });

  it("answers one change to 5,000 agents at once, and spaces the responses to further ones", () => {
    const { clock, history } = setUp();
    const reserve = (count: number) =>
      Math.max(...Array.from({ length: count }, () => history.reserveResponse()));
    assert.deepEqual([reserve(5_000), reserve(2_000)], [0, 1_000]);
    assert.equal(reserve(20_000), MAX_WATCHER_DELAY_MS);
    clock.advanceTo(10_000);
    assert.equal(reserve(5_000), 0);
  });
});
