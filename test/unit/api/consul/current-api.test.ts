import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { describe, it } from "node:test";
import { SignJWT } from "jose";
import { HTTP_API_ROUTES } from "../../../../src/api/consul/routes/index.ts";
import { KVORUM_VERSION } from "../../../../src/model/index.ts";
import { until } from "../../../support/until.ts";
import { agent, json, kvorum, ROOT, send, useAclAgent } from "./acl-agent.ts";

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const createServiceToken = (Name: string) =>
  json("PUT acl/token", {
    TemplatedPolicies: [{ TemplateName: "builtin/service", TemplateVariables: { Name } }],
  });

describe("the API of current Consul", () => {
  useAclAgent();

  it("grants the permissions of a templated policy and no others", async () => {
    const { SecretID } = await createServiceToken("web");
    await json("PUT agent/service/register", { Name: "web" }, SecretID);
    assert.equal((await send("PUT agent/service/register", { Name: "db" }, SecretID)).status, 403);
    const [listed, ...others] = await json("GET acl/tokens?servicename=web");
    assert.deepEqual([listed.SecretID, others], [SecretID, []]);
    const preview = await json("POST acl/templated-policy/preview/builtin/node", { Name: "n1" });
    assert.match(preview.Rules, /node "n1"/);
  });

  it("allows the read-only policy to read, but not to write or to view secrets", async () => {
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

  it("reports the leader in the autopilot state", async () => {
    const state = await until("autopilot knows the leader", async () => {
      const current = await json("GET operator/autopilot/state");
      return current.Leader === agent.id && current;
    });
    assert.equal(state.Servers[agent.id].Status, "leader");
    assert.match(await kvorum("operator autopilot state"), /Status: +leader/);
    assert.equal((await send("POST operator/raft/transfer-leader", undefined, "")).status, 403);
  });

  it("returns and filters the interval and the timeout of an agent's checks", async () => {
    const TCP = await listen(createServer());
    await json("PUT agent/check/register", {
      Name: "slow",
      TCP,
      Interval: "90s",
      Timeout: "500ms",
    });
    await json("PUT agent/check/register", { Name: "beat", TTL: "1m" });
    const { slow, beat } = await json("GET agent/checks");
    assert.deepEqual([slow.Interval, slow.Timeout], ["1m30s", "500ms"]);
    assert.deepEqual([beat.Interval, beat.Timeout], ["", ""]);
    for (const filter of ['Interval=="1m30s"', 'Timeout=="500ms"'])
      assert.deepEqual(Object.keys(await json(`GET agent/checks?filter=${filter}`)), ["slow"]);
    for (const id of ["slow", "beat"]) await json(`PUT agent/check/deregister/${id}`);
  });

  it("filters instances by their socket", async () => {
    for (const ID of ["a", "b"])
      await json("PUT agent/service/register", { ID, Name: "local", SocketPath: `/${ID}` });
    for (const path of [
      "agent/services?filter=SocketPath",
      "catalog/service/local?filter=ServiceSocketPath",
      "health/service/local?filter=Service.SocketPath",
    ])
      assert.equal(Object.values(await json(`GET ${path}=="/a"`)).length, 1, path);
  });

  it("filters the list of services", async () => {
    await json("PUT catalog/register", {
      Node: "e",
      Address: "127.0.0.9",
      Service: { Service: "mq", Tags: ["a"] },
    });
    assert.deepEqual(await json("GET catalog/services?filter=ServiceName==mq"), { mq: ["a"] });
  });

  it("rejects other scopes on every read route [slow]", async () => {
    const reads = HTTP_API_ROUTES.filter(
      ({ method, path }) => method === "GET" && /^\/v1\/(?!engine)/.test(path),
    );
    for (const { path, parameters } of reads) {
      for (const name of ["ns", "partition", "peer", "sameness-group"]) {
        if (parameters.some((parameter) => parameter.name === name)) continue;
        const { status, text } = await send(`GET ${path.slice(4).replace("*", "")}?${name}=x`);
        assert.deepEqual([path, status, text.includes(`"${name}"`)], [path, 400, true]);
      }
    }
  });

  it("ignores query options that a read route does not support [slow]", async () => {
    const streams = /engine|watch|changes|monitor|snapshot|trace/;
    const reads = HTTP_API_ROUTES.filter(
      ({ method, path }) => method === "GET" && path.startsWith("/v1/") && !streams.test(path),
    );
    for (const { path, parameters } of reads) {
      const target = `GET ${path.slice(4).replace("*", "")}`;
      const query = ["filter", "node-meta", "merge-central-config"]
        .filter((name) => !parameters.some((parameter) => parameter.name === name))
        .map((name) => `${name}=x`);
      const { status } = await send(`${target}?${query.join("&")}`);
      assert.deepEqual([path, status], [path, (await send(target)).status]);
    }
  });

  it("filters members by expression, and the UI's nodes by metadata", async () => {
    assert.equal((await json("GET agent/members?filter=Tags.role==consul")).length, 1);
    assert.deepEqual(await json("GET agent/members?filter=Name==x"), []);
    assert.deepEqual(await json("GET internal/ui/nodes?node-meta=a:b"), []);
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

  it("updates a check whose token was deleted", async () => {
    const { SecretID, AccessorID } = await createServiceToken("batch");
    const hasStatus = async (status: string) =>
      (await json("GET health/checks/batch"))[0]?.Status === status;
    const Check = { TTL: "1h", Status: "passing" };
    await json("PUT agent/service/register", { Name: "batch", Check }, SecretID);
    await until("the check passes", () => hasStatus("passing"));
    await json(`DELETE acl/token/${AccessorID}`);
    await json("PUT agent/check/fail/service:batch");
    await until("the check fails", () => hasStatus("critical"));
  });

  it("expands a token's roles, policies and identities", async () => {
    await json("PUT acl/policy", { Name: "keys", Rules: 'key "k" { policy = "read" }' });
    await json("PUT acl/role", { Name: "reader", Policies: [{ Name: "keys" }] });
    const { AccessorID } = await json("PUT acl/token", {
      Roles: [{ Name: "reader" }],
      ServiceIdentities: [{ ServiceName: "api" }],
    });
    const token = await json(`GET acl/token/${AccessorID}?expanded=true`);
    const [stored, synthetic] = token.ExpandedPolicies;
    assert.deepEqual(
      [token.AccessorID, token.ExpandedRoles[0].Name, stored.Name, token.AgentACLDefaultPolicy],
      [AccessorID, "reader", "keys", "deny"],
    );
    assert.match(synthetic.Rules, /service "api"/);
    assert.match(await kvorum(`acl token read -accessor-id ${AccessorID} -expanded`), /key "k"/);
  });

  it("preserves a token's existing identities when acl token update uses -append flags", async () => {
    const { AccessorID } = await json("PUT acl/token", {
      ServiceIdentities: [{ ServiceName: "a" }],
      NodeIdentities: [{ NodeName: "n", Datacenter: "dc1" }],
    });
    const flags = "-append-service-identity b -append-templated-policy builtin/node -var name:m";
    const output = await kvorum(`acl token update -accessor-id ${AccessorID} ${flags}`);
    assert.match(
      output,
      /a \(Datacenters.*b \(Datacenters.*n \(Datacenter.*builtin\/node \(Name: m\)/s,
    );
  });

  it("shows policy templates on the command line", async () => {
    assert.match(await kvorum("acl templated-policy list"), /^builtin\/dns$/m);
    assert.match(await kvorum("acl templated-policy read -name builtin/node"), /required/);
    assert.match(
      await kvorum("acl templated-policy preview -name builtin/node -var name:n1"),
      /node "n1"/,
    );
  });

  it("binds policies and templated policies at login", async () => {
    const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    await json("PUT acl/auth-method", {
      Name: "ci",
      Type: "jwt",
      Config: {
        JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })],
        ClaimMappings: { sub: "job" },
      },
    });
    await json("PUT acl/policy", { Name: "build", Rules: 'key "out" { policy = "write" }' });
    // biome-ignore lint/suspicious/noTemplateCurlyInString: this is Consul's interpolation syntax
    const job = "${value.job}";
    for (const rule of [
      { BindType: "policy", BindName: job },
      { BindType: "templated-policy", BindName: "builtin/service", BindVars: { Name: job } },
    ])
      await json("PUT acl/binding-rule", { AuthMethod: "ci", ...rule });
    const BearerToken = await new SignJWT({ sub: "build" })
      .setProtectedHeader({ alg: "ES256" })
      .setIssuedAt()
      .setExpirationTime("1h")
      .sign(privateKey);
    const { SecretID } = await json("POST acl/login", { AuthMethod: "ci", BearerToken }, "");
    await json("PUT kv/out", 1, SecretID);
    await json("PUT agent/service/register", { Name: "build" }, SecretID);
    assert.equal((await send("PUT kv/other", 1, SecretID)).status, 403);
  });

  it("marks results that ACLs filtered, except for anonymous callers [slow]", async () => {
    await json("PUT kv/hidden/a", 1);
    await json("PUT agent/service/register", { Name: "hidden" });
    await until(
      "the service is in the catalog",
      async () => (await json("GET catalog/service/hidden")).length > 0,
    );
    const { SecretID } = await json("PUT acl/token", {});
    for (const path of [
      "kv/hidden?recurse",
      "catalog/services?stale",
      "health/service/hidden?cached",
      "catalog/nodes?filter=Node==absent",
      "agent/services",
      "agent/members",
    ]) {
      const marks: (string | null)[] = [];
      for (const token of [SecretID, "", ROOT]) {
        const { headers } = await send(`GET ${path}`, undefined, token);
        assert.equal(headers.get("X-Consul-Default-ACL-Policy"), "deny");
        marks.push(headers.get("X-Consul-Results-Filtered-By-ACLs"));
      }
      assert.deepEqual([path, ...marks], [path, "true", null, null]);
    }
    const { headers } = await send("GET catalog/nodes");
    assert.equal(headers.get("X-Consul-Query-Backend"), "blocking-query");
  });

  it("returns an empty entry for a missing key with get-or-empty", async () => {
    const get = { KV: { Verb: "get-or-empty", Key: "maybe" } };
    const [{ KV: missing }] = (await json("PUT txn", [get])).Results;
    assert.deepEqual([missing.Key, missing.Value, missing.ModifyIndex], ["maybe", null, 0]);
    const set = { KV: { Verb: "set", Key: "maybe", Value: "YQ==" } };
    assert.equal((await json("PUT txn", [set, get])).Results[1].KV.Value, "YQ==");
    assert.deepEqual((await json("PUT txn", [get], "")).Results, []);
  });

  it("stores the same service and check in a transaction as in a catalog registration", async () => {
    const services = [
      { Service: "native", Connect: { Native: true } },
      {
        Service: "proxy",
        Kind: "connect-proxy",
        Port: 81,
        TaggedAddresses: { wan: { Address: "192.0.2.1", Port: 82 } },
        Proxy: {
          DestinationServiceName: "native",
          Upstreams: [{ DestinationName: "db", LocalBindPort: 83 }],
        },
      },
    ];
    const checks = [
      { Name: "rpc", Type: "grpc", Definition: { GRPC: "a:1", IntervalDuration: 1e9 } },
      { Name: "ping", Type: "h2ping", Definition: { H2PING: "a:1", DisableRedirects: true } },
    ];
    const Address = "192.0.2.9";
    for (const Service of services)
      await json("PUT catalog/register", { Node: "by-register", Address, Service, Checks: checks });
    const Node = "by-txn";
    await json("PUT txn", [
      { Node: { Verb: "set", Node: { Node, Address } } },
      ...services.map((Service) => ({ Service: { Verb: "set", Node, Service } })),
      ...checks.map((check) => ({ Check: { Verb: "set", Check: { ...check, Node } } })),
    ]);
    const read = async (path: string) =>
      (await send(`GET ${path}`)).text.replace(/by-\w+|Index": *\d+|\s/g, "");
    for (const path of ["catalog/node", "health/node"])
      assert.equal(await read(`${path}/by-txn`), await read(`${path}/by-register`));
    assert.match(await read("catalog/node/by-txn"), /"Native":true.*connect-proxy.*192\.0\.2\.1/);
    assert.match(await read("health/node/by-txn"), /"Type":"h2ping".*"Interval":"1s".*"GRPC"/);
    for (const name of [Node, "by-register"]) await json("PUT catalog/deregister", { Node: name });
  });

  it("rejects an invalid proxy and a sidecar definition in a transaction", async () => {
    const write = (Verb: string, fields: object) =>
      send("PUT txn", [{ Service: { Verb, Node: "n", Service: { Service: "a", ...fields } } }]);
    const proxy = { Kind: "connect-proxy" };
    assert.match((await write("set", proxy)).text, /DestinationServiceName must be non-empty/);
    assert.equal((await write("delete", proxy)).status, 200);
    const { status, text } = await write("set", { Connect: { SidecarService: { Port: 1 } } });
    assert.equal(status, 400);
    assert.match(text, /SidecarService/);
  });

  it("registers a service with named ports", async () => {
    const http = { Name: "http", Port: 80, Default: true };
    const admin = { Name: "admin", Port: 81, Default: false };
    const Ports = [http, admin];
    await json("PUT agent/service/register", { Name: "multi", Ports });
    assert.deepEqual((await json("GET agent/service/multi")).Ports, Ports);
    const instance = await until(
      "the service is in the catalog",
      async () => (await json("GET catalog/service/multi"))[0],
    );
    assert.deepEqual([instance.ServicePort, instance.ServicePorts], [80, Ports]);
    for (const invalid of [{ Ports: [admin] }, { Ports: [http, http] }, { Ports, Port: 82 }]) {
      const { status, text } = await send("PUT agent/service/register", { Name: "x", ...invalid });
      assert.deepEqual([status, /Invalid Ports/.test(text)], [400, true]);
    }
  });

  it("reports usage counts for the whole catalog to a token that has only operator:read", async () => {
    await json("PUT acl/policy", { Name: "operator", Rules: 'operator = "read"' });
    const { SecretID } = await json("PUT acl/token", { Policies: [{ Name: "operator" }] });
    const read = async () =>
      (await json("GET operator/usage?global", undefined, SecretID)).Usage.dc1;
    await json("PUT catalog/register", {
      Node: "u",
      Address: "127.0.0.9",
      Service: { Service: "u", Connect: { Native: true } },
    });
    const usage = await read();
    assert.equal(usage.ConnectServiceInstances["connect-native"], 1);
    assert.equal(usage.Nodes, (await json("GET catalog/nodes")).length);
    assert.equal((await send("GET operator/usage", undefined, "")).status, 403);
    assert.match(
      await kvorum("operator usage instances -all-datacenters"),
      /dc1 +connect-native +1/,
    );
  });

  it("reports the version and the metrics of current Consul", async () => {
    assert.equal((await json("GET agent/version")).HumanVersion, "1.8.7");
    assert.equal((await json("GET agent/version?kvorum")).Kvorum, KVORUM_VERSION);
    await json("PUT kv/counted", 1);
    const { text } = await send("GET agent/metrics?format=prometheus");
    for (const series of [
      /^consul_version\{.*1\.8\.7.*\} 1$/m,
      /^consul_state_kv_entries\{datacenter="dc1"\} [1-9]/m,
      /^consul_members_servers\{datacenter="dc1"\} 1$/m,
      /^consul_api_http_count\{method="PUT",path="v1_kv_"\} [1-9]/m,
    ])
      assert.match(text, series);
  });

  it("imports keys under a prefix", async () => {
    await kvorum("kv import -prefix copy/ -", '[{"key":"a/b","value":"MQ=="}]');
    assert.equal(await json("GET kv/copy/a/b?raw"), 1);
  });

  it("applies -filter to the results of the watch command", async () => {
    await json("PUT catalog/register", { Node: "watched", Address: "127.0.0.9" });
    const [node, ...others] = JSON.parse(await kvorum("watch -type nodes -filter Node==watched"));
    assert.deepEqual([node.Node, others], ["watched", []]);
  });

  it("runs H2PING, UDP and TLS checks, and supports the newer HTTP check options [slow]", async () => {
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
