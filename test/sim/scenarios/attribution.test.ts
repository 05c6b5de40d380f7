import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Api, select } from "../world/api.ts";
import type { AgentWorld } from "../world/world.ts";
import { runScenario } from "./scenario.ts";

function run(script: (world: AgentWorld, api: Api) => Promise<void>): Promise<void> {
  return runScenario({ seed: 1, servers: 1, clients: 1, featureNames: ["acls"] }, script);
}

async function createToken(api: Api, Description: string) {
  const body = { Description, Policies: [{ Name: "global-management" }] };
  const created = await api.put("acl/token", body);
  const path = `acl/token/${select(created, "AccessorID")}`;
  return { path, body, token: String(select(created, "SecretID")) };
}

describe("the history of keys", () => {
  for (const isDurable of [false, true])
    it(`keeps each writer's name from the time of the write, ${isDurable ? "on disk" : "in memory"} [slow]`, () =>
      run(async (world, api) => {
        if (isDurable) await api.put("kv-history/rule/app/");
        const { path, body, token } = await createToken(api, "Café CI");
        for (const value of ["1", "2"]) await api.withToken(token).put("kv/app/k", value);
        await api.put(path, { ...body, Description: "x".repeat(127) + "😀".repeat(9) });
        await api.withToken(token).put("kv/app/k", "3");
        await api.delete(path);
        if (isDurable) {
          await world.getAgent(0).server?.raft.snapshotNow();
          world.getAgent(0).restart();
          await world.scheduler.sleep(20_000);
        }
        const names = [`${"x".repeat(127)}😀`, "Café CI", "Café CI"];
        await api.expect("kv-history/versions/app/k?limit=3", "*.WriterName", names);
        await api.expect("kv-history/changes/app/k", "*.WriterName", names);
      }));

  it("stores a name once, and deletes it with its last change [slow]", () =>
    run(async (world, api) => {
      const countNames = () => world.getAgent(0).server?.state.tables.writerNames.rows.size;
      await api.put("kv-history/rule/app/?max-age=1m");
      const { token } = await createToken(api, "CI");
      for (const key of ["a", "b", "b", "c"]) await api.withToken(token).put(`kv/app/${key}`, "1");
      assert.equal(countNames(), 1);
      await api.withToken(token).delete("kv-history/versions/app/b");
      await api.expect("kv-history/versions/app/a", "0.WriterName", "CI");
      await world.scheduler.sleep(180_000);
      assert.equal(countNames(), 0);
    }));

  const Value = Buffer.from("1").toString("base64");
  const WRITES: Record<string, readonly [method: string, path: string, body?: unknown]> = {
    put: ["PUT", "kv/app/k", "1"],
    delete: ["DELETE", "kv/app/k"],
    "recursive delete": ["DELETE", "kv/app/?recurse"],
    transaction: ["PUT", "txn", [{ KV: { Verb: "set", Key: "app/k", Value } }]],
    restore: [
      "PUT",
      "kv-history/restore/app/",
      [{ Action: "create", Key: "app/new", Value, ExpectedIndex: 0 }],
    ],
    undo: ["PUT", "kv-history/undo/app/?change=INDEX"],
    purge: ["DELETE", "kv-history/versions/app/k"],
  };
  for (const [name, [method, path, body]] of Object.entries(WRITES))
    it(`keeps the message of a ${name} [slow]`, () =>
      run(async (world, api) => {
        await api.put("kv-history/rule/app/");
        await api.put("kv/app/k", "0");
        const url = `/v1/${path.replace("INDEX", `${await api.get("kv/app/k", "0.ModifyIndex")}`)}`;
        const send = async (message: string): Promise<number> => {
          const headers = { "X-Kvorum-Message": message, "Idempotency-Key": message.slice(0, 9) };
          return (await world.getAgent(1).http(method, url, { body, headers })).status;
        };
        assert.equal(await send("x".repeat(501)), 400);
        assert.equal(await send("UTF-8''100%25%20%C3%A9%0A<b>"), 200);
        await api.expect("kv-history/versions/app/?recurse", "0.Message", "100% é\n<b>");
      }));

  it("shows a message only to readers of its key [slow]", () =>
    run(async (world, api) => {
      const headers = { "X-Kvorum-Message": "50% secret" };
      await api.put("kv/app/open", "1");
      for (const method of ["PUT", "DELETE"])
        await world.getAgent(1).http(method, "/v1/kv/app/hidden", { headers });
      await world.getAgent(1).http("DELETE", "/v1/kv-history/versions/app/hidden", { headers });
      const path = "kv-history/versions/app/?recurse";
      await api.expect(path, "0.Message", "50% secret");
      const reader = await api.withRules("reader", 'key "app/open" { policy = "read" }');
      assert.doesNotMatch(JSON.stringify(await reader.get(path)), /secret/);
    }));
});

describe("a write of an ACL object with cas", () => {
  for (const kind of ["policy", "role", "token"])
    it(`changes or deletes only the ${kind} that its caller has seen [slow]`, () =>
      run(async (_, api) => {
        const body = kind === "token" ? {} : { Name: "a" };
        const created = await api.put(`acl/${kind}`, body);
        const id = select(created, kind === "token" ? "AccessorID" : "ID");
        const at = (row: unknown) => `acl/${kind}/${id}?cas=${select(row, "ModifyIndex")}`;
        const edited = await api.put(at(created), { ...body, Description: "first" });
        await api.expectStatus(409, "PUT", at(created), { ...body, Description: "second" });
        await api.expectStatus(409, "DELETE", at(created));
        await api.expect(`acl/${kind}/${id}`, "Description", "first");
        await api.delete(at(edited));
        await api.delete(at(edited));
        await api.expectStatus(409, "PUT", at(edited), body);
      }));

  it("creates one token for a repeated request with an idempotency key [slow]", () =>
    run(async (world) => {
      const options = { body: {}, headers: { "Idempotency-Key": "once" } };
      const create = async () =>
        (await world.getAgent(1).http("PUT", "/v1/acl/token", options)).text;
      const first = await create();
      assert.match(first, /SecretID/);
      assert.equal(await create(), first);
    }));
});
