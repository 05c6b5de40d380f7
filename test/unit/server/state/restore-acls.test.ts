import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  ANONYMOUS_TOKEN_ID,
  LOG_VERSION,
  MANAGEMENT_POLICY_ID,
} from "../../../../src/model/index.ts";
import {
  describeLineage,
  doAclsDescendFrom,
} from "../../../../src/server/state/restore/acl-history.ts";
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

function restore(acls: RestoreOptions["acls"], callerTokenId: string) {
  const [current, restored] = [createTables("new", ANONYMOUS_TOKEN_ID), createTables("revoked")];
  const management = { id: MANAGEMENT_POLICY_ID, name: "global-management" };
  current.objects.put("aclPolicies", management as never);
  current.indexes.rows.set(WATCH_TOPICS.aclBootstrap, 7);
  const options = {
    current,
    restored,
    index: 100,
    snapshotIndex: 50,
    callerTokenId,
    acls,
    logVersion: LOG_VERSION,
  };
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

  it("gain no token in a recovery of another timeline, but allow no second bootstrap", () => {
    const { restored, listIds } = restore(undefined, "new");
    assert.deepEqual(listIds("aclTokens"), ["revoked"]);
    assert.equal(restored.indexes.rows.get(WATCH_TOPICS.aclBootstrap), 7);
  });

  it("give the anonymous token nothing, and allow no second bootstrap", () => {
    const { restored, listIds } = restore("backup", ANONYMOUS_TOKEN_ID);
    assert.deepEqual(listIds("aclTokens"), ["revoked"]);
    assert.equal(restored.indexes.rows.get(WATCH_TOPICS.aclBootstrap), 7);
  });
});

type Tables = ReturnType<typeof createTables>;

/** Returns the tables of a cluster whose ACLs began at `aclStart`. */
function createCluster(id: string, aclStart: number, fields = {}): Tables {
  const tables = createTables(ANONYMOUS_TOKEN_ID);
  const anonymous = tables.objects.rows.aclTokens.get(ANONYMOUS_TOKEN_ID);
  tables.objects.put("aclTokens", { ...anonymous, createdAt: aclStart } as never);
  tables.objects.put("clusters", { id, spec: { Name: "default" }, ...fields } as never);
  return tables;
}

function restoreInto(current: Tables, restored: Tables, options: Partial<RestoreOptions>): Tables {
  const defaults = { index: 100, snapshotIndex: 50, callerTokenId: "", logVersion: LOG_VERSION };
  for (const _ of applyRestoreRules({ current, restored, ...defaults, ...options }));
  return restored;
}

describe("the ACLs of a cluster descend", () => {
  const production = () => createCluster("production", 1);
  const check = (current: Tables, snapshots: readonly (readonly [Tables, number])[]) =>
    snapshots.map(([tables, index]) => doAclsDescendFrom(current, describeLineage(tables, index)));

  it("from its own snapshots, and from those of an origin up to the copied index", () => {
    const current = createCluster("own", 1, { origin: { clusterId: "production", index: 10 } });
    const snapshots = [
      [createCluster("own", 1), 99],
      [production(), 10],
      [production(), 11],
      [createCluster("other", 1), 1],
    ] as const;
    assert.deepEqual(check(current, snapshots), [true, true, false, false]);
  });

  it("no longer from its own past once a copy of it has replaced them", () => {
    const staging = createCluster("staging", 1);
    const current = restoreInto(production(), staging, { acls: "backup" });
    const snapshots = [
      [production(), 99],
      [production(), 100],
      [createCluster("staging", 1), 50],
      [createCluster("staging", 1), 51],
    ] as const;
    assert.deepEqual(check(current, snapshots), [false, true, true, false]);

    const undone = restoreInto(current, production(), {
      acls: "backup",
      snapshotIndex: 99,
      index: 200,
    });
    assert.deepEqual(check(undone, snapshots), [true, false, false, false]);
  });

  it("from the snapshots before one without a cluster's name that has replaced them", () => {
    const current = restoreInto(production(), createCluster("", 1), { acls: "backup" });
    const snapshots = [49, 51].map((index) => [production(), index] as const);
    assert.deepEqual(check(current, snapshots), [true, false]);
  });

  it("from a snapshot without a cluster's name only if its ACLs began at the same moment", () => {
    const snapshots = [1, 2].map((start) => [createCluster("", start), 50] as const);
    assert.deepEqual(check(production(), [...snapshots, [createTables(), 50]]), [
      true,
      false,
      false,
    ]);
  });
});

describe("Kubernetes' objects after a restore", () => {
  const TOKEN_TYPE = "kubernetes.io/service-account-token";
  function createObjects(...ids: string[]): Tables {
    const tables = createTables();
    for (const id of ids) {
      const [kind, namespace, name] = id.split("/");
      const type = name === "token" ? TOKEN_TYPE : "Opaque";
      const object = { kind, type, metadata: { namespace, name } };
      tables.objects.put("resources", { id, object } as never);
    }
    return tables;
  }
  const revoked = ["ClusterRoleBinding//admin", "Secret/shop/token", "ServiceAccount/shop/ci"];
  const data = ["Namespace//shop", "Secret/shop/password"];

  for (const [acls, expected] of [
    ["current", [...data, "RoleBinding/shop/new"]],
    ["backup", [...data, ...revoked]],
  ] as const)
    it(`grant what the ${acls} ACLs' state does`, () => {
      const current = createObjects("RoleBinding/shop/new", "RoleBinding/later/new");
      const restored = restoreInto(current, createObjects(...data, ...revoked), { acls });
      assert.deepEqual(
        listRows(restored, "resources").map(({ id }) => id),
        [...expected].sort(),
      );
    });
});
