import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { describe, it } from "node:test";
import { forwardTo, startProxy } from "../../../support/agent-proxy.ts";
import { until } from "../../../support/until.ts";
import { agent, json, kvorum, ROOT, useAclAgent } from "../../api/consul/acl-agent.ts";
import { TemplateSite, writeKeys } from "./support.ts";

const READ_ALL = ["key_prefix", "service_prefix", "node_prefix", "agent_prefix"]
  .map((kind) => `${kind} "" { policy = "read" }`)
  .join("\n");

/** A template for each function that reads the cluster. */
const READS = {
  key: '{{ key "acl/a" }}',
  keyOrDefault: '{{ keyOrDefault "acl/a" "default" }}',
  "keyOrDefault of a missing key": '{{ keyOrDefault "acl/none" "default" }}',
  keyExists: '{{ keyExists "acl/a" }}',
  ls: '{{ ls "acl" }}',
  tree: '{{ tree "acl/" }}',
  layers: '{{ layers "optional:acl/" }}',
  service: '{{ service "acl" | len }}',
  services: "{{ services }}",
  nodes: "{{ nodes }}",
  node: '{{ node "first" }}',
};

async function createToken(rules: string): Promise<string> {
  const { ID } = await json("PUT acl/policy", { Name: randomUUID(), Rules: rules });
  return (await json("PUT acl/token", { Policies: [{ ID }] })).SecretID;
}

function register(node: string, service: string): Promise<unknown> {
  return json("PUT catalog/register", {
    Node: node,
    Address: "10.0.0.1",
    Service: { Service: service },
  });
}

async function fillAclData(): Promise<void> {
  await writeKeys({ "acl/a": "1", "acl/b": "2" });
  for (const node of ["first", "second"]) await register(node, "acl");
}

describe("the inputs of kvorum template [slow]", () => {
  useAclAgent();

  it("follows services and keys that other results name", async (t) => {
    await writeKeys({ "follow/one": "1", "follow/two": "2" });
    const body = '{{ key (print "follow/" .Node) }}';
    const site = new TemplateSite(t, `[{{ range service "follow" }}${body}{{ end }}]`);
    site.start();
    await site.waitFor("[]");
    await register("two", "follow");
    await site.waitFor("[2]");
    await register("one", "follow");
    await site.waitFor("[12]");
    await json("PUT catalog/deregister", { Node: "two" });
    await writeKeys({ "follow/one": "3" });
    await site.waitFor("[3]");
  });

  it("keeps the file while a required key is deleted, but uses a default", async (t) => {
    await writeKeys({ "gone/key": "a", "gone/optional": "b", "gone/list/c": "c" });
    const list = '{{ range safeLs "gone/list" }}{{ .Value }}{{ end }}';
    const site = new TemplateSite(
      t,
      `{{ key "gone/key" }}{{ keyOrDefault "gone/optional" "-" }}${list}`,
    );
    site.start();
    await site.waitFor("abc");
    await writeKeys({ "gone/optional": undefined });
    await site.waitFor("a-c");
    await writeKeys({ "gone/key": undefined, "gone/optional": "x" });
    await site.waitForLog(/Waiting for the key "gone\/key"/);
    await writeKeys({ "gone/key": "d", "gone/list/c": undefined });
    await site.waitForLog(/Waiting for keys under "gone\/list"/);
    assert.equal(site.read(), "a-c");
    await writeKeys({ "gone/list/e": "e" });
    await site.waitFor("dxe");
  });

  it("never shows a part of a transaction, in one file or across files", async (t) => {
    const write = (value: number) =>
      writeKeys({ "x/a": `${value}`, "y/b": `${value}`, "z/c": `${value}` });
    await write(0);
    const site = new TemplateSite(t, '{{ key "x/a" }} {{ range ls "y/" }}{{ .Value }}{{ end }} ');
    site.write("other", '{{ keyOrDefault "z/c" "" }}\n');
    const command = 'cat "$DIR/out" "$DIR/second" >> "$DIR/seen"';
    site.start(site.flag(command), site.flag(command, "other", "second"));
    const listSeen = (): readonly string[] => site.read("seen")?.split("\n").slice(0, -1) ?? [];
    for (let value = 1; listSeen().length < 30 && value < 100_000; value++) await write(value);
    assert.ok(listSeen().length >= 30);
    for (const line of listSeen()) assert.match(line, /^(\d+) \1 \1$/);
  });

  for (const [name, template] of Object.entries(READS))
    it(`treats a denied ${name} as an error, with and without a token`, async (t) => {
      await fillAclData();
      const site = new TemplateSite(t, template);
      site.env["KVORUM_HTTP_TOKEN"] = await createToken(READ_ALL);
      await site.render();
      for (const token of [await createToken('key "other" { policy = "read" }'), ""]) {
        site.env["KVORUM_HTTP_TOKEN"] = token;
        await site.assertRefused(/Permission denied/, "-allow-incomplete");
      }
    });

  for (const name of ["ls", "tree", "layers", "service", "services", "nodes"] as const)
    it(`refuses ${name} if ACLs hide a part, unless -allow-incomplete is set`, async (t) => {
      await fillAclData();
      await register("second", "hidden");
      const site = new TemplateSite(t, READS[name]);
      const denials = 'key "acl/b" { policy = "deny" }\nnode "second" { policy = "deny" }';
      const rules = `${READ_ALL}\n${denials}\nservice "hidden" { policy = "deny" }`;
      site.env["KVORUM_HTTP_TOKEN"] = await createToken(rules);
      await site.assertRefused(/ACLs hide some results/);
      assert.doesNotMatch((await site.render("-allow-incomplete")) ?? "", /acl\/b|second|hidden/);
    });

  it("names the permission that node lacks", async (t) => {
    await fillAclData();
    const site = new TemplateSite(t, "{{ with node }}{{ end }}");
    site.env["KVORUM_HTTP_TOKEN"] = await createToken('key "other" { policy = "read" }');
    await site.assertRefused(/Missing permission: agent ".*": read/);
    site.write("in", READS.node);
    await site.assertRefused(/Missing permission: node "first": read/);
  });

  it("is not stopped by a denied name that only a placeholder has produced", async (t) => {
    await writeKeys({ "team/pointer": "team/a", "team/a/value": "1" });
    const site = new TemplateSite(t, '{{ key (print (key "team/pointer") "/value") }}');
    site.env["KVORUM_HTTP_TOKEN"] = await createToken('key_prefix "team/" { policy = "read" }');
    assert.equal(await site.render(), "1");
  });

  it("recovers when a template stops naming a denied key", async (t) => {
    await writeKeys({ "move/pointer": "move/a", "move/a": "1", "move/b": "2" });
    const site = new TemplateSite(t, '{{ key (key "move/pointer") }}');
    const policy = { Name: "move", Rules: 'key_prefix "move/" { policy = "read" }' };
    const { ID } = await json("PUT acl/policy", policy);
    site.env["KVORUM_HTTP_TOKEN"] = (await json("PUT acl/token", { Policies: [{ ID }] })).SecretID;
    site.start();
    await site.waitFor("1");
    await json(`PUT acl/policy/${ID}`, {
      ...policy,
      Rules: `${policy.Rules}\nkey "move/a" { policy = "deny" }`,
    });
    await site.waitForLog(/Permission denied/);
    await writeKeys({ "move/pointer": "move/b" });
    await site.waitFor("2");
  });

  it("keeps the file while its token is revoked, and follows the token file", async (t) => {
    await writeKeys({ "rotate/a": "1" });
    const site = new TemplateSite(t, '{{ key "rotate/a" }} {{ service "rotate" | len }}');
    const token = await createToken(READ_ALL);
    site.write("token", token);
    site.start(`-token-file=${site.path("token")}`);
    await site.waitFor("1 0");
    const { AccessorID } = await json("GET acl/token/self", undefined, token);
    await json(`DELETE acl/token/${AccessorID}`);
    await writeKeys({ "rotate/a": "2" });
    await register("first", "rotate");
    await site.waitForLog(/ACL not found.*Write a valid token to .*token/);
    assert.equal(site.read(), "1 0");
    site.write("token", await createToken(READ_ALL));
    await site.waitFor("2 1");
  });

  for (const failing of [/\/kv\/|\/txn/, /\/health\//])
    it(`renders nothing while ${failing} has no leader, even at the start`, async (t) => {
      await writeKeys({ "outage/a": "1" });
      const site = new TemplateSite(t, '{{ keyOrDefault "outage/a" "" }} {{ service "outage" }}');
      site.write("out", "old");
      const forward = forwardTo(agent);
      const requests: string[] = [];
      const proxy = await startProxy(t, (request, response) => {
        requests.push(request.url ?? "");
        if (failing.test(request.url ?? "")) response.writeHead(500).end("No cluster leader");
        else forward(request, response);
      });
      const command = site.start(`-consul-addr=${proxy.address}`, "-once");
      await site.waitForLog(/No cluster leader/);
      assert.equal(site.read(), "old");
      assert.doesNotMatch(requests.join(), /stale|cached/);
      proxy.switchTo(forward);
      await until("the command ends", () => command.code !== undefined);
      assert.deepEqual([command.code, site.read()], [0, "1 []"]);
    });

  it("follows a restore back to older keys and instances", async (t) => {
    await writeKeys({ "restore/a": "old", "restored/b": "old" });
    const keys = '{{ key "restore/a" }} {{ key "restored/b" }}';
    const site = new TemplateSite(t, `${keys} {{ service "restore" | len }}`);
    await kvorum(`snapshot save ${site.path("snapshot")}`);
    await writeKeys({ "restore/a": "new", "restored/b": "new" });
    await register("first", "restore");
    site.start(site.flag('cut -d" " -f1,2 "$DIR/out" >> "$DIR/seen"'));
    await site.waitFor("new new 1");
    const body = readFileSync(site.path("snapshot"));
    await agent.client({ token: ROOT }).ask("PUT", "/v1/snapshot", { body });
    await site.waitFor("old old 0");
    assert.doesNotMatch(site.read("seen") ?? "", /old new|new old/);
  });

  for (const hasSharedRoute of [true, false])
    it(`follows many inputs on few connections, ${hasSharedRoute ? "with" : "without"} /v1/watch`, async (t) => {
      const names = Array.from({ length: 30 }, (_, at) => `crowd-${hasSharedRoute}-${at}`);
      const reads = names.map((name) => `{{ key "${name}/a" }}{{ service "${name}" | len }}`);
      const writeAll = (value: string) =>
        writeKeys(Object.fromEntries(names.map((name) => [`${name}/a`, value])));
      await writeAll("a");
      const forward = forwardTo(agent);
      const sockets = new Set<Socket>();
      let peak = 0;
      let serviceReads = 0;
      const proxy = await startProxy(t, (request, response) => {
        sockets.add(request.socket);
        peak = Math.max(peak, [...sockets].filter((socket) => socket.readable).length);
        if (request.url?.startsWith("/v1/health/")) serviceReads++;
        if (hasSharedRoute || !request.url?.startsWith("/v1/watch")) forward(request, response);
        else response.writeHead(404).end();
      });
      const site = new TemplateSite(t, reads.join(""));
      site.start(`-http-addr=${proxy.address}`);
      await site.waitFor("a0".repeat(names.length));
      for (const name of names) await register("first", name);
      await site.waitFor("a1".repeat(names.length));
      serviceReads = 0;
      for (const [at, name] of names.entries()) {
        if (at % 10 !== 9) continue;
        await writeKeys({ [`${name}/a`]: "b" });
        await until("the key arrives", () => site.read()?.[2 * at] === "b");
      }
      // The proxy can see a new connection before the end of the one that it replaces.
      assert.ok(peak <= 2 * 9, `${peak} connections`);
      if (hasSharedRoute) assert.ok(serviceReads < names.length, `${serviceReads} reads`);
    });

  for (const [read, message] of [
    ['key (print "named/" $value)', /Waiting for the key "named\/\*\*\*"/],
    ['safeLs (print "named/" (toLower $value))', /Waiting for keys under "named\/\*\*\*"/],
    ['key (print "denied/" $value)', /Permission denied.*denied\/\*\*\*/],
    ['ls (print "denied/" $value)', /Permission denied.*denied\/\*\*\*/],
    ['layers (print "named/" $value)', /named\/\*\*\*: no such key/],
    ["service $value", /the service "\*\*\*": Permission denied/],
    ["node $value", /the node "\*\*\*": Permission denied/],
    ['file (print "/nonexistent/" $value)', /nonexistent\/\*\*\*: no such file/],
  ] as const)
    it(`hides a value that is a part of a name in ${read}`, async (t) => {
      await writeKeys({ "named/value": "SEKRET", "named/prose": "Waiting for Permission" });
      await register("SEKRET", "named");
      const values = '{{ key "named/prose" }}{{ $value := key "named/value" }}';
      const site = new TemplateSite(t, `${values}{{ ${read} }}`);
      site.env["KVORUM_HTTP_TOKEN"] = await createToken('key_prefix "named/" { policy = "read" }');
      const command = site.start();
      await site.waitForLog(message);
      assert.doesNotMatch(command.output, /sekret/i);
    });

  it("follows a local file", async (t) => {
    const site = new TemplateSite(t, '{{ file (print (env "DIR") "/part") }}');
    site.write("part", "a");
    site.start();
    await site.waitFor("a");
    site.write("part", "b");
    await site.waitFor("b");
  });

  const excesses = {
    "1024 queries": '{{ range 1025 }}{{ service (print "s" .) }}{{ end }}',
    "16384 keys": '{{ range 16385 }}{{ keyExists (print "many/" .) }}{{ end }}',
  };
  for (const [limit, template] of Object.entries(excesses))
    it(`refuses more than ${limit} before it sends a request`, async (t) => {
      const proxy = await startProxy(t, () => assert.fail("The command has sent a request"));
      const site = new TemplateSite(t, template);
      await site.assertRefused(new RegExp(`limit of ${limit}`), `-http-addr=${proxy.address}`);
    });
});
