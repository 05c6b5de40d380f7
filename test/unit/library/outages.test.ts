import assert from "node:assert/strict";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import type { RequestListener } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { type Agent, Client, loadConfig, type Mirror, startAgent } from "../../../src/index.ts";
import { asJsonObject, asString } from "../../../src/lib/util/json.ts";
import { ANONYMOUS_TOKEN_ID } from "../../../src/model/index.ts";
import { forwardTo, startProxy } from "../../support/agent-proxy.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { kvorum } from "../cli/support.ts";

const token = "0f0f0f0f-0000-4000-8000-000000000001";
const waitFor = (condition: () => boolean) => until(String(condition), condition, undefined, 5);
const hangUp: RequestListener = (_request, response) => response.destroy();

describe("the library under adverse conditions [slow]", () => {
  let agent: Agent;
  let admin: Client;
  let directory = "";
  before(async () => {
    directory = createTempDirectory("outages");
    const acl = { enabled: true, default_policy: "deny", tokens: { master: token, agent: token } };
    agent = await startAgent({ config: await loadConfig({ dev: true, settings: { acl } }) });
    admin = agent.client({ token });
    await until("the token exists", () => admin.kv.put("key", "value"));
  });
  after(async () => {
    await agent[Symbol.asyncDispose]();
    await removeDirectory(directory);
  });

  async function createToken(Name: string, Rules: string) {
    const put = async (path: string, body: object) =>
      asJsonObject(await admin.json("PUT", `/v1/acl/${path}`, { body: JSON.stringify(body) }));
    const { ID } = await put("policy", { Name, Rules });
    const { SecretID, AccessorID } = await put("token", { Policies: [{ ID }] });
    return {
      secret: asString(SecretID),
      setRules: (text: string) => put(`policy/${ID}`, { Name, Rules: text }),
      revoke: () => admin.ask("DELETE", `/v1/acl/token/${AccessorID}`),
    };
  }

  const PROXIES: Record<string, RequestListener> = {
    "buffers whole responses": (...args) => forwardTo(agent, 2 ** 30)(...args),
    "buffers in blocks": (...args) => forwardTo(agent, 4_096)(...args),
    "hangs up on streams": (...args) =>
      (args[0].url?.startsWith("/v1/kv/") ? forwardTo(agent) : hangUp)(...args),
  };
  for (const [name, listener] of Object.entries(PROXIES))
    it(`follows a prefix through a proxy that ${name}`, async (t) => {
      const { address } = await startProxy(t, listener);
      await admin.kv.put(`${name}/0`, "x".repeat(10_000));
      using client = new Client({ address, token });
      // The watch must not depend on the timeout of a silent stream.
      const schedule = setTimeout;
      t.mock.method(globalThis, "setTimeout", (run: () => void, ms: number) =>
        schedule(run, ms === 20_000 ? 3_600_000 : ms),
      );
      let count = 0;
      for await (const entries of client.watchPrefix(name, {
        signal: AbortSignal.timeout(90_000),
      })) {
        assert.equal(entries.length, ++count);
        if (count === 3) break;
        await admin.kv.put(`${name}/${count}`, "");
      }
      assert.equal(count, 3);
    });

  it("reports a prefix or service of which the token may read nothing", async () => {
    const reader = await createToken("typo", 'key_prefix "config/app/" { policy = "read" }');
    using client = agent.client({ token: reader.secret });
    await using mirror = await client.mirror("config/");
    assert.ok(!mirror.error?.message);
    await reader.setRules('key_prefix "confg/" { policy = "read" }');
    await waitFor(() => mirror.error?.code === "permission-denied");
    assert.match(String(mirror.error), /key_prefix "config\/": read/);
    await using resolver = await client.resolve("web");
    assert.match(String(resolver.error), /service "web": read/);
    await reader.setRules('key "config/a" { policy = "read" } service "web" { policy = "read" }');
    await waitFor(() => mirror.error === undefined && /node_prefix/.test(String(resolver.error)));
  });

  it("reports a missing permission without a stream", async () => {
    const reader = await createToken("poller", 'key_prefix "open/app/" { policy = "read" }');
    using client = agent.client({ token: reader.secret });
    await using open = await client.mirror("/open/", { stream: false });
    assert.equal(open.error, undefined);
    await using resolver = await agent.client().resolve("web", { near: "_agent" });
    assert.match(String(resolver.error), /service "web": read/);
    await using closed = await client.mirror("closed/", { stream: false });
    assert.match(String(closed.error), /key_prefix "closed\/": read/);
    await reader.setRules('key_prefix "closed/" { policy = "read" }');
    await admin.kv.put("closed/a", "");
    await waitFor(() => closed.size === 1 && closed.error === undefined);
  });

  for (const stream of [true, false]) {
    const how = stream ? "with a stream" : "without a stream";
    const register = (Service: string, Port: number) =>
      admin.catalog.register({ Node: "x", Address: "192.0.2.2", Service: { Service, Port } });

    it(`keeps its copies while the token is denied, ${how}`, async (t) => {
      const name = `denied-${stream}`;
      const rules = ["key", "service", "node"].map(
        (kind) => `${kind}_prefix "" { policy = "read" }`,
      );
      const reader = await createToken(name, rules.join("\n"));
      await Promise.all([admin.kv.put(name, "1"), register(name, 1)]);
      using client = agent.client({ token: reader.secret });
      const cacheFile = join(directory, name);
      await (await client.mirror(name, { cacheFile }))[Symbol.asyncDispose]();
      const onChange = t.mock.fn();
      await using mirror = await client.mirror(name, { stream, onChange });
      await using resolver = await client.resolve(name, { stream });
      await reader.setRules("");
      let writes = 1;
      await until("both are denied", async () => {
        // A blocking query returns only after a change.
        await Promise.all([admin.kv.put(name, `${++writes}`), register(name, writes)]);
        return [mirror, resolver].every(({ error }) => error?.code === "permission-denied");
      });
      await using restarted = await client.mirror(name, { stream, cacheFile });
      assert.deepEqual([mirror.size, restarted.size, resolver.instances.length], [1, 1, 1]);
      assert.equal(restarted.error?.code, "permission-denied");

      await admin.kv.delete(name);
      await reader.setRules(rules.join("\n"));
      await waitFor(() => [mirror, restarted, resolver].every(({ error }) => error === undefined));
      assert.deepEqual([mirror.size, restarted.size, resolver.pick()?.port], [0, 0, writes]);
      assert.deepEqual(onChange.mock.calls.at(-1)?.arguments, [[{ op: "delete", key: name }]]);
    });

    it(`tells a hidden node from a deregistered instance, ${how}`, async () => {
      const name = `nodes-${stream}`;
      const allow = (node: string) =>
        `service "${name}" { policy = "read" }\nnode "${node}" { policy = "read" }`;
      let port = 0;
      const register = (Node: string) =>
        admin.catalog.register({
          Node,
          Address: "127.0.0.1",
          Service: { Service: name, Port: ++port },
        });
      for (const node of ["n1", "never-visible"]) await register(node);
      const reader = await createToken(name, allow("n1"));
      using client = agent.client({ token: reader.secret });
      await using resolver = await client.resolve(name, { stream });
      await reader.setRules(allow("n2"));
      await register("never-visible");
      await waitFor(() => resolver.error !== undefined || resolver.instances.length === 0);
      assert.match(String(resolver.error), /node "n1": read/);
      assert.equal(resolver.instances.length, 1);

      await admin.catalog.deregister({ Node: "n1", ServiceID: name });
      await reader.setRules(allow("n1"));
      await waitFor(() => resolver.error === undefined && resolver.instances.length === 0);
    });

    it(`tells a hidden setting from a deleted one, ${how}`, async () => {
      const name = `settings-${stream}`;
      const deny = (key: string) => `key_prefix "${name}/${key}" { policy = "deny" }\n`;
      const rules = `key_prefix "${name}/" { policy = "read" }\n${deny("secret")}`;
      for (const key of ["host", "rate", "secret"]) await admin.kv.put(`${name}/${key}`, "1");
      const reader = await createToken(name, rules);
      using client = agent.client({ token: reader.secret });
      const cacheFile = join(directory, name);
      const options = { stream, document: false, allowIncomplete: true, cacheFile, onError() {} };
      const start = () => client.mirrorSettings(name, (all) => Object.keys(all).join(), options);
      {
        await using settings = await start();
        await reader.setRules(rules + deny("rate"));
        await admin.kv.put(`${name}/secret`, "2");
        await waitFor(() => settings.error !== undefined || settings.value === "host");
        assert.deepEqual(
          [settings.value, settings.error?.code],
          ["host,rate", "permission-denied"],
        );
      }
      await using restarted = await start();
      assert.equal(restarted.value, "host,rate");
      assert.match(String(restarted.error), /rate": read/);

      await admin.kv.delete(`${name}/rate`);
      await reader.setRules(rules);
      await waitFor(() => restarted.error === undefined && restarted.value === "host");
    });

    it(`reports the differences after a restore, ${how}`, async () => {
      await using other = await startAgent();
      using client = other.client();
      for (const key of ["changed", "deleted", "same"]) await client.kv.put(key, "good");
      const { body } = await client.ask("GET", "/v1/snapshot");
      for (const key of ["added", "changed"]) await client.kv.put(key, "bad");
      await client.kv.delete("deleted");
      const calls: unknown[] = [];
      await using _mirror = await client.mirror("", {
        stream,
        onChange: (changes) =>
          calls.push(...changes.map((each) => (each.op === "set" ? each.entry.key : each))),
        onReset: () => calls.push("reset"),
      });
      await client.ask("PUT", "/v1/snapshot", { body });
      await waitFor(() => calls.includes("reset"));
      const expected = [{ op: "delete", key: "added" }, "changed", "deleted", "reset"];
      assert.deepEqual(calls.slice(0, 4), expected);
    });
  }

  for (const [status, body] of [
    [404, "no route"],
    [200, "[]"],
    [200, "<html>\ndata: x\n\n"],
  ] as const)
    it(`takes a proxy's ${status} with ${JSON.stringify(body)} for an outage`, async (t) => {
      const { address, switchTo } = await startProxy(t, forwardTo(agent));
      using client = new Client({ address, token });
      const cacheFile = join(directory, "proxied");
      await using mirror = await client.mirror("key", { cacheFile });
      const errors: Error[] = [];
      const watch = client.watchKey("key", { onError: (error) => errors.push(error) });
      t.after(() => watch.return());
      await watch.next();
      switchTo((_request, response) => response.writeHead(status).end(body));
      const next = watch.next();
      await waitFor(() => [mirror.error, errors].every((each) => /not an agent/.test(`${each}`)));
      await mirror[Symbol.asyncDispose]();
      await using restarted = await client.mirror("key", { cacheFile });
      assert.deepEqual([mirror.size, restarted.size], [1, 1]);
      await assert.rejects(client.kv.get("key"), /not an agent/);
      await assert.rejects(client.kv.streamList("key").next(), /not an agent/);
      const exported = await kvorum(["kv", "export", `-http-addr=${address}`]);
      assert.deepEqual([exported.code, exported.out], [1, ""]);
      await admin.kv.put("key", body);
      switchTo(forwardTo(agent));
      assert.equal(String((await next).value?.value), body);
    });

  it("reports a denial when a proxy drops the token of a resumed stream", async (t) => {
    const { address, switchTo } = await startProxy(t, forwardTo(agent));
    using client = new Client({ address, token });
    await using mirror = await client.mirror("key");
    switchTo((request, response) => {
      delete request.headers["x-consul-token"];
      forwardTo(agent)(request, response);
    });
    await waitFor(() => mirror.error !== undefined);
    await admin.kv.put("key", "missed");
    await waitFor(() => mirror.error?.code !== "unavailable");
    assert.deepEqual([mirror.size, mirror.error?.code], [1, "permission-denied"]);
    switchTo(forwardTo(agent));
    await waitFor(() => String(mirror.get("key")?.value) === "missed");
  });

  it("reports a dropped token if anonymous callers may read a part of the prefix", async (t) => {
    await createToken("public", 'key "part/public" { policy = "read" }');
    const setAnonymous = (Policies: object[]) =>
      admin.json("PUT", `/v1/acl/token/${ANONYMOUS_TOKEN_ID}`, {
        body: JSON.stringify({ Policies }),
      });
    await setAnonymous([{ Name: "public" }]);
    t.after(() => setAnonymous([]));
    for (const key of ["part/public", "part/private"]) await admin.kv.put(key, "old");
    const { address, switchTo } = await startProxy(t, forwardTo(agent));
    using client = new Client({ address, token });
    await using mirror = await client.mirror("part/");
    switchTo((request, response) => {
      delete request.headers["x-consul-token"];
      forwardTo(agent)(request, response);
    });
    await admin.kv.put("part/private", "missed");
    await waitFor(() => mirror.error !== undefined);
    await waitFor(() => mirror.error?.code !== "unavailable");
    assert.deepEqual([mirror.size, mirror.error?.code], [2, "permission-denied"]);
    await using alwaysAnonymous = await client.mirror("part/");
    assert.deepEqual([alwaysAnonymous.size, alwaysAnonymous.error], [1, undefined]);
    switchTo(forwardTo(agent));
    await waitFor(() => String(mirror.get("part/private")?.value) === "missed");
    assert.equal(mirror.error, undefined);
  });

  it("rejects tryLock when a proxy answers the write with a page", async (t) => {
    const { address } = await startProxy(t, (request, response) =>
      request.url?.includes("acquire=")
        ? response.end("<html>")
        : forwardTo(agent)(request, response),
    );
    using client = new Client({ address, token });
    await assert.rejects(client.tryLock("job"), /not an agent/);
  });

  it("starts settings from their file after a proxy's 403", async (t) => {
    const { address, switchTo } = await startProxy(t, (_, response) =>
      response.writeHead(403).end(),
    );
    using client = new Client({ address, token });
    const options = { cacheFile: join(directory, "refused"), onError: () => undefined };
    const start = (reader: Client) => reader.mirrorSettings("refused", ({ a }) => a, options);
    await assert.rejects(start(client), { status: 403 });
    await admin.kv.put("refused", '{"a": "1"}');
    await (await start(admin))[Symbol.asyncDispose]();
    await using settings = await start(client);
    assert.equal(settings.value, "1");
    assert.match(String(settings.error), /403/);
    switchTo(forwardTo(agent));
    await waitFor(() => settings.error === undefined);
  });

  it("hides the deleted entries that the token may not read", async () => {
    const reader = await createToken("some", 'key "mixed/open" { policy = "read" }');
    await admin.kv.put("mixed/closed", "");
    const { index } = await admin.kv.putIndexed("mixed/open", "");
    await admin.kv.delete("mixed/", { recurse: true });
    using client = agent.client({ token: reader.secret });
    const watch = client.watchKeyChanges("mixed/", { index, previous: true });
    const { value: event } = await watch.next();
    await watch.return();
    assert.ok(event?.type === "change");
    assert.deepEqual(
      event.changes.map((change) => "key" in change && change.key),
      ["mixed/open"],
    );
  });

  it("follows a token file, and lists again with the new token", async () => {
    for (const key of ["t/a", "t/b"]) await admin.kv.put(key, "");
    const first = await createToken("a", 'key "t/a" { policy = "read" }');
    const second = await createToken("b", 'key "t/b" { policy = "read" }');
    const tokenFile = join(directory, "token");
    writeFileSync(tokenFile, `${first.secret}\r\n`);
    using client = new Client({ address: agent.httpAddress, tokenFile });
    await using mirror = await client.mirror("t/");
    writeFileSync(tokenFile, "");
    assert.deepEqual((await client.kv.keys("t/", "")).value, ["t/a"]);
    writeFileSync(tokenFile, second.secret);
    assert.deepEqual((await client.kv.keys("t/", "")).value, ["t/b"]);
    await first.revoke();
    await waitFor(() => mirror.list()[0]?.key === "t/b");
  });

  it("continues with another agent, except for registrations", async (t) => {
    const { address, stop } = await startProxy(t, forwardTo(agent));
    const options = { address, fallbackAddresses: [agent.httpAddress], token };
    using reader = new Client(options);
    using writer = new Client(options);
    const onReset = t.mock.fn();
    await using mirror = await reader.mirror("f/", { onReset });
    stop();
    await writer.kv.put("f/a", "");
    await waitFor(() => mirror.size === 1);
    assert.equal(onReset.mock.callCount(), 0);
    await assert.rejects(writer.register({ Name: "web" }), /connection refused/);
  });

  const FAULTS: Record<string, RequestListener> = {
    "hangs up": hangUp,
    "has no servers": (_request, response) => response.writeHead(500).end(),
    "does not respond": () => undefined,
  };
  for (const [name, listener] of Object.entries(FAULTS))
    it(`leaves an agent that ${name}, before it sends a write`, async (t) => {
      const { address } = await startProxy(t, listener);
      const options = { address, fallbackAddresses: [agent.httpAddress], token };
      using client = new Client(options);
      assert.ok(await client.kv.put(name, "", { cas: 0 }, { timeoutMs: 10_000 }));
      using reader = new Client(options);
      if (name !== "does not respond") assert.ok((await reader.kv.get(name)).value);
    });

  it("starts a mirror from its file during an outage, and then catches up", async (t) => {
    const { address, switchTo } = await startProxy(t, forwardTo(agent));
    using client = new Client({ address, token });
    const cacheFile = join(directory, "new/copy");
    await using first = await client.mirror("c/", { cacheFile });
    await admin.kv.put("c/é", Buffer.of(0, 10, 255), { flags: 2n ** 64n - 1n });
    await waitFor(() => first.size === 1);
    await first[Symbol.asyncDispose]();
    assert.equal(statSync(cacheFile).mode & 0o777, 0o600);
    await assert.rejects(client.withToken("revoked").mirror("c/", { cacheFile }), { status: 403 });

    switchTo(hangUp);
    await using second = await client.mirror("c/", { cacheFile });
    assert.deepEqual([second.list(), second.index], [first.list(), first.index]);
    assert.match(String(second.error), /saved copy/);
    const { mock } = t.mock.method(process, "emitWarning", () => undefined);
    await assert.rejects(client.mirror("other/", { cacheFile }));
    writeFileSync(cacheFile, readFileSync(cacheFile).subarray(0, -5));
    await assert.rejects(client.mirror("c/", { cacheFile }));
    assert.match(mock.calls.map((call) => call.arguments[0]).join(), /another prefix.*incomplete/);

    await admin.kv.delete("c/é");
    switchTo(forwardTo(agent));
    await waitFor(() => second.size === 0 && second.error === undefined);
  });

  it("lists again when a refilled cluster has passed its index", async (t) => {
    await using lost = await startAgent();
    const { address, switchTo } = await startProxy(t, forwardTo(lost));
    using client = new Client({ address, token });
    await client.kv.put("r/lost", "");
    await client.catalog.register({ Node: "n", Address: "192.0.2.1", Service: { Service: "db" } });
    const resets: string[] = [];
    await using mirror = await client.mirror("r/", { onReset: (reason) => resets.push(reason) });
    await waitFor(() => mirror.epoch !== undefined);
    await using resolver = await client.resolve("db");
    for (let count = Number(mirror.index) + 10; count > 0; count--)
      await admin.kv.put("n", `${count}`);
    switchTo(forwardTo(agent));
    await waitFor(() => mirror.size === 0 && resolver.instances.length === 0);
    assert.deepEqual(resets, ["restored"]);
  });

  it("leaves room for other requests with more mirrors than the agent allows", async (t) => {
    const settings = { limits: { http_max_conns_per_client: 8 } };
    await using small = await startAgent({ config: await loadConfig({ dev: true, settings }) });
    using client = small.client();
    const mirrors: Mirror[] = [];
    t.after(() => Promise.all(mirrors.map((mirror) => mirror[Symbol.asyncDispose]())));
    for (let count = 0; count < 11; count++) mirrors.push(await client.mirror("m/"));
    using other = small.client();
    await assert.rejects(other.ask("GET", "/v1/changes/kv/m/"), /Too many change streams/);
    await other.kv.put("m/a", "");
    await waitFor(() => mirrors.every(({ size }) => size === 1));
  });
});
