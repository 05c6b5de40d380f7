import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { until } from "../../../support/until.ts";
import { configOf, READ, TestCluster, WRITE } from "../cluster.ts";

describe("the first token", () => {
  it("is made once, also when several ask at the same moment", async () => {
    const access = { ...configOf(1).access, enabled: true, defaultPolicy: "deny" } as const;
    await using cluster = await TestCluster.start(1, { access });
    const { backend, state } = cluster.leader;
    await until("what is always there has been made", () => state.acl.list("aclTokens").value.length > 0);

    const asked = await Promise.allSettled([1, 2, 3].map(() => backend.call("Acl.Bootstrap", { options: WRITE })));

    const refused = asked.filter((one) => one.status === "rejected").map(({ reason }) => String(reason));
    assert.equal(refused.length, 2);
    for (const reason of refused) assert.match(reason, /ACL bootstrap no longer allowed \(reset index: [1-9]\d*\)/);
    const [made] = asked.flatMap((one) => (one.status === "fulfilled" ? (one.value.rows.aclTokens ?? []) : []));
    const { value } = await backend.call("Acl.Read", { table: "aclTokens", by: "all", of: "", options: { ...READ, token: made?.secretId ?? "" } });
    assert.equal(value.rows.aclTokens?.filter(({ legacyType }) => legacyType === "management").length, 1);
  });
});
