import assert from "node:assert/strict";
import { it } from "node:test";
import { AGENT_SILENCE_MS, SWEEP_INTERVAL_MS } from "../../../../src/server/consumers/limits.ts";
import { ConsumerTracker } from "../../../../src/server/consumers/tracker.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { StoreHarness } from "../state/harness.ts";

it("forgets the watches of an agent that has left, but not those of one that has failed", () => {
  const clock = new ManualClock();
  const harness = new StoreHarness();
  harness.node("failed");
  using tracker = new ConsumerTracker({ clock, state: harness.store, isAlone: () => false });
  const Inputs = [{ Kind: "key", Name: "a", InUse: 0, Seen: 0 }] as const;
  const consumers = (["env", "watch"] as const).map((Kind) => {
    return { id: Kind, isSilent: false, report: { Kind, Name: Kind, Instance: "", Inputs } };
  });
  const options = { datacenter: "", token: "" };
  for (const node of ["failed", "left"])
    void tracker.report({
      node,
      run: node,
      sequence: 1,
      consumers: consumers.map((it) => ({ ...it, id: `${node} ${it.id}` })),
      turns: [],
      options,
    });
  clock.advanceTo(clock.now() + AGENT_SILENCE_MS + 2 * SWEEP_INTERVAL_MS);
  assert.deepEqual(
    tracker.describe().map(({ Node, Kind, State }) => `${Node} ${Kind} ${State}`),
    ["failed env no-contact", "failed watch no-contact", "left env no-contact"],
  );
});
