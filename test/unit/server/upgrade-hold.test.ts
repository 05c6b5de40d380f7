import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LOG_VERSION, UPGRADE_HOLD_KEY } from "../../../src/model/index.ts";
import { endsUpgradeHold } from "../../../src/server/upgrade/hold.ts";

function endsHold(write: object, clusterVersion = LOG_VERSION - 1): boolean {
  const rows = new Map([[UPGRADE_HOLD_KEY, {}]]);
  const context = { state: { clusterVersion, tables: { kv: { rows } } } };
  return endsUpgradeHold(context as never, write as never);
}

describe("the hold of an unfinished upgrade", () => {
  it("is ended by each kind of delete that covers its key", () => {
    assert.ok(endsHold({ verb: "delete", key: UPGRADE_HOLD_KEY }));
    assert.ok(endsHold({ verb: "delete-cas", key: UPGRADE_HOLD_KEY }));
    assert.ok(endsHold({ verb: "delete-tree", prefix: "" }));
  });

  it("does not disturb other writes", () => {
    assert.ok(!endsHold({ verb: "set", key: UPGRADE_HOLD_KEY }));
    assert.ok(!endsHold({ verb: "delete", key: "app/color" }));
    assert.ok(!endsHold({ verb: "delete-tree", prefix: "app/" }));
  });

  it("is an ordinary key once the cluster has the current version", () => {
    assert.ok(!endsHold({ verb: "delete-tree", prefix: "" }, LOG_VERSION));
  });
});
