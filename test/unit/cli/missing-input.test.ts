// Missing input must neither widen access nor delete, and harmless input must not be refused.
import assert from "node:assert/strict";
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { agent, json, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";
import { kvorum, type Outcome } from "./support.ts";

const RULES = 'key_prefix "secrets/" { policy = "deny" }';

describe("the CLI [slow]", () => {
  const root = createTempDirectory("input");
  useAclAgent();
  after(() => removeDirectory(root));

  function run(line: string, input = ""): Promise<Outcome> {
    const env = { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: ROOT };
    return kvorum(line.split(" "), { env, input });
  }

  function writeFiles(files: Readonly<Record<string, string>>): string {
    const directory = mkdtempSync(join(root, "files"));
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
    return directory;
  }

  it("refuses rules, a secret or a key if their file or standard input is blank", async () => {
    const { ID } = await json("PUT acl/policy", { Name: "deny", Rules: RULES });
    const blank = join(writeFiles({ blank: "\r\n" }), "blank");
    for (const command of [
      "acl policy update -name deny -rules",
      "acl policy create -name other -rules",
      "acl auth-method create -name a -type jwt -config",
      "acl token create -policy-name deny -secret",
      "acl set-agent-token dns",
      "keyring -install",
      "notify set hook --url http://127.0.0.1:1 --secret",
    ])
      for (const source of [`@${blank}`, "-"]) {
        const { code, err } = await run(`${command} ${source}`, "\n");
        assert.equal(code, 1, command);
        assert.match(err, /(blank|standard input) is empty/, command);
      }
    assert.equal((await json(`GET acl/policy/${ID}`)).Rules, RULES);
    assert.equal((await run("acl set-agent-token dns ")).code, 0);
    assert.equal((await run(`acl translate-rules @${blank}`)).code, 0);
  });

  it("reads with an empty token file after a warning, and writes only with -token", async () => {
    const option = `-token-file=${join(writeFiles({ token: "" }), "token")}`;
    const read = await run(`catalog datacenters ${option}`);
    assert.deepEqual([read.code, read.out], [0, "dc1\n"]);
    assert.match(read.err, /^Warning: the token file .* is empty/);
    assert.equal((await run(`kv put ${option} -token=${ROOT} a 1`)).code, 0);
    assert.match((await run(`kv put ${option} -token= a 1`)).err, /Permission denied/);
  });

  it("prunes no ACLs if a file is skipped or empty", async () => {
    await json("PUT acl/policy", { Name: "kept", Rules: RULES });
    for (const name of ["kept.yaml.txt", "kept.yaml", "kept.json", "kept.hcl"]) {
      const directory = writeFiles({ "a.hcl": RULES, [name]: "" });
      const { code, out, err } = await run(`acl apply -prune -dry-run ${directory}`);
      assert.deepEqual([code, out], [1, ""], name);
      assert(err.includes(name), err);
    }
  });

  it("reads null in an ACL file as a missing field", async () => {
    const apply = (policy: object): Promise<Outcome> =>
      run(`acl apply -yes ${writeFiles({ "a.json": JSON.stringify({ policies: { policy } }) })}`);
    for (const description of [null, "null"]) {
      assert.equal((await apply({ description, rules: RULES })).code, 0);
      assert.equal((await json("GET acl/policy/name/policy")).Description, description ?? "");
    }
    assert.match((await apply({ rules: null })).err, /needs a value for "rules"/);
  });

  it("repeats no part of a mistyped value in a log", async () => {
    for (const line of [
      "kv put a my hunter2",
      "kv put a @hunter2",
      "acl set-agent-token dns a hunter2",
    ]) {
      const { code, err } = await run(line);
      assert.equal(code, 1, line);
      assert.doesNotMatch(err, /hunter2/);
    }
  });

  it("changes an agent with -datacenter only if the agent is there", async () => {
    for (const line of [
      "services register DC -name=web -address= -tag=",
      "services deregister DC -id=web",
      "acl set-agent-token DC dns a",
    ]) {
      const refused = await run(line.replace("DC", "-datacenter=dc2"));
      assert.deepEqual([refused.code, refused.out], [1, ""], line);
      assert.match(refused.err, /not in -datacenter dc2/);
      assert.equal((await run(line.replace("DC", "-datacenter=dc1"))).code, 0, line);
    }
  });

  it("reads in spite of a stray word or a second selector, after a warning", async () => {
    for (const [line, output] of [
      ["members list", /alive/],
      ["acl token read -self -id other", /global-management/],
      ["acl policy read -id global-management -name other", /global-management/],
    ] as const) {
      const { code, out, err } = await run(line);
      assert.equal(code, 0, err);
      assert.match(out, output);
      assert.match(err, /^Warning: /);
    }
  });

  it("says so when it leaves a token's secret out of a pipe", async () => {
    const { AccessorID } = await json("PUT acl/token", {});
    const { err } = await run(`acl token update -id ${AccessorID} -description a`);
    assert.match(err, /SecretID is left out.*-format=json/);
  });
});
