import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { GLOBAL_RESOURCES, NAMED_RESOURCES } from "../../../src/model/acl/index.ts";
import { agent, json, ROOT, send, useAclAgent } from "../api/consul/acl-agent.ts";
import { kvorum } from "./support.ts";

const can = (line: string, token = ROOT) =>
  kvorum(["acl", "can", ...line.split(" ")], {
    env: { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: token },
  });

async function assertAnswer(line: string, token: string, ...lines: readonly string[]) {
  const code = lines[0]?.startsWith("Allowed") ? 0 : 2;
  assert.deepEqual(await can(line, token), { code, out: `${lines.join("\n")}\n`, err: "" });
}

describe("acl can [slow]", () => {
  let token: { AccessorID: string; SecretID: string };

  useAclAgent();
  before(async () => {
    for (const [Name, Rules, Datacenters] of [
      ["shop", 'key_prefix "shöp/" { policy = "write" } key "shöp/v" { policy = "read" }'],
      ["secrets", 'key_prefix "shöp/db/" { policy = "deny" } operator = "read"'],
      ["careless", 'key_prefix "shöp/db/" { policy = "write" }'],
      ["elsewhere", 'key_prefix "" { policy = "write" }', ["dc2"]],
    ])
      await json("PUT acl/policy", { Name, Rules, Datacenters });
    await json("PUT acl/role", { Name: "team", Policies: [{ Name: "shop" }, { Name: "secrets" }] });
    token = await json("PUT acl/token", {
      Roles: [{ Name: "team" }],
      Policies: [{ Name: "careless" }, { Name: "elsewhere" }, { Name: "shop" }],
      ServiceIdentities: [{ ServiceName: "web" }],
    });
  });

  it("names the deciding rule and each grant that has it, without acl:read", async () => {
    await assertAnswer(
      "write key /shöp/color",
      token.SecretID,
      'Allowed: write key "shöp/color"',
      'Rule: key_prefix "shöp/" { policy = "write" }',
      "From: policy shop",
      "From: policy shop, through role team",
    );
    await assertAnswer(
      "read key shöp/db/password",
      token.SecretID,
      'Denied: read key "shöp/db/password"',
      'Rule: key_prefix "shöp/db/" { policy = "deny" }',
      "From: policy secrets, through role team",
    );
    await assertAnswer(
      "write service web",
      token.SecretID,
      'Allowed: write service "web"',
      'Rule: service "web" { policy = "write" }',
      "From: service identity web",
    );
  });

  it("names the default policy if no rule of this datacenter matches", async () => {
    await assertAnswer(
      `-id ${token.AccessorID.slice(0, 8)} read key other`,
      ROOT,
      'Denied: read key "other"',
      "Rule: none, so the default policy applies, which is deny",
    );
  });

  it("checks a policy or a role alone", async () => {
    await assertAnswer(
      "-policy-name shop write key shöp/v",
      ROOT,
      'Denied: write key "shöp/v"',
      'Rule: key "shöp/v" { policy = "read" }',
      "From: policy shop",
    );
    await assertAnswer(
      "-role-name team read mesh",
      ROOT,
      "Allowed: read mesh",
      'Rule: operator = "read"',
      "From: policy secrets, through role team",
    );
  });

  it("says why a token without a rule has access", async () => {
    const { ID } = await json("PUT acl/create", { Type: "management" });
    assert.match((await can("write acl", ID)).out, /^Allowed.*legacy management token/s);
    assert.match((await can("write host", token.SecretID)).out, /^Allowed.*enable_host_policy/s);
  });

  it("agrees with real requests for keys", async () => {
    for (const key of ["shöp/color", "shöp/v", "shöp/db/password", "shöp", "other"])
      for (const [access, method] of Object.entries({ read: "GET", write: "PUT" })) {
        const { status } = await send(`${method} kv/${key}`, undefined, token.SecretID);
        const { code } = await can(`${access} key ${key}`, token.SecretID);
        assert.equal(code, status === 403 ? 2 : 0, `${access} ${key}`);
      }
  });

  it("answers for every kind of rule", async () => {
    const targets = [...GLOBAL_RESOURCES, ...NAMED_RESOURCES.map((resource) => `${resource} a`)];
    for (const [at, target] of targets.entries()) {
      const [resource, name] = target.split(" ");
      const Rules = name ? `${resource} "a" { policy = "read" }` : `${resource} = "read"`;
      await json("PUT acl/policy", { Name: `p${at}`, Rules });
      for (const [access, word] of Object.entries({ read: "Allowed", write: "Denied" }))
        await assertAnswer(
          `-policy-name p${at} ${access} ${target}`,
          ROOT,
          `${word}: ${access} ${target.replace(/ a$/, ' "a"')}`,
          `Rule: ${Rules}`,
          `From: policy p${at}`,
        );
    }
  });

  it("needs acl:read for any subject but the caller", async () => {
    for (const subject of [`-id ${token.AccessorID}`, "-policy-name shop", "-role-name team"]) {
      const { code, out, err } = await can(`${subject} read key a`, token.SecretID);
      assert.deepEqual([code, out], [1, ""], subject);
      assert.match(err, /Permission denied/);
    }
  });

  it("exits with 1 for a question that it cannot answer", async () => {
    for (const [line, message] of Object.entries({
      "delete key a": /ACCESS must be/,
      "read keys a": /must be one of acl, agent/,
      "read key": /Missing NAME/,
      "read operator a": /takes no name/,
      "list service a": /Only keys/,
      "-policy-name= read key a": /is empty/,
      "-policy-name none read key a": /No policy has the name "none"/,
      "-policy-name shop -role-name team read key a": /only one of/,
      [`-id ${token.SecretID} read key a`]: /No token has this AccessorID/,
    })) {
      const { code, err } = await can(line);
      assert.equal(code, 1, line);
      assert.match(err, message);
      assert.ok(!err.includes(token.SecretID));
    }
  });
});
