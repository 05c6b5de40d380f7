import assert from "node:assert/strict";
import { waitForAbort } from "../../../../src/lib/util/async/abort.ts";
import { LOG_VERSION, UPGRADE_HOLD_KEY } from "../../../../src/model/index.ts";
import { Api } from "../api.ts";
import { defineCases } from "../cases.ts";
import type { Feature, SavedSnapshot, World } from "../interfaces.ts";

const RULE = "a held upgrade";
const countHeld = defineCases(RULE, ["held-upgrade"]);

const HOLD_PATH = `kv/${UPGRADE_HOLD_KEY}`;
const RESTORE_EVERY_MS = 30_000;
const WITHIN_MS = 120_000;

/** Holds the upgrade until the faults have ended. No restore or recovery may finalize it. */
export const heldUpgradeFeature: Feature = {
  name: "held-upgrade",
  share: 0,
  requires: ["old-version"],
  create(world, random) {
    const api = new Api(world, random);
    let isHeld = false;
    let beforeHold: SavedSnapshot | undefined;
    const restoreWithoutHold = async (): Promise<boolean> => {
      assert.ok(beforeHold !== undefined, "a healthy cluster saves a snapshot");
      const { outcome } = await world.restoreSnapshot(random.pick(world.agents), beforeHold);
      return outcome === "ok";
    };
    return {
      async setUp() {
        if (world.plan.restores) beforeHold = await world.saveSnapshot(random.pick(world.agents));
        await api.put(HOLD_PATH, "yes");
        isHeld = true;
      },
      onApplied({ name }, { clusterVersion }) {
        if (!isHeld) return;
        countHeld();
        if (clusterVersion >= LOG_VERSION) world.scheduler.fail(RULE, `${name} has finalized it`);
      },
      async run(signal) {
        if (world.plan.restores)
          world.repeatFault("restores without the hold", RESTORE_EVERY_MS, restoreWithoutHold);
        await waitForAbort(signal);
        await api.expect(HOLD_PATH, "0.Key", UPGRADE_HOLD_KEY, WITHIN_MS);
        isHeld = false;
        await endUpgradeHold(world);
      },
    };
  },
};

export async function endUpgradeHold(world: World): Promise<void> {
  const deleteHold = async (): Promise<boolean> =>
    (await world.leader()?.http("DELETE", `/v1/${HOLD_PATH}`))?.status === 200;
  assert.ok(await world.until(deleteHold, WITHIN_MS), "the hold can be deleted");
}
