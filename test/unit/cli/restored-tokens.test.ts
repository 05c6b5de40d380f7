import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MANAGEMENT_POLICY_ID, REVIVED_TOKENS_NOTICE } from "../../../src/model/index.ts";
import { type Exchange, kvorum, ScriptedAgent } from "./support.ts";

const LIST = "GET /v1/acl/tokens";
const RESTORE = { request: "PUT /v1/snapshot" };
const KEPT = { AccessorID: "a1", SecretID: "secret-1", Description: "kept" };

function list(...tokens: readonly object[]): Exchange {
  return { request: LIST, answer: JSON.stringify(tokens) };
}

/** Restores an empty file, and returns the standard error. */
async function restore(...script: readonly Exchange[]): Promise<string> {
  await using agent = await ScriptedAgent.start(script);
  const { code, out, err } = await kvorum(["snapshot", "restore", "/dev/null"], agent);
  assert.deepEqual([code, out, agent.pendingRequests], [0, "Restored snapshot\n", []]);
  return err;
}

describe("snapshot restore", () => {
  it("lists the tokens that come back, management tokens first and without secrets", async () => {
    const app = { AccessorID: "a2", SecretID: "secret-2", Description: "was secret-2" };
    const admin = { AccessorID: "a3", SecretID: "s3", Policies: [{ ID: MANAGEMENT_POLICY_ID }] };
    const err = await restore(list(KEPT), RESTORE, list(KEPT, app, admin));
    assert.match(err, /valid again.*\n {4}a3 \(global-management\)\n {4}a2 was <hidden>\n$/);
  });

  it("lists the tokens that are newer than the snapshot", async () => {
    const dns = { AccessorID: "a2", SecretID: "secret-2", Description: "dns" };
    const err = await restore(list(KEPT, dns), RESTORE, list(KEPT));
    assert.match(err, /^These newer ACL tokens no longer exist.*\n {4}a2 dns\n$/);
  });

  it("warns if the restore has removed the caller's token", async () => {
    const err = await restore(list(KEPT), RESTORE, { request: LIST, status: 403 });
    assert.equal(err, `${REVIVED_TOKENS_NOTICE}\n`);
  });

  it("prints no warning if it revives no token, or if ACLs are disabled", async () => {
    assert.equal(await restore(list(KEPT), RESTORE, list(KEPT)), "");
    assert.equal(await restore({ request: LIST, status: 401 }, RESTORE), "");
  });
});
