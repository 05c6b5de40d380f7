import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KEPT_ACLS_NOTE, REVIVED_TOKENS_NOTICE } from "../../../src/model/index.ts";
import type { WorldAgent } from "../world/interfaces.ts";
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
  const newer = await create("newer");
  /** Returns whether the revoked, the kept and the newer token are valid on a server. */
  const listValid = ({ running }: WorldAgent): boolean[] => {
    assert.ok(running !== undefined && "state" in running);
    const { acl } = running.state;
    return [revoked, kept, newer].map(({ AccessorID }) => !!acl.get("aclTokens", AccessorID).value);
  };
  const isReplicated = (): boolean => world.servers.every((server) => listValid(server)[2]);
  assert.ok(await world.until(isReplicated, 10_000), "every server has the newer token");
  return { atMs, checkOutput, listValid };
}

describe("a recovery that goes back behind the deletion of a token [slow]", () => {
  it("keeps the current tokens", () =>
    runSite(WITH_ACLS, async (site) => {
      const { atMs, listValid } = await revokeToken(site);
      const [server] = site.servers;
      const plan = await site.modules.runRecover(site.world, server, { atMs });
      assert.ok(plan.output.includes(KEPT_ACLS_NOTE), plan.output);
      await site.recover(server, "done", { atMs });
      await site.checkRecovered();
      assert.deepEqual(listValid(server), [false, true, true]);
    }));

  it("keeps the current tokens on a stopped server", () =>
    runSite(WITH_ACLS, async (site) => {
      const { atMs, listValid } = await revokeToken(site);
      const [server] = site.servers;
      site.kill(...site.servers);
      await site.recoverStopped(server, atMs);
      server.start();
      assert.ok(await site.world.until(() => site.world.leader() === server, 60_000));
      assert.deepEqual(listValid(server), [false, true, true]);
    }));
});

describe("a recovery that is asked to undo the deletion of a token [slow]", () => {
  it("lists the token in its plan, and when it is carried out", () =>
    runSite(WITH_ACLS, async (site) => {
      const { atMs, checkOutput } = await revokeToken(site);
      const [server] = site.servers;
      const plan = await site.modules.runRecover(site.world, server, { atMs, restoresAcls: true });
      assert.equal(plan.outcome, "unconfirmed");
      checkOutput(plan.output);
      checkOutput(await site.recover(server, "done", { atMs, restoresAcls: true }));
      await site.checkRecovered();
    }));

  it("lists the token on a stopped server", () =>
    runSite(WITH_ACLS, async (site) => {
      const { atMs, checkOutput } = await revokeToken(site);
      site.kill(...site.servers);
      checkOutput(await site.recoverStopped(site.servers[0], atMs, true));
    }));

  it("warns if the deletion may be among the writes of lost servers", () =>
    runSite(WITH_ACLS, async (site) => {
      site.kill(...site.servers);
      assert.ok((await site.recoverStopped(site.servers[0])).includes(REVIVED_TOKENS_NOTICE));
    }));
});
