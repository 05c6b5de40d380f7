import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { type Agent, Client, clientOptionsOf, loadConfig, startAgent } from "../../../src/index.ts";
import { until } from "../../support/until.ts";

const ROOT = "0f0f0f0f-0000-4000-8000-000000000001";

describe("the typed client, when a program makes a mistake", () => {
  let agent: Agent;
  let client: Client;
  before(async () => {
    const acl = { enabled: true, default_policy: "deny", tokens: { master: ROOT, agent: ROOT } };
    agent = await startAgent({ config: await loadConfig({ dev: true, settings: { acl } }) });
    client = agent.client({ token: ROOT });
    await until("the token exists", () => client.kv.put("kept", "value"));
  });
  after(() => agent[Symbol.asyncDispose]());

  function recordWarnings(t: TestContext) {
    const warnings: string[] = [];
    t.mock.method(process, "emitWarning", (message: string) => warnings.push(message));
    return warnings;
  }

  it("refuses a call that would remove more than the caller named", async () => {
    for (const call of [
      () => client.transaction([{ verb: "delete-tree", prefix: "other" } as never]),
      () => client.transaction([{ verb: "set", key: "kept", Value: "new" } as never]),
      () => client.update((keys) => keys.put("kept", ["a"] as never)),
      () => client.kv.put("kept", [1, 2] as never),
      () => client.catalog.deregister({ Node: agent.name, Service: "web" } as never),
      () => client.agent.setMaintenance(true, { id: "web" } as never),
    ])
      await assert.rejects(call, { code: "bad-request" });
    assert.equal((await client.kv.get("kept")).value?.value.toString(), "value");
  });

  it("refuses a limit that is not a positive integer, and a read with a leading slash", async () => {
    for (const limit of [0, 1.5]) await assert.rejects(client.lock("slots", { limit }), /integer/);
    await assert.rejects(
      client.update((keys) => keys.get("/kept")),
      /slash/,
    );
  });

  it("watches a key whose path a server would normalize", async () => {
    for (const key of ["x//y", "x/../z", "."]) {
      await client.kv.put(key, "value");
      assert.equal((await client.watchKey(key).next()).value?.key, key);
    }
  });

  it("deletes a prefix only if recurse is on, and honors cas in the options argument", async () => {
    for (const recurse of [0, null, false, "false"])
      await client.kv.delete("k", { recurse } as never);
    assert.equal(await client.kv.delete("kept", {}, { cas: 1 } as never), false);
    assert.equal((await client.kv.get("kept")).value?.key, "kept");
    for (const recurse of [true, "", 1]) {
      await client.kv.put("tree/a", "");
      await client.kv.delete("tree", { recurse });
      assert.deepEqual((await client.kv.list("tree")).value, []);
    }
  });

  it("refuses each option that it would ignore", async () => {
    const refusal = (names: string) => ({
      code: "bad-request",
      message: RegExp(`take ${names}\\.`),
    });
    assert.throws(() => new Client({ host: "a", secure: true } as never), refusal("host, secure"));
    await assert.rejects(client.health.service("a", { tag: "x" } as never), refusal("tag"));
    await assert.rejects(client.sessions.list({ filter: 'Name == "a"' }), refusal("filter"));
    await assert.rejects(client.kv.put("kept", "new", { modifyIndex: 1 }), refusal("modifyIndex"));
    assert.equal((await client.kv.get("kept")).value?.value.toString(), "value");
    await client.health.service("a", { tags: ["x"], passing: true, stale: true });
  });

  it("applies a call's own datacenter, timeout and signal", async () => {
    using remote = agent.client({ token: ROOT, datacenter: "missing", stale: true });
    const { value, index } = await remote.kv.get("kept", { datacenter: "dc1", consistent: true });
    assert.equal(value?.key, "kept");
    await assert.rejects(client.kv.get("kept", { index, timeoutMs: 10 }));
    await assert.rejects(client.kv.delete("kept", { signal: AbortSignal.abort() } as never));
  });

  it("reads the token file that the environment names", async (t) => {
    const directory = mkdtempSync(join(tmpdir(), "kv-token-"));
    t.after(() => rmSync(directory, { recursive: true }));
    const file = join(directory, "token");
    writeFileSync(file, `${ROOT}\r\n`);
    const env = { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN_FILE: file };
    using other = new Client(clientOptionsOf(env));
    assert.equal((await other.kv.get("kept")).value?.key, "kept");
    await assert.rejects(other.withToken("").kv.get("kept"), { status: 403 });
  });

  it("reports that the token of a watch was deleted", async (t) => {
    const warnings = recordWarnings(t);
    const body = JSON.stringify({ Policies: [{ Name: "global-management" }] });
    const token = (await client.json("PUT", "/v1/acl/token", { body })) as Record<string, string>;
    using narrow = client.withToken(token["SecretID"] ?? "");
    const errors: Error[] = [];
    const stop = new AbortController();
    t.after(() => stop.abort());
    const watches = [{}, { onError: (error: Error) => errors.push(error) }].map((options) =>
      narrow.watchKey("watched", { ...options, signal: stop.signal }),
    );
    for (const watch of watches) await watch.next();
    await client.ask("DELETE", `/v1/acl/token/${token["AccessorID"]}`);
    for (const watch of watches) void watch.next();
    await until("both watches report it", () => errors.length > 0 && warnings.length > 0);
    assert.match(`${errors[0]}`, /ACL not found/);
    assert.match(warnings.join(), /^The watch of \S+watched is out of date.*ACL not found/);
  });

  it("keeps a resolver current after its callback throws", async (t) => {
    const listeners = process.listeners("unhandledRejection");
    const rejections: unknown[] = [];
    process.removeAllListeners("unhandledRejection");
    process.on("unhandledRejection", (error) => rejections.push(error));
    t.after(() => {
      process.removeAllListeners("unhandledRejection");
      for (const listener of listeners) process.on("unhandledRejection", listener);
    });
    await using resolver = await client.resolve("api", { onChange: () => assert.fail("bug") });
    for (const count of [1, 2]) {
      await client.agent.registerService({ Name: "api", ID: `api${count}` });
      await until("the callback has thrown", () => rejections.length === count);
      assert.equal(resolver.instances.length, count);
    }
  });

  it("resumes heartbeats after a check that never returns", async () => {
    let calls = 0;
    const check = () => (++calls === 2 ? new Promise(() => undefined) : true);
    const service = { name: "web", port: 80 } as never;
    await using registration = await client.register(service, { ttlMs: 150, check });
    assert.equal(registration.id, "web-80");
    await until("the check runs again", () => calls > 2);
  });
});
