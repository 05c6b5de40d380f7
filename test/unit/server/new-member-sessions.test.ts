import assert from "node:assert/strict";
import { it } from "node:test";
import { MemberReconciler } from "../../../src/server/leader/reconcile-members.ts";
import { TestCluster, WRITE } from "./cluster.ts";
import { session } from "./state/harness.ts";

it("creates a session for a live member that the leader has not registered yet", async (t) => {
  const { mock } = t.mock.method(MemberReconciler.prototype, "trigger", () => undefined);
  await using cluster = await TestCluster.start(1);
  const created = cluster.leader.backend.call("Session.Create", {
    session: session({ node: "s1", nodeChecks: ["serfHealth"] }),
    options: WRITE,
  });
  mock.restore();
  assert.match(await created, /^[0-9a-f-]{36}$/);
});
