import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { MethodRequest, MethodResponse, PreparedQuery } from "../../../../src/model/index.ts";
import { AclEnforcer } from "../../../../src/server/access/access.ts";
import { filterVisibleRows, wereRowsFilteredOut } from "../../../../src/server/access/visible.ts";
import { READ } from "../cluster.ts";
import { applyAclChanges, createAclStore, putPolicy, putToken } from "./acl-store.ts";

const options = { ...READ, token: "secret of t" };

function createAccess(rules: string) {
  const state = createAclStore([putPolicy("p", rules), putToken("t", { policies: [{ id: "p" }] })]);
  const settings = {
    enabled: true,
    defaultPolicy: "deny",
    needsKeyList: false,
    datacenter: "",
  } as const;
  return { state, access: new AclEnforcer({ state, settings, wall: () => 0 }) };
}

describe("the ACL filters", () => {
  it("report a removed row at any depth, but not a redacted field", () => {
    const all = { token: "secret", meta: { a: 1 }, checks: [1, 2] };
    const edits = [{}, { token: "<hidden>" }, { checks: [1] }, { meta: null }];
    const results = edits.map((edit) => wereRowsFilteredOut({ ...all, ...edit }, all));
    assert.deepEqual(results, [false, false, true, true]);
  });

  it("return the same list if they remove nothing, so that its encoding is shared", () => {
    const rows = [1, 2];
    assert.equal(
      filterVisibleRows(rows, () => true),
      rows,
    );
  });

  it("show only readable services, and say that they hid others", () => {
    const { access } = createAccess('service "web" { policy = "read" }');
    const read = () => ({ index: 1, value: { web: [], db: [] } });
    const result = access.guard("Catalog.Services", { nodeMeta: {}, options }, read)();
    assert.deepEqual([result.value, result.filteredByAcls], [{ web: [] }, true]);
  });

  it("show named queries without their tokens, and hide unnamed ones", () => {
    const { access } = createAccess('query_prefix "" { policy = "read" }');
    const value = ["db", ""].map(
      (name) => ({ name, token: "s", template: { type: "" } }) as PreparedQuery,
    );
    const result = access.guard("Query.List", { options }, () => ({ index: 1, value }))();
    assert.deepEqual(result.value, [{ ...value[0], token: "<hidden>" }]);
  });

  it("deny a tenant access to a release that has objects outside its namespace", async () => {
    const { access } = createAccess('kubernetes_namespace "team" { policy = "read" }');
    const ID = "helm/team/shop";
    const describeRelease = async (ExceedsNamespace: boolean) => {
      const request = { target: ID, options } as MethodRequest<"Application.Describe">;
      const read = () => ({ value: { ID, ExceedsNamespace, Objects: [] } }) as never;
      return access.call("Application.Describe", request, read);
    };
    await assert.doesNotReject(describeRelease(false));
    await assert.rejects(describeRelease(true), { code: "permission-denied" });
  });

  it("leave a list of policies as it is", () => {
    const { access } = createAccess('acl = "read"');
    const value = { rows: { aclPolicies: [] } };
    const request = { options } as MethodRequest<"Acl.Read">;
    assert.equal(access.guard("Acl.Read", request, () => ({ index: 1, value }))().value, value);
  });

  it("withhold task logs from a token that loses access while it waits for them", async () => {
    const { access, state } = createAccess('operator = "read"');
    const request = { options } as unknown as MethodRequest<"Swarm.TakeLogs">;
    const logs = access.call("Swarm.TakeLogs", request, () => {
      applyAclChanges(state, [putPolicy("p")]);
      return {} as MethodResponse<"Swarm.TakeLogs">;
    });
    await assert.rejects(logs, { code: "permission-denied" });
  });
});
