import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { type Agent, type Client, loadConfig, startAgent } from "../../../src/index.ts";
import { asJsonObject } from "../../../src/lib/util/json.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { kvorum } from "./support.ts";

const READ_ALL = ["key", "node", "service"].map((it) => `${it}_prefix "" { policy = "read" }`);
const HIDING = ['key_prefix "app/admin/"', 'node "hidden"', 'service "secret"'].map(
  (rule) => `${rule} { policy = "deny" }`,
);
const TEMPLATES = [
  '{{ range tree "app/" }}{{ .Key }}{{ end }}',
  '{{ range ls "app/" }}{{ .Key }}{{ end }}',
  '{{ layers "app/" | toJSON }}',
  '{{ range service "web" }}{{ .Node }}{{ end }}',
  "{{ range services }}{{ .Name }}{{ end }}",
  "{{ range nodes }}{{ .Node }}{{ end }}",
  '{{ range (node "shown").Services }}{{ .Service }}{{ end }}',
];
const COMMANDS = [
  "kv export OPTION app/",
  "kv export OPTION -format=yaml app/",
  "kv layers OPTION app/",
  "env OPTION -once -from=app/ -- true",
  "env OPTION -once -prefix=app true",
];

describe("readers that pass a list on [slow]", () => {
  let agent: Agent;
  let root: Client;
  let directory = "";
  let token = "";
  let policyId = "";

  const put = async (path: string, body: object) =>
    asJsonObject(await root.json("PUT", `/v1/${path}`, { body: JSON.stringify(body) }));
  const setRules = (rules: readonly string[]) =>
    put(`acl/policy/${policyId}`, { Name: "reader", Rules: rules.join("\n") });
  const toTemplateLine = (text: string) => {
    const source = join(directory, "in.tpl");
    writeFileSync(source, text);
    return `template OPTION -once -dry -template=${source}:${join(directory, "out")}`;
  };
  const run = (line: string, secret: string, option = "", address = agent.httpAddress) =>
    kvorum(line.replace("OPTION", option).split(/ +/), {
      env: {
        PATH: process.env["PATH"] ?? "",
        CONSUL_HTTP_ADDR: address,
        CONSUL_HTTP_TOKEN: secret,
      },
    });

  before(async () => {
    directory = createTempDirectory("partial-lists");
    const acl = { enabled: true, default_policy: "deny", tokens: { master: "root" } };
    agent = await startAgent({ config: await loadConfig({ dev: true, settings: { acl } }) });
    root = agent.client({ token: "root" });
    await until("the token works", () => root.kv.put("app/a", "1"));
    await root.kv.put("app/admin/pw", "2");
    for (const [Node, Service] of [
      ["shown", "web"],
      ["shown", "secret"],
      ["hidden", "web"],
    ])
      await put("catalog/register", { Node, Address: "10.0.0.1", Service: { Service } });
    policyId = String((await put("acl/policy", { Name: "reader" }))["ID"]);
    const Policies = [{ ID: policyId }];
    token = String((await put("acl/token", { Policies }))["SecretID"]);
    await put("acl/token/00000000-0000-0000-0000-000000000002", { Policies });
  });
  after(async () => {
    await agent[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  for (const caller of ["with a token", "without a token"]) {
    const getSecret = () => (caller === "with a token" ? token : "");

    for (const reader of [...COMMANDS, ...TEMPLATES])
      it(`${reader} ${caller} needs -allow-incomplete only if ACLs hide a part`, async () => {
        const line = TEMPLATES.includes(reader) ? toTemplateLine(reader) : reader;
        await setRules([...READ_ALL, ...HIDING]);
        const refused = await run(line, getSecret());
        assert.notEqual(refused.code, 0);
        assert.match(refused.err, /Permission denied.*-allow-incomplete/);
        const accepted = await run(line, getSecret(), "-allow-incomplete");
        assert.equal(accepted.code, 0, accepted.err);
        await setRules(READ_ALL);
        assert.equal((await run(line, getSecret())).code, 0);
      });

    it(`mirrorSettings ${caller} needs allowIncomplete if ACLs hide a part`, async () => {
      await setRules([...READ_ALL, ...HIDING]);
      using client = agent.client({ token: getSecret() });
      const start = (allowIncomplete?: boolean) =>
        client.mirrorSettings(["app/"], (value) => value, { allowIncomplete });
      await assert.rejects(start(), /ACLs hide some keys under "app\/".*allowIncomplete/);
      await using settings = await start(true);
      assert.deepEqual({ ...settings.value }, { a: "1" });
    });
  }

  it("does not count the hidden keys of a sibling whose name begins like the folder's", async () => {
    await setRules(['key_prefix "cfg/" { policy = "read" }']);
    for (const key of ["cfg/a", "cfg-staging/a"]) await root.kv.put(key, "1");
    const template = toTemplateLine('{{ range ls "cfg" }}{{ .Key }}{{ end }}');
    for (const line of [template, "env -once -prefix=cfg true"])
      assert.equal((await run(line, token)).code, 0, line);
  });

  it("keeps the settings once a key appears that the token cannot read", async () => {
    await setRules([...READ_ALL, 'key_prefix "later/admin/" { policy = "deny" }']);
    await root.kv.put("later/a", "1");
    using client = agent.client({ token });
    const options = { onError() {} };
    await using settings = await client.mirrorSettings(["later/"], (value) => value, options);
    await root.kv.put("later/admin/pw", "2");
    await root.kv.put("later/a", "3");
    await until("the mirror reports the key", () => settings.error?.code === "permission-denied");
    assert.deepEqual({ ...settings.value }, { a: "1" });
  });

  it("tells a missing node from a denied one, also in a cluster without ACLs", async () => {
    const line = toTemplateLine('{{ with node "nope" }}{{ if not .Node }}gone{{ end }}{{ end }}');
    await using open = await startAgent({ config: await loadConfig({ dev: true }) });
    assert.match((await run(line, "", "", open.httpAddress)).out, /gone/);
    await setRules(READ_ALL);
    assert.match((await run(line, "")).out, /gone/);
    await setRules([...READ_ALL, 'node "nope" { policy = "deny" }']);
    assert.match((await run(line, "")).err, /Missing permission: node "nope": read/);
  });
});

describe("a default policy that denies", () => {
  const load = (settings: Record<string, unknown>) => loadConfig({ dev: true, settings });

  it("is refused if nothing says whether ACLs are enabled", async () => {
    await assert.rejects(load({ acl: { default_policy: "deny" } }), /Set acl.enabled to true/);
    await assert.rejects(load({ acl_default_policy: "deny" }), /Set acl.enabled to true/);
    await load({ acl: { default_policy: "deny", enabled: false } });
    await load({ acl_default_policy: "deny", acl_datacenter: "dc1" });
  });
});
