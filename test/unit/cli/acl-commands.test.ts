import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { describe, it } from "node:test";
import type { Command } from "../../../src/cli/command.ts";
import { agent, json, ROOT, send, useAclAgent } from "../api/consul/acl-agent.ts";
import { kvorum, listCommands, ScriptedAgent } from "./support.ts";

type Row = Record<string, unknown>;

const run = (...argv: readonly string[]) =>
  kvorum(argv, { env: { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: ROOT } });

async function succeed(...argv: readonly string[]): Promise<void> {
  const { code, err } = await run(...argv);
  assert.equal(code, 0, `${argv.join(" ")}: ${err}`);
}

async function loadAclCommands(): Promise<ReadonlyMap<string, Command>> {
  const commands = new Map<string, Command>();
  for (const [name, { load }] of listCommands()) {
    if (!/^(acl |login$|logout$)/.test(name)) continue;
    const command = await load();
    assert("run" in command, name);
    commands.set(name, command);
  }
  return commands;
}

function createJwtConfig(BoundIssuer: string): Row {
  const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return { BoundIssuer, JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })] };
}

const GRANTS = {
  Policies: [{ Name: "old" }],
  ServiceIdentities: [{ ServiceName: "old", Datacenters: ["dc1"] }],
  NodeIdentities: [{ NodeName: "old", Datacenter: "dc1" }],
  TemplatedPolicies: [{ TemplateName: "builtin/node", TemplateVariables: { Name: "old" } }],
};

/** For each kind of resource, a body that sets every field. */
const SAMPLES: Readonly<Record<string, (Name: string) => Row>> = {
  token: () => ({ ...GRANTS, Roles: [{ Name: "old" }], ExpirationTTL: "1h" }),
  role: (Name) => ({ Name, ...GRANTS }),
  policy: (Name) => ({ Name, Rules: 'key "a/" { policy = "read" }', Datacenters: ["dc1"] }),
  "auth-method": (Name) => ({
    Name,
    Type: "jwt",
    DisplayName: "old",
    MaxTokenTTL: "1h",
    TokenLocality: "global",
    Config: createJwtConfig("old"),
  }),
  "binding-rule": () => ({
    AuthMethod: "old",
    Selector: 'value.team == "old"',
    BindType: "templated-policy",
    BindName: "builtin/node",
    BindVars: { Name: "old" },
  }),
};

describe("the commands that update ACLs [slow]", () => {
  useAclAgent();
  let count = 0;

  /** Creates a sample, and returns a function that updates it and returns the changed fields. */
  async function createSample(kind: string) {
    const body = SAMPLES[kind]?.(`sample-${count++}`) ?? assert.fail(`no sample of ${kind}`);
    const created = await json(`PUT acl/${kind}`, { Description: "old", ...body });
    const id = created.AccessorID ?? created.ID;
    const selector = id === undefined ? ["-name", created.Name] : ["-id", id];
    const read = (): Promise<Row> => json(`GET acl/${kind}/${selector[1]}`);
    const before = await read();
    return async (...args: readonly string[]): Promise<Row> => {
      await succeed("acl", kind, "update", ...selector, ...args);
      const after = await read();
      const changed = Object.keys({ ...before, ...after }).filter(
        (field) =>
          !["Hash", "ModifyIndex"].includes(field) &&
          JSON.stringify(before[field]) !== JSON.stringify(after[field]),
      );
      return Object.fromEntries(changed.map((field) => [field, after[field]]));
    };
  }

  it("change only the field that an option names", async () => {
    await json("PUT acl/policy", { Name: "old" });
    await json("PUT acl/role", { Name: "old" });
    const Config = { ...createJwtConfig("old"), ClaimMappings: { team: "team" } };
    await json("PUT acl/auth-method", { Name: "old", Type: "jwt", Config });
    const policy = await json("PUT acl/policy", { Name: "new" });
    const role = await json("PUT acl/role", { Name: "new" });
    /** The fields that each option changes, and its value with any further arguments. */
    const options: Readonly<Record<string, readonly [string, ...string[]]>> = {
      description: ["Description", "new"],
      name: ["Name", "renamed"],
      "policy-id": ["Policies", policy.ID],
      "policy-name": ["Policies", "new"],
      "role-id": ["Roles", role.ID],
      "role-name": ["Roles", "new"],
      "service-identity": ["ServiceIdentities", "new"],
      "node-identity": ["NodeIdentities", "new:dc1"],
      "templated-policy": ["TemplatedPolicies", "builtin/dns"],
      var: ["TemplatedPolicies", "name:new", "-templated-policy", "builtin/node"],
      clear: ["NodeIdentities", "node-identities"],
      "binding-rule clear": ["Selector", "selector"],
      rules: ["Rules", 'operator = "read"'],
      "valid-datacenter": ["Datacenters", "dc2"],
      config: ["Config", JSON.stringify(createJwtConfig("new"))],
      "display-name": ["DisplayName", "new"],
      "max-token-ttl": ["MaxTokenTTL", "2h"],
      "token-locality": ["TokenLocality", "local"],
      "bind-name": ["BindName", "builtin/service"],
      "bind-type": ["BindType BindVars", "role", "-bind-vars="],
      "bind-vars": ["BindVars", "name=new"],
      selector: ["Selector", 'value.team == "new"'],
      "literal-names": ["Rules", "true", "-rules", 'key "b/" { policy = "read" }'],
      format: ["", "json"],
      namespace: ["", "default"],
    };
    for (const [name, { flags = [] }] of await loadAclCommands()) {
      const [, kind = "", verb] = name.split(" ");
      if (verb !== "update") continue;
      for (const flag of flags) {
        const isSelector =
          (flag.into ?? flag.name) === "id" || (kind === "auth-method" && flag.name === "name");
        if (isSelector || flag.name === "no-merge") continue;
        const known = options[`${kind} ${flag.name}`] ?? options[flag.name.replace(/^append-/, "")];
        assert(known !== undefined || flag.kind === "bool", `no value for ${name} -${flag.name}`);
        const [fields, value, ...others] = known ?? ["", "true"];
        const update = await createSample(kind);
        const changed = await update(`-${flag.name}=${value}`, ...others);
        assert.equal(Object.keys(changed).sort().join(" "), fields, `${name} -${flag.name}`);
      }
    }
  });

  it("replace, extend or empty a list as the options say", async () => {
    for (const [kind, line, expected] of [
      ["token", "-policy-name new", ["new"]],
      ["token", "-append-policy-name new", ["old", "new"]],
      ["token", "-merge-policies -policy-name new", ["old", "new"]],
      ["token", "-clear policies", []],
      ["role", "-policy-name new", ["old", "new"]],
      ["role", "-clear policies -policy-name new", ["new"]],
    ] as const) {
      const update = await createSample(kind);
      const changed = await update(...line.split(" "));
      assert.deepEqual(Object.keys(changed), ["Policies"], line);
      const names = ((changed["Policies"] ?? []) as Row[]).map(({ Name }) => Name);
      assert.deepEqual(names, expected, line);
    }
  });

  it("remove a lifetime and all rules when that is explicit", async () => {
    const updateMethod = await createSample("auth-method");
    assert.deepEqual(await updateMethod("-max-token-ttl=0s"), { MaxTokenTTL: undefined });
    const updatePolicy = await createSample("policy");
    assert.deepEqual(await updatePolicy("-rules=# none"), { Rules: "# none" });
  });

  it("keep the rules of a legacy token, unless it is upgraded on purpose", async () => {
    const { ID } = await json("PUT acl/create", { Rules: 'key "" { policy = "write" }' });
    const { AccessorID } = await json("GET acl/token/self", undefined, ID);
    const update = ["acl", "token", "update", "-id", AccessorID, "-description", "x"];
    assert.match((await run(...update)).err, /legacy token.*-upgrade-legacy/);
    assert.equal((await send("PUT kv/a", 1, ID)).status, 200);
    await succeed(...update, "-upgrade-legacy");
    assert.equal((await send("PUT kv/a", 1, ID)).status, 403);
  });

  it("keep the permissions of a legacy management token", async () => {
    const { ID } = await json("PUT acl/create", { Type: "management" });
    const { AccessorID } = await json("GET acl/token/self", undefined, ID);
    await succeed("acl", "token", "update", "-id", AccessorID, "-description", "x");
    assert.equal((await send("GET acl/tokens", undefined, ID)).status, 200);
  });
});

describe("a policy with a rule that cannot match [slow]", () => {
  useAclAgent();
  const TYPO = 'key-prefix "a/" { policy = "deny" }';
  const WILDCARD = 'key_prefix "a/*" { policy = "deny" }';

  it("is refused by every command that takes rules", async () => {
    await json("PUT acl/policy", { Name: "update" });
    const before = await json("GET acl/policies");
    for (const [name, { flags = [] }] of await loadAclCommands()) {
      if (!flags.some((flag) => flag.name === "rules")) continue;
      const argv = [...name.split(" "), "-name", name.split(" ")[2] ?? ""];
      const { code, err } = await run(...argv, "-rules", WILDCARD);
      assert.equal(code, 1, name);
      assert.match(err, /key_prefix "a\/\*".*key_prefix "a\/".*-literal-names/s);
      const typo = await run(...argv, "-literal-names", "-rules", TYPO);
      assert.match(typo.err, /key-prefix.*key_prefix/);
      assert.doesNotMatch(typo.err, /-literal-names/);
    }
    assert.deepEqual(await json("GET acl/policies"), before);
  });

  it("gets only a warning if the rule grants write", async () => {
    const grant = 'node "" { policy = "write" }';
    const create = (rules: string) => run("acl", "policy", "create", "-name=w", "-rules", rules);
    assert.equal((await create(`${grant}\n${WILDCARD}`)).code, 1);
    const { code, err } = await create(grant);
    assert.equal(code, 0);
    assert.match(err, /^Warning: node "".*Use node_prefix ""/);
  });

  it("is refused over HTTP only on request, and only after authorization", async () => {
    const { ID } = await json("PUT acl/policy", { Name: "http", Rules: TYPO });
    for (const path of ["acl/policy", `acl/policy/${ID}`]) {
      const put = (check: string, Rules: string, token = ROOT) =>
        send(`PUT ${path}?check=${check}`, { Name: `http-${path.length}`, Rules }, token);
      assert.match((await put("all", WILDCARD)).text, /key_prefix "a\/\*"/);
      assert.equal((await put("keywords", TYPO)).status, 400);
      assert.equal((await put("typo", "")).status, 400);
      assert.equal((await put("all", WILDCARD, "")).status, 403);
      assert.equal((await put("keywords", WILDCARD)).status, 200);
    }
  });
});

describe("an ACL command with an option that would have no effect [slow]", () => {
  const ARGUMENTS: Readonly<Record<string, string>> = {
    "acl apply": " a",
    "acl set-agent-token": " agent a",
  };

  async function assertRefused(line: string, message: RegExp): Promise<void> {
    await using scripted = await ScriptedAgent.start([]);
    const { code, err } = await kvorum(line.split(" "), scripted);
    assert.deepEqual([code, scripted.requests], [1, []], line);
    assert.match(err, message, line);
    assert.doesNotMatch(err, /Warning/, line);
  }

  it("refuses it in every command that writes", async () => {
    for (const [name, { flags = [], writes }] of await loadAclCommands()) {
      if (!writes) continue;
      await assertRefused(`${name} a b c -token=x`, /-token must come before/);
      const args = ARGUMENTS[name] ?? "";
      for (const flag of flags.filter(({ kind }) => kind === "string"))
        await assertRefused(`${name} -${flag.name}=a -${flag.name}=b${args}`, /only once/);
      if (flags.some((flag) => flag.name === "format"))
        await assertRefused(`${name} -format=yaml${args}`, /-format must be/);
    }
  });

  for (const [line, message] of [
    ["acl policy delete -id a -name b", /only one of -id and -name/],
    ["acl token delete -id a -accessor-id b", /only once/],
    ["acl token create -service-identity web:dc1:dc2", /NAME:DATACENTER1,DATACENTER2/],
    ["acl token create -service-identity web:", /NAME:DATACENTER1,DATACENTER2/],
    ["acl role create -name a -node-identity n:dc1:dc2", /NAME:DATACENTER/],
    ["acl role update -id a -var name:a", /-var needs/],
    ["acl token create -templated-policy a -var b", /name:VALUE/],
    ["acl token create -policy-name a -secret=", /-secret is empty/],
    ["acl token create -policy-name a -accessor=", /-accessor is empty/],
    ["acl token update -id a -policy-name a -append-policy-id b", /Cannot both/],
    ["acl token update -id a -clear roles -merge-roles", /Cannot both/],
    ["acl role update -id a -clear roles", /-clear must be/],
    ["acl binding-rule update -id a -clear description", /-clear must be selector/],
    ["acl binding-rule update -id a -clear selector -selector b", /only one of/],
    ["acl binding-rule create -method a -bind-vars web", /name=VALUE/],
    ["acl set-agent-token agent -token-file=a", /must come before/],
    ["login -method a -bearer-token-file a -token-sink-file a -meta a", /Missing "="/],
  ] as const)
    it(`refuses "${line}"`, () => assertRefused(line, message));
});

describe("an ACL command that deletes", () => {
  useAclAgent();

  it("fails for an object that does not exist, or for a token's secret", async () => {
    const { SecretID } = await json("PUT acl/token", { Description: "leaked" });
    for (const name of (await loadAclCommands()).keys()) {
      if (!name.endsWith(" delete")) continue;
      const selector = name.includes("auth-method") ? "-name" : "-id";
      const { code, err } = await run(...name.split(" "), selector, SecretID);
      assert.equal(code, 1, name);
      assert.match(err, /Nothing was deleted/);
    }
  });
});
