import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LOG_VERSION } from "../../../../src/model/index.ts";
import { putMaintenance } from "../../../../src/server/state/tables/maintenance-rows.ts";
import { maintenanceSchema } from "../../../../src/server/state/tables/maintenance-table.ts";
import { WriteTx } from "../../../../src/server/state/tx.ts";
import { NO_STAMP } from "../../../../src/server/state/write-stamp.ts";
import { StoreHarness } from "./harness.ts";

describe("a stored maintenance", () => {
  it("is encoded like the row that another server has loaded from a snapshot", () => {
    const bench = new StoreHarness();
    bench.run("version.raise", { version: LOG_VERSION });
    bench.node();
    const target = { node: "n1", nodeId: "", serviceId: "", serviceName: "" };
    bench.run("catalog.maintain", { ...target, isActive: true, reason: "disk", hasAgent: true });
    const [row = assert.fail()] = bench.store.tables.maintenance.rows.valuesUnder("");

    const tx = new WriteTx(bench.store.tables, bench.index + 1, LOG_VERSION, NO_STAMP);
    putMaintenance(tx, { isFromBackup: true, ...row, isByAgent: false });
    const [stored] = bench.store.tables.maintenance.rows.valuesUnder("");
    assert.equal(JSON.stringify(stored), JSON.stringify(maintenanceSchema(stored, "")));
  });
});
