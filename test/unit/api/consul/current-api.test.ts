import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { after, before, describe, it } from "node:test";
import { ROUTES } from "../../../../src/api/consul/routes/index.ts";
import { runCli } from "../../../../src/cli/main.ts";
import { type Agent, loadConfig, startAgent } from "../../../../src/index.ts";
import { until } from "../../../support/until.ts";

const ROOT = "11111111-2222-3333-4444-555555555555";
let agent: Agent;

async function send(request: string, body?: unknown, token = ROOT) {
  const [method = "", path = ""] = request.split(" ");
  const response = await fetch(`http://${agent.httpAddress}/v1/${path}`, {
    method,
    headers: { "X-Consul-Token": token },
    body: body === undefined ? null : JSON.stringify(body),
  });
  return { status: response.status, text: await response.text(), headers: response.headers };
}

async function json(request: string, body?: unknown, token = ROOT) {
  const { status, text } = await send(request, body, token);
  assert.equal(status, 200, `${request}: ${text}`);
  return JSON.parse(text || "null");
}

/** Runs a command against the agent, asserts that it succeeds and returns its output. */
async function kvorum(command: string, input = ""): Promise<string> {
  const lines: string[] = [];
  const print = (line: string | Uint8Array) => void lines.push(String(line));
  const code = await runCli(command.split(" "), {
    env: { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: ROOT },
    write: print,
    print,
    error: print,
    input: async () => Buffer.from(input),
    onInterrupt: () => ({ [Symbol.dispose]: () => undefined }),
  });
  assert.equal(code, 0, lines.join("\n"));
  return lines.join("\n");
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const createServiceToken = (Name: string) =>
  json("PUT acl/token", {
    TemplatedPolicies: [{ TemplateName: "builtin/service", TemplateVariables: { Name } }],
  });

describe("the API of current Consul", () => {
  before(async () => {
    const settings = { acl: { enabled: true, default_policy: "deny", tokens: { agent: ROOT } } };
    agent = await startAgent({ config: await loadConfig({ dev: true, settings }) });
    await until(
      "ACLs are bootstrapped",
      async () => (await send("PUT acl/bootstrap", { BootstrapSecret: ROOT })).status === 200,
    );
  });
  after(() => agent[Symbol.asyncDispose]());

  it("grants the permissions of a templated policy and no others", async () => {
    const { SecretID } = await createServiceToken("web");
    await json("PUT agent/service/register", { Name: "web" }, SecretID);
    assert.equal((await send("PUT agent/service/register", { Name: "db" }, SecretID)).status, 403);
    const [listed, ...others] = await json("GET acl/tokens?servicename=web");
    assert.deepEqual([listed.SecretID, others], [SecretID, []]);
    const preview = await json("POST acl/templated-policy/preview/builtin/node", { Name: "n1" });
    assert.match(preview.Rules, /node "n1"/);
  });

  it("lets the read-only policy read, but not write or see secrets", async () => {
    const { SecretID } = await json("PUT acl/token", {
      Policies: [{ Name: "builtin/global-read-only" }],
      ExpirationTTL: "720h",
    });
    assert.equal((await send("PUT kv/a", 1, SecretID)).status, 403);
    assert.doesNotMatch((await send("GET acl/tokens", undefined, SecretID)).text, /SecretID/);
    await json("GET operator/raft/configuration", undefined, SecretID);
  });

  it("stores config entries with check-and-set and ACLs", async () => {
    const entry = { kind: "service-defaults", name: "web", external_sni: "a" };
    assert.equal((await send("PUT config", entry, "")).status, 403);
    assert.equal(await json("PUT config?cas=0", entry), true);
    assert.equal(await json("PUT config?cas=0", entry), false);
    assert.deepEqual(await json("GET config/service-defaults", undefined, ""), []);
    const { ExternalSNI, ModifyIndex } = await json("GET config/service-defaults/web");
    assert.equal(ExternalSNI, "a");
    assert.equal(await json(`DELETE config/service-defaults/web?cas=${ModifyIndex}`), true);
    assert.equal((await send("GET config/service-defaults/web")).status, 404);
  });

  it("manages a config entry in HCL from the command line", async () => {
    const hcl = 'kind = "service-resolver"\nname = "db"\nsubsets { v1 { only_passing = true } }';
    assert.match(await kvorum("config write -", hcl), /service-resolver\/db\n.*no effect/);
    const entry = JSON.parse(await kvorum("config read -kind service-resolver -name db"));
    assert.deepEqual(entry.Subsets, { v1: { OnlyPassing: true } });
    assert.equal(await kvorum("config list -kind service-resolver"), "db");
    await kvorum("config delete -kind service-resolver -name db");
    assert.equal(await kvorum("config list -kind service-resolver"), "");
  });

  it("preserves a templated policy when the command line updates its token", async () => {
    const created = await kvorum(
      "acl token create -format json -templated-policy builtin/node -var name:n1",
    );
    const updated = await kvorum(
      `acl token update -accessor-id ${JSON.parse(created).AccessorID} -description x`,
    );
    assert.match(updated, /builtin\/node \(Name: n1\)/);
  });

  it("rejects config entries that would restrict access", async () => {
    for (const entry of [
      { Kind: "service-intentions" },
      { Kind: "service-defaults", MutualTLSMode: "strict" },
    ]) {
      const { status, text } = await send("PUT config", { ...entry, Name: "web" });
      assert.deepEqual([status, /would not enforce/.test(text)], [400, true]);
    }
  });

  it("accepts unsupported fields when empty and rejects them by name when set", async () => {
    const fields = {
      Service: ["Namespace", "Partition", "PeerName", "Locality", "Ports"],
      Check: ["Namespace", "Partition", "PeerName", "ExposedPort"],
    };
    const base = { Service: { Service: "db" }, Check: { Name: "c" } };
    for (const part of ["Service", "Check"] as const) {
      for (const field of fields[part]) {
        const build = (value: unknown) => ({
          Node: "e",
          Address: "127.0.0.9",
          [part]: { ...base[part], [field]: value },
        });
        await json("PUT catalog/register", build(0));
        assert.match(
          (await send("PUT catalog/register", build(1))).text,
          RegExp(`${field}.* (is not supported|Enterprise)`),
        );
      }
    }
  });

  it("reports the leader in the autopilot state", async () => {
    const state = await until("autopilot knows the leader", async () => {
      const current = await json("GET operator/autopilot/state");
      return current.Leader === agent.id && current;
    });
    assert.equal(state.Servers[agent.id].Status, "leader");
    assert.equal((await send("POST operator/raft/transfer-leader", undefined, "")).status, 403);
  });

  it("filters the list of services", async () => {
    await json("PUT catalog/register", {
      Node: "e",
      Address: "127.0.0.9",
      Service: { Service: "mq", Tags: ["a"] },
    });
    assert.deepEqual(await json("GET catalog/services?filter=ServiceName==mq"), { mq: ["a"] });
  });

  it("rejects other scopes and unsupported filters on every read route", async () => {
    const reads = ROUTES.filter(
      ({ method, path }) => method === "GET" && /^\/v1\/(?!engine)/.test(path),
    );
    for (const { path, parameters } of reads) {
      for (const name of ["ns", "partition", "peer", "sameness-group", "filter", "node-meta"]) {
        if (parameters.some((parameter) => parameter.name === name)) continue;
        const { status, text } = await send(`GET ${path.slice(4).replace("*", "")}?${name}=x`);
        assert.deepEqual([path, status, text.includes(`"${name}"`)], [path, 400, true]);
      }
    }
  });

  it("deregisters a service whose token was deleted", async () => {
    const { SecretID, AccessorID } = await createServiceToken("job");
    const count = async () => (await json("GET catalog/service/job")).length;
    await json("PUT agent/service/register", { Name: "job" }, SecretID);
    await until("the service is in the catalog", async () => (await count()) === 1);
    await json(`DELETE acl/token/${AccessorID}`);
    await json("PUT agent/service/deregister/job");
    await until("the service is gone", async () => (await count()) === 0);
  });

  it("runs the newer check kinds and options", async () => {
    const web = await listen(
      createServer((_, response) => response.writeHead(302, { Location: "/" }).end()),
    );
    const checks = [
      [
        {
          HTTP: `http://${web}`,
          DisableRedirects: true,
          FailuresBeforeWarning: 1,
          FailuresBeforeCritical: 999,
        },
        /^warning .*302 Found/,
      ],
      [{ H2PING: await listen(createHttp2Server()), H2PingUseTLS: false }, /^passing HTTP2/],
      [{ H2PING: web, H2PingUseTLS: false }, /^critical HTTP2/],
      [{ TCP: web, TCPUseTLS: true, TLSServerName: "a" }, /^critical .*tls/i],
      [{ UDP: agent.dnsAddress, Timeout: "200ms" }, /^passing UDP/],
    ] as const;
    await Promise.all(
      checks.map(async ([check, expected], at) => {
        await json("PUT agent/check/register", { Name: `c${at}`, Interval: "1s", ...check });
        await until(`a check reports ${expected}`, async () => {
          const { Status, Output } = (await json("GET agent/checks"))[`c${at}`];
          return expected.test(`${Status} ${Output}`);
        });
      }),
    );
  });
});
