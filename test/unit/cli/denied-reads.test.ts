import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { type Agent, type Client, loadConfig, startAgent } from "../../../src/index.ts";
import { asJsonObject } from "../../../src/lib/util/json.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { kvorum } from "./support.ts";

describe("a list that ACLs hide [slow]", () => {
  let agent: Agent;
  let root: Client;
  let policyId = "";
  let token = "";

  const put = async (path: string, body: object) =>
    asJsonObject(await root.json("PUT", `/v1/acl/${path}`, { body: JSON.stringify(body) }));
  const setAccess = (access: string) =>
    put(`policy/${policyId}`, {
      Name: "app",
      Rules: `key_prefix "app/" { policy = "${access}" }\nagent_prefix "" { policy = "read" }`,
    });

  before(async () => {
    const acl = { enabled: true, default_policy: "deny", tokens: { master: "root" } };
    agent = await startAgent({ config: await loadConfig({ dev: true, settings: { acl } }) });
    root = agent.client({ token: "root" });
    await until("the token works", () => root.kv.put("app/a", "1"));
    policyId = String((await put("policy", { Name: "app" }))["ID"]);
    token = String((await put("token", { Policies: [{ ID: policyId }] }))["SecretID"]);
  });
  after(() => agent[Symbol.asyncDispose]());

  for (const line of [
    "kv export app/",
    "kv export -format=yaml app/",
    "kv apply -check -prune app/ -",
    "kv undo -dry-run app/",
    "kv undo -list app/",
    "watch -type=keyprefix -prefix=app/",
    "watch -type=service -service=consul",
    "watch -type=checks -service=consul",
  ])
    it(`fails "${line}"`, async () => {
      await setAccess("deny");
      const env = { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: token };
      const { code, out, err } = await kvorum(line.split(" "), { env, input: "{}" });
      assert.deepEqual([code, out], [1, ""]);
      assert.match(err, /Permission denied/);
    });

  const runKv = (line: string, secret: string) =>
    kvorum(["kv", ...line.split(" ")], {
      env: { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: secret },
      input: "open: {a: 1}",
    });

  it("ignores a line ending after a token, and rejects one inside it", async () => {
    assert.equal((await runKv("get app/a", "root\r")).code, 0);
    assert.equal((await runKv("get -token=root\r\n app/a", "")).code, 0);
    assert.match((await runKv("put app/a 1", "ro\rot")).err, /token contains/);
  });

  describe("in part", () => {
    let partialToken = "";

    before(async () => {
      for (const key of ["part/open/a", "part/secret/a"]) await root.kv.put(key, "1");
      const Rules =
        'key_prefix "part/" { policy = "write" }\nkey_prefix "part/secret/" { policy = "deny" }';
      await put("policy", { Name: "part", Rules });
      const Policies = [{ Name: "part" }];
      partialToken = String((await put("token", { Policies }))["SecretID"]);
      await put("token/00000000-0000-0000-0000-000000000002", { Policies });
    });

    for (const line of ["apply -yes part/ -", "undo -yes part/", "restore -yes -at=1s part/"])
      it(`makes "${line}" name the prefix and a remedy`, async () => {
        const { code, err } = await runKv(line, partialToken);
        assert.equal(code, 1);
        assert.match(err, /key_prefix "part\/": write.*narrower prefix/s);
      });

    it("makes a check warn that it could not compare all keys", async () => {
      const { err } = await runKv("apply -check -prune part/ -", partialToken);
      assert.match(err, /Warning: .*cannot read all keys under "part\/"/);
      assert.equal((await runKv("apply -check -prune part/open/ -", partialToken)).err, "");
    });

    it("fails an export without a token", async () => {
      for (const options of ["", " -format=yaml"]) {
        const { code, err } = await runKv(`export${options} part/`, "");
        assert.equal(code, 1);
        assert.match(err, /cannot read all keys.*-allow-incomplete/);
      }
      assert.equal((await runKv("export -format=yaml part/open/", "")).out, "a: 1\n");
    });
  });

  it("keeps the mark of hidden results in the agent's cache, for that token only", async () => {
    const path = "/v1/health/service/consul?cached";
    await until("the server is registered", async () =>
      (await root.ask("GET", path)).body.includes("Node"),
    );
    for (const cache of ["MISS", "HIT"]) {
      const { headers } = await agent.client({ token }).ask("GET", path);
      assert.deepEqual(
        [headers["x-cache"], headers["x-consul-results-filtered-by-acls"]],
        [cache, "true"],
      );
    }
    assert.match((await root.ask("GET", path)).body.toString(), /Node/);
  });

  it("does not replace a mirror's saved copy", async (t) => {
    const directory = createTempDirectory("denied");
    t.after(() => removeDirectory(directory));
    const cacheFile = join(directory, "copy");
    await setAccess("read");
    await using mirror = await agent.client({ token }).mirror("app/", { cacheFile });
    await root.kv.put("app/a", "2");
    await setAccess("deny");
    await until("the mirror is denied", () => mirror.error?.code === "permission-denied");
    await mirror[Symbol.asyncDispose]();
    assert.match(readFileSync(cacheFile, "utf8"), /app\/a/);
  });

  it("makes the library's watches report the denial and wait for the permission", async (t) => {
    await setAccess("deny");
    const client = agent.client({ token });
    const denied = new Set<string>();
    const buildOptions = (name: string) => ({ signal: t.signal, onError: () => denied.add(name) });
    const watches = [
      client.watchPrefix("app/", buildOptions("stream")),
      client.watch({ type: "keyprefix", prefix: "app/" }, buildOptions("query")),
    ];
    const results = Promise.all(watches.map((watch) => watch.next()));
    await until("both watches report the denial", () => denied.size === 2);
    await setAccess("read");
    const lengths = (await results).map(({ value }) => Array.isArray(value) && value.length);
    assert.deepEqual(lengths, [1, 1]);
  });
});

describe("an agent's watch of all services [slow]", () => {
  it("logs a warning if it has no token and ACLs deny by default", async () => {
    const acl = { enabled: true, default_policy: "deny", tokens: { master: "root" } };
    const watches = [{ type: "services", args: ["true"] }];
    const config = await loadConfig({ dev: true, settings: { acl, watches } });
    let log = "";
    await using _agent = await startAgent({ config, log: (line) => (log += line) });
    await until("the agent warns", () => /WARN.*services is empty.*no token/.test(log));
  });
});

describe("a list that a rule hides while ACLs allow by default [slow]", () => {
  let agent: Agent;
  const tokens = { "with a token": "", "without a token": "" };

  before(async () => {
    const acl = { enabled: true, default_policy: "allow", tokens: { master: "root" } };
    agent = await startAgent({ config: await loadConfig({ dev: true, settings: { acl } }) });
    const root = agent.client({ token: "root" });
    const put = async (path: string, body: object) =>
      asJsonObject(await root.json("PUT", `/v1/acl/${path}`, { body: JSON.stringify(body) }));
    await until("the token works", () => root.kv.put("app/a", "1"));
    await root.kv.put("team/other", "1");
    const Rules = `key_prefix "app/" { policy = "deny" }
      key_prefix "team/" { policy = "deny" }
      key_prefix "team/own/" { policy = "read" }
      node_prefix "" { policy = "deny" }
      service_prefix "" { policy = "deny" }`;
    await put("policy", { Name: "app", Rules });
    const Policies = [{ Name: "app" }];
    tokens["with a token"] = String((await put("token", { Policies }))["SecretID"]);
    await put("token/00000000-0000-0000-0000-000000000002", { Policies });
  });
  after(() => agent[Symbol.asyncDispose]());

  const cases = [
    ["kv export app/", 1, /Permission denied.*-allow-incomplete/],
    ["kv apply -check -prune app/ -", 1, /Permission denied/],
    ["watch -type=keyprefix -prefix=app/", 1, /Permission denied/],
    ["watch -type=service -service=consul", 1, /Permission denied/],
    ["kv apply -check team/ -", 0, /Warning: .*cannot read all keys/],
    ["kv export -allow-incomplete app/", 0, /Omitted the keys/],
    ["kv export -allow-incomplete -format=yaml app/", 0, /Omitted the keys/],
    ["kv get -keys", 0, /ACLs may hide/],
    ["kv history app/", 0, /ACLs may hide/],
    ["kv watch", 0, /ACLs may hide/],
    ["watch -type=keyprefix -prefix=/", 0, /ACLs may hide/],
    ["watch -type=services", 0, /ACLs may hide/],
    ["watch -type=nodes", 0, /ACLs may hide/],
    ["kv watch empty/", 0, /^$/],
    ["watch -type=keyprefix -prefix=empty/", 0, /^$/],
  ] as const;
  for (const caller of ["with a token", "without a token"] as const)
    for (const [line, exitCode, message] of cases)
      it(`makes "${line}" report ${message} ${caller}`, async () => {
        const env = { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: tokens[caller] };
        const options = { env, input: "{}", interruptAt: /synced/ };
        const { code, err } = await kvorum(line.split(" "), options);
        assert.match(err, message);
        assert.equal(code, exitCode);
      });

  it("makes the library's list return nothing and emit a warning", async (t) => {
    const { mock } = t.mock.method(process, "emitWarning", () => undefined);
    const { kv } = agent.client({ token: tokens["with a token"] });
    await kv.list("empty/");
    assert.equal(mock.callCount(), 0);
    assert.deepEqual((await kv.list("app/")).value, []);
    assert.match(String(mock.calls[0]?.arguments[0]), /ACLs hide them/);
  });

  it("makes the library's watch of all services emit a warning", async (t) => {
    const { mock } = t.mock.method(process, "emitWarning", () => undefined);
    const client = agent.client({ token: tokens["with a token"] });
    await client.watch({ type: "keyprefix", prefix: "empty/" }).next();
    assert.equal(mock.callCount(), 0);
    assert.deepEqual((await client.watch({ type: "services" }).next()).value, {});
    assert.match(String(mock.calls[0]?.arguments[0]), /services is empty because ACLs hide/);
  });
});
