import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { type RunningServer, startServerAgent } from "../../../../src/daemon/roles/index.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import type { ClusterOverview } from "../../../../src/model/index.ts";
import { createEngineAdapter } from "../../../../src/workloads/api/docker/swarm/index.ts";
import { createOrchestrator } from "../../../../src/workloads/orchestrator/index.ts";
import { until } from "../../../support/until.ts";
import { createServerConfig, READ, WRITE } from "../cluster.ts";

const ROOT = "00000000-0000-4000-8000-0000000000aa";

describe("a server with ACLs [slow]", { timeout: 120_000 }, () => {
  const scope = new Scope();
  let node: RunningServer;

  async function call(
    method: string,
    path: string,
    token: string,
    body?: unknown,
  ): Promise<{ status: number; text: string }> {
    const options = {
      method,
      headers: { "X-Consul-Token": token },
      body: body === undefined ? null : JSON.stringify(body),
    };
    const response = await fetch(`http://${node.httpAddresses[0]}/v1/${path}`, options);
    return { status: response.status, text: await response.text() };
  }

  async function manage<T>(method: string, path: string, body?: unknown): Promise<T> {
    const { status, text } = await call(method, path, ROOT, body);
    assert.ok(status < 300, `${method} ${path}: ${status} ${text}`);
    return JSON.parse(text || "null") as T;
  }

  async function createToken(Name: string, Rules: string): Promise<string> {
    await manage("PUT", "acl/policy", { Name, Rules });
    return (await manage<{ SecretID: string }>("PUT", "acl/token", { Policies: [{ Name }] }))
      .SecretID;
  }

  before(async () => {
    const base = createServerConfig(1);
    const acl = {
      enabled: true,
      defaultPolicy: "deny",
      enableKeyListPolicy: true,
      journalValues: false,
    } as const;
    const access = { ...base.access, ...acl, tokens: { ...base.access.tokens, master: ROOT } };
    const config = {
      ...base,
      bootstrap: true,
      access,
      http: { ...base.http, listen: ["127.0.0.1:0"] },
    };
    const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
    node = scope.use(
      await startServerAgent({
        config,
        platform,
        orchestrator: (context) => createOrchestrator(context, {}, createEngineAdapter),
      }),
    );
    await until(
      "the swarm exists",
      async () => (await call("GET", "engine/swarm", ROOT)).status === 200,
    );
  });
  after(() => scope[Symbol.asyncDispose]());

  it("lets only a token with write access dismiss a lost service", async () => {
    const Service = { Service: "lost" };
    await manage("PUT", "catalog/register", { Node: "gone", Address: "10.0.0.9", Service });
    const target = { node: "gone", serviceId: "lost", checkId: "", byOwner: true, isExpired: true };
    const options = { datacenter: "", token: ROOT };
    await node.backend.call("Catalog.Deregister", { ...target, options });
    const rules = 'service_prefix "" { policy = "write" } service "lost" { policy = "read" }';
    const reader = await createToken("lost-reader", rules);
    for (const name of ["lost", "LOST"])
      assert.equal((await call("PUT", `catalog/dismiss/${name}`, reader)).status, 403);
    const writer = await createToken("lost-writer", 'service "lost" { policy = "write" }');
    assert.match((await call("PUT", "catalog/dismiss/lost", writer)).text, /^true/);
  });

  it("shows a node's own agent the instances that its token cannot read", async () => {
    const Service = { Service: "hidden" };
    await manage("PUT", "catalog/register", { Node: "owner", Address: "10.0.0.8", Service });
    const listServices = async (policy: string) => {
      const token = await createToken(`owner-${policy}`, `node "owner" { policy = "${policy}" }`);
      const request = { node: "owner", byOwner: true, options: { ...READ, token } };
      return JSON.stringify(await node.backend.call("Catalog.NodeServices", request));
    };
    assert.match(await listServices("write"), /hidden/);
    assert.doesNotMatch(await listServices("read"), /hidden/);
  });

  it("denies the read of a config entry, instead of reporting it as absent", async () => {
    const token = await createToken("other-service", 'service "other" { policy = "read" }');
    assert.equal((await call("GET", "config/service-defaults/web", token)).status, 403);
  });

  it("lists volumes only for operators, and lets only those with write access change them", async () => {
    await manage("POST", "workload/apply", { volumes: [{ Name: "notes" }] });
    const reader = await createToken("volume-reader", 'operator = "read"');
    const tenant = await createToken(
      "volume-tenant",
      'kubernetes_namespace "a" { policy = "write" }',
    );
    assert.match((await call("GET", "volumes", reader)).text, /"name":"notes"/);
    assert.equal((await call("GET", "volumes", tenant)).status, 403);
    assert.equal((await call("GET", "volume/info/notes", tenant)).status, 403);
    for (const token of [reader, tenant]) {
      assert.equal((await call("DELETE", "volume/info/notes", token)).status, 403);
      assert.equal((await call("POST", "volume/adopt?name=notes&empty", token)).status, 403);
    }
    assert.deepEqual(await manage("DELETE", "volume/info/notes"), { name: "notes", node: "" });
  });

  it("authorizes every KV verb as Consul does in both read-only and read-write transactions", async () => {
    const tokens = {
      none: await createToken("kv-none", 'key "other" { policy = "write" }'),
      read: await createToken(
        "kv-read",
        'key "other" { policy = "write" } key_prefix "k" { policy = "read" }',
      ),
      write: await createToken("kv-write", 'key_prefix "" { policy = "write" }'),
    };
    const groups = [
      ["get get-tree", []],
      ["check-index check-session", ["none"]],
      ["check-not-exists set cas lock unlock delete delete-tree delete-cas", ["none", "read"]],
    ] as const;
    for (const [verbs, expected] of groups)
      for (const Verb of verbs.split(" "))
        for (const others of [[], [{ KV: { Verb: "set", Key: "other" } }]]) {
          const denied: string[] = [];
          for (const [name, token] of Object.entries(tokens)) {
            const { status, text } = await call("PUT", "txn", token, [
              { KV: { Verb, Key: "k", Index: 1, Session: ROOT } },
              ...others,
            ]);
            if (status === 409 && text.includes("Permission denied")) denied.push(name);
          }
          assert.deepEqual(denied, expected, `${Verb} with ${others.length} other operations`);
        }
  });

  describe("a request that outlives its token", () => {
    const RULES = `key_prefix "" { policy = "list" } service_prefix "" { policy = "read" }
      node_prefix "" { policy = "read" } agent_prefix "" { policy = "read" }`;
    const get = (path: string, token: string): Promise<Response> =>
      fetch(`http://${node.httpAddresses[0]}/v1/${path}`, { headers: { "X-Consul-Token": token } });
    const register = (Port: number) => manage("PUT", "agent/service/register", { Name: "w", Port });
    const reads = {
      "kv/rotated": (value: number) => manage("PUT", "kv/rotated", value),
      "kv/rotated?recurse": (value: number) => manage("PUT", "kv/rotated", value),
      "health/service/w": register,
      "agent/service/w": register,
    };
    let port = 1000;
    const revocations = {
      deleted: async (token: string) => {
        const { AccessorID } = JSON.parse((await call("GET", "acl/token/self", token)).text);
        await manage("DELETE", `acl/token/${AccessorID}`);
      },
      narrowed: async (token: string) => {
        const { AccessorID } = JSON.parse((await call("GET", "acl/token/self", token)).text);
        await manage("PUT", `acl/token/${AccessorID}`, { Policies: [] });
      },
    };

    for (const [how, revoke] of Object.entries(revocations)) {
      for (const [path, change] of Object.entries(reads))
        it(`gets no later change of ${path} if the token is ${how}`, async () => {
          await change(++port);
          const token = await createToken(`waits-${port}`, RULES);
          const { headers } = await until("the first change is visible", async () => {
            const response = await get(path, token);
            return (await response.text()).length > 2 && response;
          });
          const hash = headers.get("X-Consul-ContentHash");
          const position = hash ? `hash=${hash}` : `index=${headers.get("X-Consul-Index")}`;
          const waiting = get(`${path}${path.includes("?") ? "&" : "?"}${position}`, token);
          await revoke(token);
          await change(++port);
          const text = await (await waiting).text();
          assert.match(text, /^(\[\]|)$|ACL not found|Permission denied/);
        });

      it(`ends the log stream if the token is ${how}`, async () => {
        const token = await createToken(`monitors-${how}`, RULES);
        const stream = await get("agent/monitor", token);
        assert.equal(stream.status, 200);
        await revoke(token);
        await stream.text();
      });
    }
  });

  it("filters the overview and service events by the token's permissions", async () => {
    const Check = { CheckID: "c", Name: "c", ServiceID: "secret", Status: "critical" };
    const Service = { Service: "secret" };
    await manage("PUT", "catalog/register", { Node: "shown", Address: "10.0.0.3", Service, Check });
    await manage("POST", "engine/services/create", {
      Name: "stuck",
      TaskTemplate: { ContainerSpec: { Image: "app" } },
    });
    const listProblems = async (token: string): Promise<readonly string[]> => {
      const overview: ClusterOverview = JSON.parse(
        (await call("GET", "internal/ui/overview", token)).text,
      );
      assert.notEqual(overview.Quorum.Leader, "");
      return overview.Problems.filter(({ Service }) => ["secret", "stuck"].includes(Service))
        .map(({ Code }) => Code)
        .sort();
    };
    await until("both problems are listed", async () => (await listProblems(ROOT)).length === 2);
    const readsNode = 'node "shown" { policy = "read" }';
    const node = await createToken("node", readsNode);
    const service = await createToken(
      "service",
      `${readsNode} service "secret" { policy = "read" }`,
    );
    const operator = await createToken("operator", 'operator = "read"');
    assert.deepEqual(await listProblems(node), []);
    assert.deepEqual(await listProblems(service), ["check-failing"]);
    assert.deepEqual(await listProblems(operator), ["unschedulable"]);
    assert.doesNotMatch((await call("GET", "internal/ui/overview", "")).text, /shown|"s1"/);

    const { Version, Spec } = await manage<{ Version: { Index: number }; Spec: object }>(
      "GET",
      "engine/services/stuck",
    );
    await manage("POST", `engine/services/stuck/update?version=${Version.Index}`, {
      ...Spec,
      Mode: { Replicated: { Replicas: 2 } },
    });
    const events = "agent/journal?service=stuck";
    assert.match(
      (await call("GET", events, operator)).text,
      /"scale".*"From":1,"To":2,"Automatic":false/,
    );
    assert.equal((await call("GET", events, service)).text.trim(), "[]");
    await call("DELETE", "engine/services/stuck", ROOT);
  });

  it("denies every catalog verb on a service, check or node that the token does not own", async () => {
    const token = await createToken("mine", 'service "mine" { policy = "write" }');
    await manage("PUT", "catalog/register", {
      Node: "n",
      Address: "10.0.0.1",
      Service: { Service: "mine" },
    });
    await manage("PUT", "catalog/register", {
      Node: "n",
      Address: "10.0.0.1",
      Service: { Service: "db" },
      Check: { CheckID: "c", Name: "c" },
    });
    for (const Verb of ["set", "cas", "delete", "delete-cas"])
      for (const op of [
        { Node: { Verb, Node: { Node: "n", Address: "10.0.0.2" } } },
        { Service: { Verb, Node: "n", Service: { ID: "db", Service: "mine" } } },
        { Check: { Verb, Check: { Node: "n", CheckID: "c", Name: "c", ServiceID: "mine" } } },
      ])
        assert.match(
          (await call("PUT", "txn", token, [op])).text,
          /Permission denied/,
          JSON.stringify(op),
        );
    const own = {
      Service: { Verb: "set", Node: "n", Service: { ID: "mine", Service: "mine", Port: 1 } },
    };
    assert.equal((await call("PUT", "txn", token, [own])).status, 200);
  });

  it("shows key names in the journal only to a token with list access", async () => {
    const reader = await createToken("reader", 'key_prefix "s/" { policy = "read" }');
    const lister = await createToken("lister", 'key_prefix "s/" { policy = "list" }');
    await manage("PUT", "kv/s/a", "x");
    for (const query of ["", "key=s/"]) {
      assert.doesNotMatch((await call("GET", `agent/journal?${query}`, reader)).text, /s\/a/);
      assert.match((await call("GET", `agent/journal?${query}`, lister)).text, /s\/a/);
    }
    assert.match((await call("GET", "agent/journal?key=s/a&values", reader)).text, /s\/a/);
  });

  it("keeps no values in the journal when journal.keep_values is off", async () => {
    for (const value of ["one", "two"]) await manage("PUT", "kv/history", value);
    const { text } = await call("GET", "agent/journal?key=history&values", ROOT);
    assert.equal(JSON.parse(text).length, 2);
    assert.doesNotMatch(text, /Value/);
  });

  describe("with a token that is denied the host rule", () => {
    const service = (Name: string, container: object, task: object = {}) => ({
      Name,
      TaskTemplate: { ContainerSpec: { Image: "nginx", ...container }, ...task },
    });
    const volume = (Options: object) => ({
      Mounts: [
        { Type: "volume", Source: "v", Target: "/x", VolumeOptions: { DriverConfig: { Options } } },
      ],
    });
    const specs: Readonly<Record<string, (name: string) => object>> = {
      "a bind mount": (name) =>
        service(name, { Mounts: [{ Type: "BIND", Source: "/etc", Target: "/x" }] }),
      "a mount without a type": (name) =>
        service(name, { Mounts: [{ Source: "/etc", Target: "/x" }] }),
      "a device volume": (name) => service(name, volume({ o: "bind", device: "/etc" })),
      "an added capability": (name) => service(name, { CapabilityAdd: ["CAP_SYS_ADMIN"] }),
      "a process": (name) => ({
        name,
        tasktemplate: { CONTAINERSPEC: { image: "process:latest", command: ["true"] } },
      }),
      "the host network": (name) => service(name, {}, { Networks: [{ Target: "host" }] }),
    };
    const inspect = (path: string) =>
      manage<{ ID: string; Version: { Index: number } }>("GET", `engine/${path}`);
    let token = "";
    before(async () => {
      token = await createToken("no-host", 'operator = "write" host = "deny"');
    });

    for (const [index, [what, buildSpec]] of Object.entries(specs).entries())
      it(`denies create, update and rollback for ${what}, regardless of how the service is referenced`, async () => {
        const name = `web${index}`;
        const update = async (target: string, spec: object, query = ""): Promise<number> => {
          const { Version } = await inspect(`services/${name}`);
          return (
            await call(
              "POST",
              `engine/services/${target}/update?version=${Version.Index}${query}`,
              token,
              spec,
            )
          ).status;
        };
        assert.equal(
          (await call("POST", "engine/services/create", token, buildSpec(name))).status,
          403,
        );
        const { ID } = await manage<{ ID: string }>(
          "POST",
          "engine/services/create",
          buildSpec(name),
        );
        assert.equal(await update(name, service(name, {})), 200);
        const escaped = (text: string): string =>
          `%${text.charCodeAt(0).toString(16)}${text.slice(1)}`;
        for (const target of [name, ID, ID.slice(0, 12)].flatMap((each) => [each, escaped(each)])) {
          assert.equal(await update(target, buildSpec(name)), 403, target);
          assert.equal(await update(target, service(name, {}), "&rollback=previous"), 403, target);
        }
      });

    it("denies the host network in the deprecated Networks field", async () => {
      assert.equal(
        (
          await call("POST", "engine/services/create", token, {
            ...service("old", {}),
            Networks: [{ Target: "host" }],
          })
        ).status,
        403,
      );
    });

    it("allows ordinary containers", async () => {
      const spec = service("plain", { ...volume({ size: "1G" }), CapabilityDrop: ["ALL"] });
      assert.equal((await call("POST", "engine/services/create", token, spec)).status, 201);
    });

    it("denies promoting a node", async () => {
      const { nodeId } = await admit("10.0.0.2");
      const path = `engine/nodes/${nodeId}/update?version=${(await inspect(`nodes/${nodeId}`)).Version.Index}`;
      assert.equal(
        (await call("POST", path, token, { Role: "manager", Availability: "active" })).status,
        403,
      );
    });
  });

  async function admit(address: string): Promise<{ readonly nodeId: string }> {
    const secret = node.state.workloads.view().cluster?.joinSecrets.worker ?? "";
    const admission = {
      secret,
      agentName: address,
      agentId: address,
      address,
      managerAddress: "",
      availability: "active",
    } as const;
    return node.backend.call("Swarm.Admit", { admission, options: WRITE });
  }

  it("issues no ACL token to a member that enrolls without a join token", async () => {
    const { Config } = await manage<{ Config: { NodeID: string } }>("GET", "agent/self");
    const admission = {
      secret: "",
      agentName: "",
      agentId: Config.NodeID,
      address: "127.0.0.1",
      managerAddress: "",
      availability: "active",
    } as const;
    const admitted = await node.backend.call("Swarm.Admit", { admission, options: WRITE });
    assert.equal(admitted.access, undefined);
  });

  it("sends the routing table, which has the keys of certificates, to no reader or tenant", async () => {
    const { nodeId } = await admit("10.0.0.3");
    const poll = async (token: string) =>
      node.backend.call("Swarm.Traffic", {
        ...{ nodeId, seen: "", busy: [], waitMs: 0 },
        options: { ...WRITE, token },
      });
    const rules = `operator = "read"
      node_prefix "" { policy = "read" }
      kubernetes_namespace_prefix "" { policy = "write" }`;
    await assert.rejects(poll(await createToken("key-reader", rules)), {
      code: "permission-denied",
    });
    assert.deepEqual((await poll(ROOT)).ingress?.certificates, []);
  });

  it("rejects a malformed tunnel key or address from a node", async () => {
    await assert.rejects(admit("10.0.0.3\nAllowedIPs=0.0.0.0/0"), { code: "bad-request" });
    const { nodeId } = await admit("10.0.0.3");
    const report = async (tunnelKey: string) =>
      node.backend.call("Swarm.Report", {
        report: { nodeId, statuses: [], tunnelKey },
        options: { ...WRITE, token: ROOT },
      });
    const valid = Buffer.alloc(32, 7).toString("base64");
    for (const key of [
      "short",
      `${valid}\n`,
      `${valid}\nAllowedIPs=0.0.0.0/0`,
      Buffer.alloc(33).toString("base64"),
    ])
      await assert.rejects(report(key), { code: "bad-request" }, key);
    await report(valid);
    assert.equal(node.state.workloads.view().nodes.get(nodeId)?.tunnelKey, valid);
  });
});
