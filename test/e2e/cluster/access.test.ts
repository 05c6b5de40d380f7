import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { Resolver } from "node:dns/promises";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { SignJWT } from "jose";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { kvorum } from "../../unit/cli/support.ts";

const MASTER = "5f0d1c2e-9a3b-4c7d-8e1f-00c0ffee0001";
const RECOVERY = "5f0d1c2e-9a3b-4c7d-8e1f-00c0ffee0002";

describe("a cluster with access control", { timeout: 120_000 }, () => {
  let directory = "";
  let network = "";
  let server: RunningProgram;
  let client: RunningProgram;

  before(async () => {
    directory = createTempDirectory("access");
    network = await freeLoopback();
    server = startAgent("server", 1, {
      server: true,
      bootstrap: true,
      acl: acl({ master: MASTER, agent: MASTER }),
    });
    await until(
      "a leader accepts the initial management token",
      async () => (await send(1, "GET", "/v1/acl/tokens", MASTER)).status === 200,
    );
  });
  after(async () => {
    for (const each of [client, server]) await each?.terminate();
    removeDirectory(directory);
  });

  function acl(tokens: Readonly<Record<string, string>>): object {
    return { enabled: true, default_policy: "deny", down_policy: "extend-cache", tokens };
  }

  function startAgent(name: string, last: number, settings: object): RunningProgram {
    const file = join(directory, `${name}.json`);
    const address = `${network}.${last}`;
    const common = {
      node_name: name,
      data_dir: join(directory, name),
      bind_addr: address,
      client_addr: address,
      disable_update_check: true,
    };
    writeFileSync(file, JSON.stringify({ ...common, ...settings }));
    return new RunningProgram({
      command: PROGRAM,
      args: ["agent", `-config-file=${file}`],
      logFile: join(directory, `${name}.log`),
    });
  }

  interface HttpResult {
    readonly status: number;
    readonly text: string;
    /** The permission that was missing. */
    readonly missing?: string;
  }

  async function send(
    last: number,
    method: string,
    path: string,
    token = "",
    body?: object,
  ): Promise<HttpResult> {
    const headers: Record<string, string> = token === "" ? {} : { "X-Consul-Token": token };
    try {
      const response = await fetch(`http://${network}.${last}:8500${path}`, {
        method,
        headers,
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      });
      const missing = response.headers.get("x-kvorum-missing-permission");
      return {
        status: response.status,
        text: await response.text(),
        ...(missing === null ? {} : { missing }),
      };
    } catch {
      return { status: 0, text: "" };
    }
  }

  async function createToken(rules: string, name: string): Promise<string> {
    assert.equal(
      (await send(1, "PUT", "/v1/acl/policy", MASTER, { Name: name, Rules: rules })).status,
      200,
    );
    const created = await send(1, "PUT", "/v1/acl/token", MASTER, { Policies: [{ Name: name }] });
    return (JSON.parse(created.text) as { readonly SecretID: string }).SecretID;
  }

  it("registers a client agent with the agent token and its services with their own tokens", async () => {
    const agentToken = await createToken('node "client" { policy = "write" }', "client-agent");
    client = startAgent("client", 2, {
      retry_join: [`${network}.1`],
      acl: acl({ agent: agentToken, agent_master: RECOVERY }),
    });
    await until("the node is in the catalog", async () =>
      (await send(1, "GET", "/v1/catalog/node/client", MASTER)).text.includes('"client"'),
    );

    const web = await createToken(
      'service "web" { policy = "write" } node_prefix "" { policy = "read" }',
      "web",
    );
    assert.equal(
      (await send(2, "PUT", "/v1/agent/service/register", "", { Name: "web" })).status,
      403,
    );
    const refused = await send(2, "PUT", "/v1/agent/service/register", web, { Name: "db" });
    assert.equal(refused.text, "Permission denied: Missing service:write on db");
    assert.match(refused.missing ?? "", /^service "db": write, token [0-9a-f-]{36}$/);
    const write = await send(2, "PUT", "/v1/kv/gruppe%C3%BC", web, { x: 1 });
    assert.match(
      write.missing ?? "",
      /^key "gruppe\\u00fc": write, token [0-9a-f-]{36}$/,
      "a client agent forwards the server's denial reason",
    );
    assert.equal(
      (await send(2, "PUT", "/v1/agent/service/register", web, { Name: "web", Port: 80 })).status,
      200,
    );
    await until("the service is in the catalog", async () =>
      (await send(1, "GET", "/v1/catalog/service/web", web)).text.includes('"web"'),
    );
  });

  it("keeps a service's token from taking the IDs of other services and of the node", async () => {
    const token = await createToken('service "shop" { policy = "write" }', "taken-ids");
    const register = async (path: string, body: object, secret = token) =>
      (await send(2, "PUT", `/v1/${path}/register`, secret, body)).status;
    const TTL = "10m";
    const owned = [
      { Name: "db", Checks: [{ TTL }, { CheckID: "dbc", TTL }] },
      { Name: "db", ID: "taken-sidecar-proxy" },
    ];
    for (const service of owned)
      assert.equal(await register("agent/service", service, MASTER), 200);
    assert.equal(await register("agent/service", { Name: "shop", Check: { TTL } }), 200);
    await until("both services are in the catalog", async () => {
      const { text } = await send(1, "GET", "/v1/health/node/client", MASTER);
      return text.includes('"dbc"') && text.includes('"service:shop"');
    });

    const taken = ["dbc", "DBC", "serfHealth", "_node_maintenance", "_service_maintenance:db"];
    for (const CheckID of taken) {
      const service = { Name: "shop", Check: { CheckID, TTL } };
      assert.equal(await register("agent/service", service), 403, CheckID);
      assert.equal(await register("agent/check", { Name: CheckID, ServiceID: "shop", TTL }), 403);
    }
    for (const service of [
      { ID: "DB" },
      { ID: "db:1", Check: { TTL } },
      { ID: "taken", Connect: { SidecarService: {} } },
    ])
      assert.equal(await register("agent/service", { Name: "shop", ...service }), 403, service.ID);
    const inCatalog = (Name: string) =>
      register("catalog", {
        Node: "client",
        SkipNodeUpdate: true,
        Check: { Name, ServiceID: "shop" },
      });
    assert.deepEqual(
      [await inCatalog("dbc"), await inCatalog("serfHealth"), await inCatalog("own")],
      [403, 403, 200],
    );
  });

  it("paginates only the keys that the token may read, through a client agent", async () => {
    const visible = ["p/a", "p/b &ü+%", "p/d/1", "p/d/2", "p/e"];
    for (const key of [...visible, "o", "p/c1", "p/c2", "p/c3", "p/f", "q"])
      await send(1, "PUT", `/v1/kv/${encodeURI(key)}`, MASTER, {});
    const token = await createToken(
      'key_prefix "" { policy = "read" } key_prefix "p/c" { policy = "deny" } key "p/f" { policy = "deny" }',
      "pages",
    );
    const fetchPages = async (query: string): Promise<string[][]> => {
      const pages: string[][] = [];
      for (let next: string | null = ""; next !== null; ) {
        const response: Response = await fetch(
          `http://${network}.2:8500/v1/kv/p/?${query}&after=${next}&token=${token}`,
        );
        pages.push(
          ((await response.json()) as (string | { readonly Key: string })[]).map((row) =>
            typeof row === "string" ? row : row.Key,
          ),
        );
        next = response.headers.get("x-kvorum-next");
      }
      return pages;
    };

    for (const way of ["keys", "recurse"]) {
      assert.deepEqual(await fetchPages(`${way}&limit=2`), [
        visible.slice(0, 2),
        visible.slice(2, 4),
        ["p/e"],
      ]);
      assert.deepEqual(await fetchPages(`${way}&limit=5`), [visible]);
    }
    assert.deepEqual(await fetchPages("keys&separator=/&limit=1"), [
      ["p/a"],
      ["p/b &ü+%"],
      ["p/d/"],
      ["p/e"],
    ]);
    assert.equal((await send(2, "GET", "/v1/kv/p/?keys&after=p/e", token)).status, 404);
    assert.match(
      (await send(2, "GET", "/v1/kv/p/?keys&limit=many", token)).text,
      /Invalid "limit": expected a non-negative integer/,
    );
  });

  it("marks nodes ready when they authenticate with their agent tokens", async () => {
    const env = { CONSUL_HTTP_ADDR: `${network}.1:8500`, CONSUL_HTTP_TOKEN: MASTER };
    const nodes = async (): Promise<string> => (await kvorum(["node", "ls"], { env })).out;
    await until(
      "both nodes are ready",
      async () => (await nodes()).match(/ (server|client) +Ready /g)?.length === 2,
    );
  });

  it("registers services that have no token with acl.tokens.default, not the agent token", async () => {
    const shop = await createToken('service "shop" { policy = "write" }', "shop");
    const setDefault = async (token: string): Promise<void> =>
      assert.equal(
        (await send(2, "PUT", "/v1/agent/token/default", RECOVERY, { Token: token })).status,
        200,
      );
    await setDefault(shop);
    assert.equal(
      (await send(2, "PUT", "/v1/agent/service/register", "", { Name: "shop" })).status,
      200,
    );
    await until("the service is in the catalog", async () =>
      (await send(1, "GET", "/v1/catalog/service/shop", MASTER)).text.includes('"shop"'),
    );
    await setDefault("");
  });

  it("reports service health, including node checks, to a token with service read access", async () => {
    const reader = await createToken('service "web" { policy = "read" }', "reader");
    const health = async (by: string, token: string): Promise<number> =>
      (await send(2, "GET", `/v1/agent/health/service/${by}`, token)).status;
    assert.deepEqual(
      [await health("name/web", reader), await health("id/web", reader)],
      [200, 200],
    );
    assert.equal(
      (
        await send(2, "PUT", "/v1/agent/check/register", MASTER, {
          Name: "disk",
          ID: "disk",
          TTL: "60s",
        })
      ).status,
      200,
    );
    assert.deepEqual(
      [await health("name/web", reader), await health("id/web", reader)],
      [503, 503],
    );
    assert.deepEqual(
      [await health("name/web", ""), await health("id/web", ""), await health("name/nothing", "")],
      [403, 403, 403],
    );
    assert.equal((await send(2, "PUT", "/v1/agent/check/deregister/disk", MASTER)).status, 200);
  });

  it("hides all data from anonymous HTTP and DNS clients", async () => {
    assert.deepEqual(await send(2, "GET", "/v1/catalog/service/web"), { status: 200, text: "[]" });
    assert.equal((await send(2, "GET", "/v1/kv/a")).status, 403);
    for (const last of [1, 2]) {
      const dns = new Resolver({ timeout: 2_000 });
      dns.setServers([`${network}.${last}:8600`]);
      await assert.rejects(dns.resolve4("web.service.consul"), { code: "ENOTFOUND" });
    }
  });

  it("issues a token on auth method login and revokes it on logout", async () => {
    const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    const keys = [publicKey.export({ type: "spki", format: "pem" })];
    const method = {
      Name: "staff",
      Type: "jwt",
      MaxTokenTTL: "5m",
      Config: { JWTValidationPubKeys: keys, ClaimMappings: { sub: "user" } },
    };
    assert.equal((await send(1, "PUT", "/v1/acl/auth-method", MASTER, method)).status, 200);
    const rule = {
      AuthMethod: "staff",
      BindType: "service",
      BindName: "of-$" + "{value.user}",
      Selector: "value.user==bob",
    };
    assert.equal((await send(1, "PUT", "/v1/acl/binding-rule", MASTER, rule)).status, 200);
    const login = async (
      user: string,
    ): Promise<{ readonly status: number; readonly text: string }> => {
      const token = await new SignJWT({ sub: user })
        .setProtectedHeader({ alg: "RS256" })
        .setExpirationTime("1m")
        .sign(privateKey);
      return send(2, "POST", "/v1/acl/login", "", { AuthMethod: "staff", BearerToken: token });
    };

    assert.equal((await login("eve")).status, 403);
    const { SecretID: secret } = JSON.parse((await login("bob")).text) as {
      readonly SecretID: string;
    };
    assert.equal(
      (await send(2, "PUT", "/v1/agent/service/register", secret, { Name: "of-bob" })).status,
      200,
    );
    assert.equal((await send(2, "POST", "/v1/acl/logout", secret)).status, 200);
    assert.equal((await send(1, "GET", "/v1/kv/a", secret)).text, "ACL not found");
  });

  it("defaults a legacy token's type to client", async () => {
    const { ID } = JSON.parse(
      (await send(1, "PUT", "/v1/acl/create", MASTER, { Name: "old" })).text,
    ) as { readonly ID: string };
    assert.match((await send(1, "GET", `/v1/acl/info/${ID}`, MASTER)).text, /"Type":"client"/);
  });

  it("advertises ACL support in member tags", async () => {
    assert.equal(
      (await send(1, "GET", "/v1/agent/members", MASTER)).text.match(/"acls":"1"/g)?.length,
      2,
    );
  });

  it("supports the acl commands with Consul's output format", async () => {
    const env = { CONSUL_HTTP_ADDR: `${network}.1:8500`, CONSUL_HTTP_TOKEN: MASTER };
    const acl = async (...argv: readonly string[]): Promise<string> => {
      const { code, out, err } = await kvorum(["acl", ...argv], { env });
      assert.deepEqual({ code, err }, { code: 0, err: "" });
      return out
        .replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, "<id>")
        .replace(/\d{4}-\d\d-\d\d [\d:.]+/g, "<time>");
    };
    const rules = 'key "a" { policy = "read" }';
    const created = await acl(
      "policy",
      "create",
      "-name",
      "cli",
      "-description",
      "d",
      "-rules",
      rules,
    );
    assert.equal(
      created,
      `ID:           <id>\nName:         cli\nDescription:  d\nDatacenters:  \nRules:\n${rules}\n`,
    );
    assert.equal(
      await acl(
        "token",
        "create",
        "-policy-name",
        "cli",
        "-service-identity",
        "db:dc1",
        "-description",
        "t",
      ),
      `AccessorID:       <id>
SecretID:         <id>
Description:      t
Local:            false
Create Time:      <time> +0000 UTC
Policies:
   <id> - cli
Service Identities:
   db (Datacenters: dc1)

`,
    );
    assert.match(
      await acl("token", "read", "-id", "anonymous"),
      /^Description: {6}Anonymous Token$/m,
    );
    assert.equal(
      await acl("policy", "delete", "-name", "cli"),
      'Policy "<id>" deleted successfully\n',
    );
    const gone = await kvorum(["acl", "policy", "read", "-name", "cli"], { env });
    assert.deepEqual(gone, {
      code: 1,
      out: "",
      err: "Error determining policy ID: No such policy with name cli\n",
    });
  });

  it("accepts the agent recovery token while no server is reachable", async () => {
    await server.kill();
    assert.equal((await send(2, "GET", "/v1/agent/self", RECOVERY)).status, 200);
    assert.equal((await send(2, "GET", "/v1/agent/self")).status, 403);
  });
});
