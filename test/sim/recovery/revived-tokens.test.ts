import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { REVIVED_TOKENS_NOTICE } from "../../../src/model/index.ts";
import { runSite, type Site } from "./site.ts";

const WITH_ACLS = { featureNames: ["acls"] };

/** Creates two tokens, and deletes one of them after the returned time. */
async function revokeToken({ client, world }: Site) {
  const create = async (Description: string) => {
    const body = { Description, Policies: [{ Name: "global-management" }] };
    const created = await client.http("PUT", "/v1/acl/token", { body });
    return created.json<{ AccessorID: string; SecretID: string }>();
  };
  const [revoked, kept] = [await create("leaked"), await create("kept")];
  await world.scheduler.sleep(1_000);
  const atMs = world.leader()?.run?.process.wall();
  await world.scheduler.sleep(1_000);
  await client.http("DELETE", `/v1/acl/token/${revoked.AccessorID}`);
  await world.scheduler.sleep(1_000);
  const checkOutput = (output: string): void => {
    assert.ok(output.includes(`${revoked.AccessorID} (global-management) leaked`), output);
    assert.ok(!output.includes(revoked.SecretID) && !output.includes(kept.AccessorID), output);
  };
  return { atMs, checkOutput };
}

describe("a recovery that undoes the deletion of a token [slow]", () => {
  it("lists the token in its plan, and when it is carried out", () =>
    runSite(WITH_ACLS, async (site) => {
      const { atMs, checkOutput } = await revokeToken(site);
      const [server] = site.servers;
      const plan = await site.modules.runRecover(site.world, server, { atMs });
      assert.equal(plan.outcome, "unconfirmed");
      checkOutput(plan.output);
      checkOutput(await site.recover(server, "done", { atMs }));
      await site.checkRecovered();
    }));

  it("lists the token on a stopped server", () =>
    runSite(WITH_ACLS, async (site) => {
      const { atMs, checkOutput } = await revokeToken(site);
      site.kill(...site.servers);
      checkOutput(await site.recoverStopped(site.servers[0], atMs));
    }));

  it("warns if the deletion may be among the writes of lost servers", () =>
    runSite(WITH_ACLS, async (site) => {
      site.kill(...site.servers);
      assert.ok((await site.recoverStopped(site.servers[0])).includes(REVIVED_TOKENS_NOTICE));
    }));
});
