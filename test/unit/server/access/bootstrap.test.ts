import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { until } from "../../../support/until.ts";
import { createServerConfig, READ, TestCluster, WRITE } from "../cluster.ts";

describe("ACL bootstrap", () => {
  it("succeeds only once under concurrent requests", async () => {
    const access = {
      ...createServerConfig(1).access,
      enabled: true,
      defaultPolicy: "deny",
    } as const;
    await using cluster = await TestCluster.start(1, { access });
    const { backend, state } = cluster.leader;
    await until("the built-in tokens exist", () => state.acl.list("aclTokens").value.length > 0);

    const results = await Promise.allSettled(
      [1, 2, 3].map(() => backend.call("Acl.Bootstrap", { options: WRITE })),
    );

    const errors = results
      .filter((one) => one.status === "rejected")
      .map(({ reason }) => String(reason));
    assert.equal(errors.length, 2);
    for (const reason of errors)
      assert.match(reason, /ACL bootstrap no longer allowed \(reset index: [1-9]\d*\)/);
    const [created] = results.flatMap((one) =>
      one.status === "fulfilled" ? (one.value.rows.aclTokens ?? []) : [],
    );
    const { value } = await backend.call("Acl.Read", {
      table: "aclTokens",
      by: "all",
      of: "",
      options: { ...READ, token: created?.secretId ?? "" },
    });
    assert.equal(
      value.rows.aclTokens?.filter(({ legacyType }) => legacyType === "management").length,
      1,
    );
  });
});
