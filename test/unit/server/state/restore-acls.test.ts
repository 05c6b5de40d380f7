import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  ANONYMOUS_TOKEN_ID,
  LOG_VERSION,
  MANAGEMENT_POLICY_ID,
} from "../../../../src/model/index.ts";
import { isOwnPast } from "../../../../src/server/state/restore/acls.ts";
import { listRows, type RestoreOptions } from "../../../../src/server/state/restore/context.ts";
import { applyRestoreRules } from "../../../../src/server/state/restore/rules.ts";
import { WATCH_TOPICS } from "../../../../src/server/state/topics.ts";
import { StoreHarness } from "./harness.ts";

/** Returns tables with a token, a receiver and a notice for each ID. */
function createTables(...ids: string[]) {
  const { tables } = new StoreHarness().store;
  const indexes = { createIndex: 1, modifyIndex: 1 };
  const links = { policies: [], roles: [], serviceIdentities: [], nodeIdentities: [] };
  for (const id of ids) {
    const row = { id, name: id, secretId: `secret-${id}`, authMethod: "", ...links, ...indexes };
    for (const table of ["aclTokens", "receivers", "notices"] as const)
      tables.objects.put(table, row as never);
  }
  return tables;
}

function restore(acls: NonNullable<RestoreOptions["acls"]>, callerTokenId: string) {
  const [current, restored] = [createTables("new", ANONYMOUS_TOKEN_ID), createTables("revoked")];
  const management = { id: MANAGEMENT_POLICY_ID, name: "global-management" };
  current.objects.put("aclPolicies", management as never);
  current.indexes.rows.set(WATCH_TOPICS.aclBootstrap, 7);
  const options = { current, restored, index: 100, callerTokenId, acls, logVersion: LOG_VERSION };
  for (const _ of applyRestoreRules(options));
  const listIds = (table: "aclTokens" | "aclPolicies" | "receivers" | "notices") =>
    listRows(restored, table).map(({ id }) => id);
  return { restored, listIds };
}

describe("the tables after a restore", () => {
  it("have the current tokens and notices, and the receivers of both states", () => {
    const { listIds } = restore("current", "new");
    assert.deepEqual(listIds("aclTokens"), [ANONYMOUS_TOKEN_ID, "new"]);
    assert.deepEqual(listIds("notices"), [ANONYMOUS_TOKEN_ID, "new"]);
    assert.deepEqual(listIds("receivers"), [ANONYMOUS_TOKEN_ID, "new", "revoked"]);
  });

  it("have the backup's tokens on request, and the caller's as a management token", () => {
    const { restored, listIds } = restore("backup", "new");
    assert.deepEqual(listIds("aclTokens"), ["new", "revoked"]);
    assert.deepEqual(listIds("aclPolicies"), [MANAGEMENT_POLICY_ID]);
    assert.equal(restored.objects.rows.aclTokens.get("new")?.policies[0]?.id, MANAGEMENT_POLICY_ID);
  });

  it("give the anonymous token nothing, and allow no second bootstrap", () => {
    const { restored, listIds } = restore("backup", ANONYMOUS_TOKEN_ID);
    assert.deepEqual(listIds("aclTokens"), ["revoked"]);
    assert.equal(restored.indexes.rows.get(WATCH_TOPICS.aclBootstrap), 7);
  });
});

describe("a cluster's own past", () => {
  it("has its own snapshots, and those of its origin up to the copied index", () => {
    const cluster = { id: "own", origin: { clusterId: "first", index: 10 } };
    const snapshots = [
      { clusterId: "own", index: 99 },
      { clusterId: "first", index: 10 },
      { clusterId: "first", index: 11 },
      { clusterId: "other", index: 1 },
    ];
    const verdicts = snapshots.map((snapshot) => isOwnPast(cluster as never, snapshot));
    assert.deepEqual(verdicts, [true, true, false, false]);
  });
});
