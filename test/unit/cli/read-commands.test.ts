import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { after, before, describe, it } from "node:test";
import { COMMANDS, type CommandGroup } from "../../../src/cli/commands.ts";
import { type Agent, loadConfig, startAgent } from "../../../src/index.ts";
import { asJsonObject } from "../../../src/lib/util/json.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { kvorum, type Outcome, ScriptedAgent } from "./support.ts";

const ROOT = "root-secret";

/** Returns the commands whose name or synopsis says that they list or inspect something. */
function findReadCommands(commands: CommandGroup["commands"]): readonly string[] {
  return Object.entries(commands).flatMap(([name, command]) => {
    if (command.kind === "group")
      return findReadCommands(command.commands).map((path) => `${name} ${path}`);
    const reads =
      /^(ls|ps|list|read|inspect|preview)$/.test(name) ||
      /^(List|Show|Read|Count|Explain|Describe)/.test(command.synopsis);
    return command.kind === "command" && !command.alias && reads ? [name] : [];
  });
}

/** The last three commands list something if they are given nothing to change. */
const READ_COMMANDS = [...findReadCommands(COMMANDS), "keyring", "kv retain", "maint"];
const ARGUMENTS: Record<string, string> = {
  "acl auth-method read": "-name web",
  "acl can": "read key app/a",
  "acl policy read": "-name global-management",
  "acl role read": "-name web",
  "acl templated-policy preview": "-name builtin/dns",
  "acl templated-policy read": "-name builtin/dns",
  "acl token read": "-id anonymous",
  "compose images": "-p shop",
  "compose ps": "-p app",
  "compose top": "-p shop",
  "config inspect": "web",
  "config list": "-kind service-defaults",
  "config read": "-kind service-defaults -name web",
  keyring: "-list",
  "kv get": "-recurse web",
  "kv history": "/",
  "kv layers": "web",
  "network inspect": "web",
  "node inspect": "self",
  "secret inspect": "web",
  "service inspect": "web",
  "service ps": "web",
  "service versions": "web",
  "stack ps": "shop",
  "stack services": "shop",
  "volume inspect": "data",
  why: "web",
};
const NEEDS_NO_TOKEN = ["catalog datacenters", "context ls", "snapshot inspect"];

describe("a command that lists or inspects [slow]", () => {
  let agent: Agent;
  let directory = "";
  const run = (line: string, token: string, input = ""): Promise<Outcome> =>
    kvorum(line.trim().split(" "), {
      input,
      env: {
        HOME: directory,
        DOCKER_HOST: `unix://${directory}/none`,
        CONSUL_HTTP_ADDR: agent.httpAddress,
        CONSUL_HTTP_TOKEN: token,
      },
    });
  const succeed = async (line: string, input = ""): Promise<string> => {
    const { code, out, err } = await run(line, ROOT, input);
    assert.equal(code, 0, `${line}: ${err}`);
    return out;
  };

  before(async () => {
    directory = createTempDirectory("cli");
    const acl = { enabled: true, default_policy: "deny", tokens: { master: ROOT, agent: ROOT } };
    const settings = { acl, encrypt: Buffer.alloc(32).toString("base64") };
    agent = await startAgent({ config: await loadConfig({ dev: true, settings }) });
    await until("the token works", () => succeed("kv put web 1"));
    await succeed("kv retain web");
    await succeed("acl role create -name web -service-identity web");
    const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const JWTValidationPubKeys = [publicKey.export({ type: "spki", format: "pem" })];
    await succeed(
      "acl auth-method create -name web -type jwt -config -",
      JSON.stringify({ JWTValidationPubKeys }),
    );
    const rule = await succeed(
      "acl binding-rule create -method web -bind-type role -bind-name web -format json",
    );
    ARGUMENTS["acl binding-rule read"] = `-id ${JSON.parse(rule).ID}`;
    ARGUMENTS["snapshot inspect"] = `${directory}/snapshot`;
    await succeed(`snapshot save ${directory}/snapshot`);
    await succeed("config write -", '{"Kind": "service-defaults", "Name": "web"}');
    await until("workloads are available", () => succeed("secret create web -", "x"));
    await succeed("config create web -", "x");
    await succeed("network create -d overlay web");
    await succeed("service create -d --name web process true");
    await succeed(
      "stack deploy --resolve-image never -c - shop",
      "services: { db: { image: db } }",
    );
    const spec = await agent.client({ token: ROOT }).json("GET", "/v1/workload/service/shop_db");
    const owner = { FrontEnd: "compose", Kind: "project", Name: "app" };
    const service = { ...asJsonObject(asJsonObject(spec)["spec"]), Name: "app_db" };
    const body = JSON.stringify({
      namespace: "app",
      owner,
      services: [service],
      volumes: [{ Name: "data" }],
    });
    await agent.client({ token: ROOT }).ask("POST", "/v1/workload/apply", { body });
    await until(
      "the project has a task",
      async () => (await succeed("compose ps -q -p app")) !== "",
    );
  });
  after(async () => {
    await agent[Symbol.asyncDispose]();
    await removeDirectory(directory);
  });

  it("exports no denied prefix as empty, and a partial one only on request", async () => {
    await succeed("kv apply -yes app/ -", "a: 1\nhidden/b: 2\nvault/hidden/c: 3");
    const rules = `key_prefix "app/" { policy = "read" }
      key_prefix "app/hidden/" { policy = "deny" }
      key_prefix "app/vault/hidden/" { policy = "deny" }`;
    await succeed("acl policy create -name app -rules -", rules);
    const { SecretID } = JSON.parse(
      await succeed("acl token create -policy-name app -format json"),
    );
    for (const token of ["", SecretID])
      for (const args of ["app/hidden/", "app/vault/", "-format=yaml app/hidden/"]) {
        const { code, out, err } = await run(`kv export ${args}`, token);
        assert.deepEqual([code, out], [1, ""], args);
        assert.match(err, /Permission denied/);
      }
    assert.deepEqual(await run("kv export app/none/", SecretID), { code: 0, out: "[]\n", err: "" });
    const partial = await run("kv export -allow-incomplete app/", SecretID);
    assert.deepEqual([partial.code, JSON.parse(partial.out).length], [0, 1]);
    assert.match(partial.err, /Omitted the keys/);
    const tree = await run("kv export -format=yaml app/", SecretID);
    assert.deepEqual([tree.code, tree.out], [1, ""]);
  });

  // `migrate status` needs a Consul cluster, so `e2e/peers/migration/relay.test.ts` checks it.
  for (const command of READ_COMMANDS.filter((name) => name !== "migrate status")) {
    it(`prints only JSON with --format json: ${command}`, async () => {
      // A real list of backups would need restic.
      await using backups = await ScriptedAgent.start([
        { request: "GET /v1/backups", answer: "[]" },
      ]);
      const args = command === "backup ls" ? `--http-addr ${backups.address}` : ARGUMENTS[command];
      const { out, err } = await run(`${command} --format json ${args ?? ""}`, ROOT);
      assert.notEqual(out, "", err);
      // Docker's lists and `events` have one object per line.
      for (const value of out.split(/\n(?=\{)/)) assert.equal(typeof JSON.parse(value), "object");
    });

    if (NEEDS_NO_TOKEN.includes(command)) continue;
    it(`asks for a token if it has no permission: ${command}`, async () => {
      for (const format of ["", " --format json"]) {
        const { code, out, err } = await run(`${command}${format} ${ARGUMENTS[command] ?? ""}`, "");
        // `status` is a monitoring plugin, whose verdict is its output.
        if (command === "status") assert.match(out, /KVORUM_HTTP_TOKEN|"Partial": true/);
        else assert.match(err, code === 0 ? /ACLs may hide/ : /KVORUM_HTTP_TOKEN/);
      }
    });
  }
});
