import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { downgradeCommandBody } from "../../../../src/server/state/downgrade.ts";

describe("downgradeCommandBody", () => {
  const task = {
    id: "t",
    status: { state: "running", extra: 1 },
    networks: [{ networkId: "n", extra: 2 }],
  };
  const batch = {
    changes: [
      { table: "tasks", put: task },
      { table: "nodes", put: task },
      { table: "tasks", delete: "u" },
    ],
  };

  it("removes a newer field only from rows of the table that declares the field, and does not modify the input", () => {
    const original = structuredClone(batch);
    const result = downgradeCommandBody("swarm.write", batch, 1, {
      "tasks/networks.extra": [2, "omit"],
    });
    const stripped = { table: "tasks", put: { ...task, networks: [{ networkId: "n" }] } };
    assert.deepEqual(result, { changes: [stripped, ...batch.changes.slice(1)] });
    assert.deepEqual(batch, original);
  });

  it("applies a task status field's downgrade policy to status reports too", () => {
    const result = downgradeCommandBody("swarm.report", { reports: [{ status: task.status }] }, 1, {
      "tasks/status.extra": [2, "omit"],
    });
    assert.deepEqual(result, { reports: [{ status: { state: "running" } }] });
  });

  it('preserves a field when its policy is "keep" or every server supports it', () => {
    assert.deepEqual(
      downgradeCommandBody("swarm.write", batch, 1, { "tasks/status.extra": [2, "keep"] }),
      batch,
    );
    assert.deepEqual(
      downgradeCommandBody("swarm.write", batch, 2, { "tasks/status.extra": [2, "reject"] }),
      batch,
    );
  });

  it("rejects a write only when it sets the newer field or value", () => {
    const fields = {
      "txn/ops.verb=move": [2, "reject"],
      "txn/ops.labels.*.extra": [2, "reject"],
    } as const;
    const compatible = { ops: [{ verb: "set", labels: { a: {} } }] };
    assert.deepEqual(downgradeCommandBody("txn", compatible, 1, fields), compatible);
    for (const op of [{ verb: "move" }, { verb: "set", labels: { a: { extra: false } } }]) {
      assert.throws(() => downgradeCommandBody("txn", { ops: [op] }, 1, fields), {
        code: "unavailable",
        message: /older version/,
      });
    }
  });
});
