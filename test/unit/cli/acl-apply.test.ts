import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, before, beforeEach, describe, it, type TestContext } from "node:test";
import { SignJWT } from "jose";
import { listenOnFreePort } from "../../support/listening.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { agent, json, ROOT, send, useAclAgent } from "../api/consul/acl-agent.ts";
import { kvorum } from "./support.ts";

type Files = Readonly<Record<string, string | Buffer>>;

const KEYS = generateKeyPairSync("ec", { namedCurve: "P-256" });
const READ_SHOP = 'key_prefix "shop/" { policy = "read" }';
const MANAGE = 'acl = "write"';
const formatBindingRule = (selector: string, role = "shop") => `
binding-rules:
  deploy: { method: ci, selector: '${selector}', bind-type: role, bind-name: "${role}" }
`;
const SHOP: Files = {
  "common/find.hcl": 'node_prefix "" { policy = "read" }\n',
  "README.md": "# Access",
  "shop.yaml": `policies:
  shop:
    description: The shop's keys
    datacenters: [dc1]
    rules: |
      # Settings
      ${READ_SHOP}
roles:
  shop:
    policies: [shop, find, builtin/global-read-only]
    service-identities: [web, "db:dc1,dc2"]
    node-identities: ["n1:dc1"]
    templated-policies: [builtin/dns, "builtin/node:n2"]
${formatBindingRule('value.project == "shop"')}`,
};

describe("acl apply [slow]", () => {
  let root = "";
  let count = 0;

  function apply(files: Files, flags = "-yes", token = ROOT, address = agent.httpAddress) {
    const directory = join(root, `acl${count++}`);
    mkdirSync(directory);
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(join(directory, name)), { recursive: true });
      writeFileSync(join(directory, name), content);
    }
    return kvorum(["acl", "apply", ...flags.split(" "), directory], {
      env: { CONSUL_HTTP_ADDR: address, CONSUL_HTTP_TOKEN: token },
    });
  }

  async function succeed(...args: Parameters<typeof apply>) {
    const result = await apply(...args);
    assert.equal(result.code, 0, result.out + result.err);
    return result;
  }

  const listAll = () =>
    Promise.all(["policies", "roles", "binding-rules"].map((list) => json(`GET acl/${list}`)));

  async function assertRefused(message: RegExp, ...args: Parameters<typeof apply>) {
    const stored = await listAll();
    const { code, err } = await apply(...args);
    assert.match(err, message);
    assert.equal(code, 1, err);
    assert.deepEqual(await listAll(), stored);
  }

  async function createToken(grants: object): Promise<string> {
    return (await json("PUT acl/token", grants)).SecretID;
  }

  async function logIn(): Promise<string> {
    const BearerToken = await new SignJWT({ project: "shop" })
      .setProtectedHeader({ alg: "ES256" })
      .setIssuedAt()
      .setExpirationTime("5m")
      .sign(KEYS.privateKey);
    return (await json("POST acl/login", { AuthMethod: "ci", BearerToken })).SecretID;
  }

  /** Starts a proxy that loses the response to a commit, or runs `interfere` before it. */
  async function startProxy(t: TestContext, interfere?: () => Promise<unknown>): Promise<string> {
    const proxy = createServer(async (request, response) => {
      const { method = "", url = "", headers } = request;
      const isChosen = url === "/v1/acl/apply";
      if (isChosen) await interfere?.();
      const upstream = await fetch(`http://${agent.httpAddress}${url}`, {
        method,
        headers: { "X-Consul-Token": String(headers["x-consul-token"]) },
        body: (await buffer(request)).toString() || null,
      });
      const text = await upstream.text();
      const isLost = isChosen && interfere === undefined;
      response.writeHead(isLost ? 502 : upstream.status).end(isLost ? "" : text);
    });
    t.after(() => proxy.close().closeAllConnections());
    return listenOnFreePort(proxy);
  }

  useAclAgent();
  before(async () => {
    root = createTempDirectory("acl");
    const JWTValidationPubKeys = [KEYS.publicKey.export({ type: "spki", format: "pem" })];
    const Config = { JWTValidationPubKeys, ClaimMappings: { project: "project" } };
    await json("PUT acl/auth-method", { Name: "ci", Type: "jwt", Config });
  });
  beforeEach(async () => {
    const [policies, roles, rules] = await listAll();
    for (const [kind, rows] of Object.entries({
      policy: policies,
      role: roles,
      "binding-rule": rules,
    }))
      for (const { ID } of rows) await send(`DELETE acl/${kind}/${ID}`);
  });
  after(() => removeDirectory(root));

  it("creates every kind of object, and then finds no difference", async () => {
    const check = await apply(SHOP, "-check");
    assert.equal(check.code, 2, check.err);
    assert.match(check.out, /^\+ policy shop\n(.*\n)*.*\+key_prefix "shop\/"/m);
    assert.deepEqual(await json("GET acl/roles"), []);

    const { out, err } = await succeed(SHOP);
    assert.match(out, /4 to create, 0 to update, 0 to delete\nSuccess! Applied 4 changes\n$/);
    assert.equal(err, "");
    const token = await logIn();
    assert.equal((await send("GET kv/shop/a", undefined, token)).status, 404);
    assert.equal((await send("PUT kv/shop/a", "x", token)).status, 403);
    const role = await json("GET acl/role/name/shop");
    assert.deepEqual(role.NodeIdentities, [{ NodeName: "n1", Datacenter: "dc1" }]);
    assert.deepEqual(role.ServiceIdentities[1], { ServiceName: "db", Datacenters: ["dc1", "dc2"] });
    assert.equal(
      (await succeed(SHOP, "-check -prune")).out,
      "0 to create, 0 to update, 0 to delete\n",
    );
  });

  it("finds no difference in files that were saved on Windows", async () => {
    await succeed(SHOP);
    for (const encoding of ["utf8", "utf16le"] as const) {
      const saved = Object.entries(SHOP).map(([name, text]) => [
        name,
        Buffer.from(`\ufeff${`${text}`.trimEnd().replaceAll("\n", "\r\n")}`, encoding),
      ]);
      await succeed(Object.fromEntries(saved), "-check -prune");
    }
  });

  it("updates objects in place, so that tokens keep them", async () => {
    await json("PUT acl/policy", { Name: "shop", Description: "By hand", Datacenters: ["dc1"] });
    const token = await createToken({ Policies: [{ Name: "shop" }] });
    await succeed({ "shop.hcl": READ_SHOP.replace("read", "write") });
    assert.equal((await send("PUT kv/shop/a", "x", token)).status, 200);
    const { Description, Datacenters } = await json("GET acl/policy/name/shop");
    assert.deepEqual([Description, Datacenters], ["By hand", ["dc1"]]);
  });

  it("leaves no wider binding rule of the same name behind", async () => {
    await json("PUT acl/role", { Name: "shop" });
    const wide = { Description: "deploy", AuthMethod: "ci", BindType: "role", BindName: "shop" };
    await json("PUT acl/binding-rule", wide);
    await json("PUT acl/binding-rule", wide);
    await succeed({ "ci.yaml": formatBindingRule('value.project == "shop"') });
    const rules: { Selector: string }[] = await json("GET acl/binding-rules");
    assert.deepEqual(
      rules.map(({ Selector }) => Selector),
      ['value.project == "shop"'],
    );
  });

  it("deletes other objects only with -prune, and never a built-in policy", async () => {
    await succeed(SHOP);
    const files = { "new.hcl": READ_SHOP, "old.hcl.bak": "" };
    const { err } = await succeed(files);
    assert.match(err, /old\.hcl\.bak is not HCL, YAML or JSON/);
    assert.match(err, /no file defines policy .*role shop, binding-rule ci\/deploy.*add -prune/);
    await assertRefused(/-prune could delete what it defines/, files, "-yes -prune");
    const known = { "new.hcl": READ_SHOP };
    assert.equal((await apply(known, "-check -prune")).code, 2);
    await succeed(known, "-yes -prune");
    const names = (await listAll()).flat().map(({ Name }) => Name);
    assert.deepEqual(names.sort(), ["builtin/global-read-only", "global-management", "new"]);
  });

  it("prunes a policy or role that a token has only with -force", async () => {
    await succeed(SHOP);
    await createToken({ Policies: [{ Name: "find" }], Roles: [{ Name: "shop" }] });
    const renamed = { "discover.hcl": READ_SHOP };
    const message = /delete role shop, because 1 token has it.*\n.*delete policy find, because/;
    await assertRefused(message, renamed, "-dry-run -prune");
    await assertRefused(message, renamed, "-yes -prune");
    await succeed(renamed, "-yes -prune -force");
  });

  it("writes nothing if any file is invalid", async () => {
    const role = (fields: string) => `roles: { r: { ${fields} } }`;
    const cases: readonly (readonly [string, string, RegExp])[] = [
      [
        "z.hcl",
        'key_prefix "a/" { policy = "red" }',
        /z\.hcl: policy z: .*"red" is not an access level/s,
      ],
      ["z.hcl", 'key_prefix "a/*" { policy = "deny" }', /\* is not a wildcard/],
      ["z.hcl", "\n", /z\.hcl is empty/],
      ["z z.hcl", READ_SHOP, /invalid Name/],
      ["z/a.hcl", READ_SHOP, /policy a: it is already defined by .*a\.hcl/],
      ["global-management.hcl", READ_SHOP, /already defined by Kvorum/],
      ["z.yaml", "policies: { builtin/x: { rules: '' } }", /reserved/],
      ["z.yaml", "policies: { z: { description: x } }", /needs a value for "rules"/],
      ["z.yaml", `policies:\n  z:\n    rules: >\n      # no\n      ${READ_SHOP}`, /rules: \|/],
      ["z.yaml", "policy: {}", /line 1.*unknown section "policy"/],
      ["z.yaml", role("policy: [a]"), /unknown field "policy"/],
      ["z.yaml", role("node-identities: ['n1:DC1']"), /datacenter "DC1" in lower case/],
      ["z.yaml", `policies: { z: { datacenters: [DC1], rules: '${READ_SHOP}' } }`, /lower case/],
      ["z.yaml", role("policies: a"), /must be a list/],
      ["z.yaml", role("policies: [b]"), /no file defines the policy b/],
      ["z.yaml", role("service-identities: [Web!]"), /invalid name/],
      ["z.yaml", role("node-identities: [n1]"), /missing the datacenter/],
      ["z.yaml", role("templated-policies: [builtin/none]"), /no such ACL templated policy/],
      ["z.yaml", formatBindingRule("", "none"), /no file defines the role none/],
      ["z.yaml", formatBindingRule("value.project =="), /Selector is invalid/],
      ["z.yaml", formatBindingRule("", `$\{value.team}`), /invalid BindName/],
      [
        "z.yaml",
        formatBindingRule("").replace("ci", "cd"),
        /cannot find auth method with name "cd"/,
      ],
      ["z.yaml", formatBindingRule("").replace("selector: '',", ""), /value for "selector"/],
      ["z.json", '{"roles": ', /z\.json/],
    ];
    for (const [name, text, message] of cases)
      await assertRefused(message, { "a.hcl": READ_SHOP, [name]: text });
    await assertRefused(/defines no policy/, { "README.md": "" }, "-yes -prune");
  });

  it("refuses to prune a policy that a role in the files needs", async () => {
    await json("PUT acl/policy", { Name: "manual" });
    const files = { "r.yaml": "roles: { r: { policies: [manual] } }" };
    await assertRefused(/no file defines the policy manual/, files, "-yes -prune");
    await succeed(files);
  });

  it("refuses each way of taking acl:write from its caller", async () => {
    const files = { "admin.hcl": MANAGE, "r.yaml": "roles: { r: { policies: [admin] } }" };
    await succeed(files);
    const token = await createToken({ Roles: [{ Name: "r" }] });
    const elsewhere = `policies: { admin: { datacenters: [dc2], rules: '${MANAGE}' } }`;
    for (const changed of [
      { ...files, "admin.hcl": 'acl = "read"' },
      { ...files, "r.yaml": "roles: { r: {} }" },
      { ...files, "no.hcl": 'acl = "deny"', "r.yaml": "roles: { r: { policies: [admin, no] } }" },
      { "admin.yaml": elsewhere, "r.yaml": files["r.yaml"] },
      { "admin.hcl": MANAGE },
    ] as Files[])
      await assertRefused(/you would lose acl:write/, changed, "-yes -prune -force", token);
  });

  it("refuses to delete the binding rule with which its caller logs in", async () => {
    const files = { "admin.hcl": MANAGE, "r.yaml": "roles: { shop: { policies: [admin] } }" };
    await succeed({ ...files, "ci.yaml": formatBindingRule("") });
    const token = await logIn();
    await assertRefused(/you would lose acl:write or the login/, files, "-yes -prune", token);
    const renamed = formatBindingRule("").replace("deploy", "apply");
    await succeed({ ...files, "ci.yaml": renamed }, "-yes -prune", token);
  });

  it("changes all objects at one index, even if it moves the caller's access", async (t) => {
    const from = {
      "a.hcl": MANAGE,
      "old.hcl": READ_SHOP,
      "r.yaml": "roles: { shop: { policies: [a, old] } }",
    };
    const to = {
      "a.hcl": READ_SHOP,
      "b.hcl": MANAGE,
      "r.yaml": `roles: { shop: { policies: [a, b] } }${formatBindingRule("")}`,
    };
    await succeed(from, "-yes -prune");
    const { SecretID: token, AccessorID } = await json("PUT acl/token", {
      Roles: [{ Name: "shop" }],
      Policies: [{ Name: "old" }],
    });
    assert.equal((await apply(to, "-yes -prune -force", token, await startProxy(t))).code, 1);
    await succeed(to, "-check -prune", token);
    const rows = [...(await listAll()).flat(), await json(`GET acl/token/${AccessorID}`)];
    const changed = rows.filter(({ Name = "" }) => !/global/.test(Name));
    assert.equal(changed.length, 5);
    assert.equal(new Set(changed.map(({ ModifyIndex }) => ModifyIndex)).size, 1);
  });

  it("applies nothing if an object has changed since it was read", async (t) => {
    const { ID } = await json("PUT acl/policy", { Name: "a" });
    for (const [at, files] of [{ "a.hcl": MANAGE }, { "r.yaml": "roles: { r: {} }" }].entries()) {
      const edit = () => json(`PUT acl/policy/${ID}`, { Name: "a", Description: `edit ${at}` });
      const all = { ...files, "new.hcl": READ_SHOP } as Files;
      const { code, err } = await apply(all, "-yes -prune", ROOT, await startProxy(t, edit));
      assert.equal(code, 2, err);
      assert.equal((await json(`GET acl/policy/${ID}`)).Description, `edit ${at}`);
      assert.equal((await send("GET acl/policy/name/new")).status, 403);
    }
  });

  it("refuses an invalid, misspelled or oversized plan over HTTP", async () => {
    const valid = { Kind: "policy", Object: { Name: "a" } };
    const stored = await listAll();
    for (const [status, changes] of [
      [400, [valid, { Kind: "role", Object: { Name: "r", Policies: [{ Name: "b" }] } }]],
      [400, [valid, { Kind: "policy", Delete: "00000000-0000-0000-0000-000000000001" }]],
      [400, [{ ...valid, Index: 7 }]],
      [400, [{ Kind: "token", Object: {} }]],
      [413, Array(4_097).fill(valid)],
    ] as const)
      assert.equal((await send("PUT acl/apply", changes)).status, status);
    assert.deepEqual(await listAll(), stored);
  });

  it("checks with acl:read, but applies nothing", async () => {
    const token = await createToken({ Policies: [{ Name: "builtin/global-read-only" }] });
    assert.equal((await apply(SHOP, "-check", token)).code, 2);
    await assertRefused(/lacks acl:write/, SHOP, "-yes", token);
  });
});
