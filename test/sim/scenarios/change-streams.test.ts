import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ChangeMirror } from "../../support/change-mirror.ts";
import { expectWithin, runScenario } from "./scenario.ts";

describe("a change stream", () => {
  for (const query of ["", "?stale"])
    it(`follows kv/a/${query} through crashes and cut-off servers with one listing [slow]`, () =>
      runScenario({ seed: 1, clients: 1 }, async (world) => {
        const client = world.getAgent(3);
        const servers = world.agents.slice(0, 3);
        const mirror = new ChangeMirror(`kv/a/${query}`);
        let writes = 0;
        const write = async (): Promise<void> => {
          await world.scheduler.sleep(6_000);
          const result = await world.leader()?.http("PUT", `/v1/kv/a/${++writes}`);
          assert.equal(result?.status, 200);
        };
        void client.follow(mirror, "");
        for (const server of servers) {
          const partition = world.partition([server], servers);
          await write();
          await expectWithin(world, 12_000, () => mirror.changes.length === writes);
          partition[Symbol.dispose]();
          await write();
        }
        for (const server of servers) {
          server.crash(false);
          await write();
          server.start();
          await write();
          await expectWithin(world, 1_000, () => mirror.changes.length === writes);
        }
        client.crash(false);
        await write();
        client.start();
        await write();
        void client.follow(mirror, "");
        await expectWithin(world, 1_000, () => mirror.isSynced);
        assert.deepEqual([mirror.resets, mirror.changes.length], [["start"], writes]);

        for (const server of servers) server.crash(false);
        await expectWithin(world, 30_000, () => mirror.status === 500);
      }));

  it("applies grants, revocations, and the deletion and expiry of its token [slow]", () =>
    runScenario({ seed: 1, featureNames: ["acls"], servers: 1, clients: 1 }, async (world, api) => {
      const allow = (prefix: string) => ({
        Name: "p",
        Rules: `key_prefix "${prefix}" { policy = "read" }`,
      });
      const { ID } = (await api.put("acl/policy", allow("a/x/"))) as { ID: string };
      const follow = async (more: object) => {
        const token = await api.put("acl/token", { Policies: [{ ID }], ...more });
        const { SecretID, AccessorID } = token as { SecretID: string; AccessorID: string };
        const mirror = new ChangeMirror("kv/a/");
        const connect = () => void world.getAgent(1).follow(mirror, SecretID);
        connect();
        await expectWithin(world, 1_000, () => mirror.isSynced);
        return { mirror, connect, AccessorID };
      };
      const { mirror, connect, AccessorID } = await follow({});
      const expiring = await follow({ ExpirationTTL: "1m" });
      const expectKeys = (keys: string) =>
        expectWithin(world, 500, () => mirror.isSynced && [...mirror.rows.keys()].join() === keys);
      for (const key of ["a/y/1", "a/z/1"]) await api.put(`kv/${key}`);
      await api.delete("kv/a/z/?recurse");
      await api.put("kv/a/x/1");
      await expectKeys("a/x/1");
      assert.deepEqual([mirror.resets, mirror.changes.length], [["start"], 1]);

      await api.put(`acl/policy/${ID}`, allow("a/y/"));
      await expectKeys("a/y/1");
      mirror.disconnect();
      await api.put(`acl/policy/${ID}`, allow("a/"));
      connect();
      await expectKeys("a/x/1,a/y/1");
      await api.delete(`acl/policy/${ID}`);
      await expectKeys("");
      await api.put("acl/policy", { Name: "unrelated" });
      await api.delete(`acl/token/${AccessorID}`);
      await expectWithin(world, 500, () => mirror.status === 403);
      assert.deepEqual(mirror.resets, ["start", "permissions", "permissions", "permissions"]);
      assert.equal(expiring.mirror.status, 200);
      await expectWithin(world, 66_000, () => expiring.mirror.status === 403);
    }));
});
