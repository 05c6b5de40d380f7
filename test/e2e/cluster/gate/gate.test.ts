import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { inspect } from "node:util";
import { ROUTES } from "../../../../src/api/consul/routes/index.ts";
import { MEMBERSHIP_ROUTES } from "../../../../src/api/docker/cluster.ts";
import { OWN } from "../../../../src/api/docker/own.ts";
import { Rpc } from "../../../../src/cluster/rpc/index.ts";
import { realPlatform } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { METHODS, type MethodName } from "../../../../src/model/index.ts";
import { HANDLERS } from "../../../../src/orchestrator/control/handle.ts";
import { until } from "../../../support/until.ts";
import { testNodeId } from "../../../unit/cluster/rpc/helpers.ts";
import { READ } from "../../../unit/server/cluster.ts";
import { ENGINE_PORT, type GuardedServer, MARK, MASTER, STRANGER, startGuardedServer } from "./guarded-server.ts";
import { OPEN_ROUTES, OTHER_REFUSALS, sampleFor } from "./http-samples.ts";
import { OPEN_METHODS, requestFor } from "./rpc-samples.ts";

/** The walks take their routes and methods from the program's own tables: a new one fails here until it refuses a stranger or is listed as open. */
describe("a server under default deny", { timeout: 120_000 }, () => {
  const scope = new Scope();
  let guarded: GuardedServer;
  let rpc: Rpc;

  before(async () => {
    guarded = scope.use(await startGuardedServer());
    const platform = realPlatform(scope, { log: { level: "error", write: () => undefined } });
    rpc = scope.use(await Rpc.start({ platform, id: testNodeId(9), name: "stranger", datacenter: "dc1", bind: "", advertise: "" }));
  });
  after(() => scope[Symbol.asyncDispose]());

  /** Gives status and body in one line. */
  async function ask(method: string, target: string, { token = STRANGER, port = 8500, body = "{}" } = {}): Promise<string> {
    const options = { method, headers: { "X-Consul-Token": token }, body: method === "GET" ? null : body, signal: AbortSignal.timeout(10_000) };
    const answer = await fetch(`http://${guarded.server.address}:${port}${target}`, options);
    let text = "";
    for await (const chunk of answer.body ?? []) {
      text += Buffer.from(chunk).toString();
      if (/^data: .*\n/m.test(text)) break; // a stream of events has no end
    }
    return `${answer.status} ${text}`.trim();
  }

  function call(method: MethodName, changes: object = {}, token = STRANGER): Promise<unknown> {
    return rpc.call({ address: guarded.server.serverAddress }, method, { ...requestFor(method, guarded), ...changes, options: { ...READ, token } } as never);
  }

  for (const [who, token] of [
    ["no token", ""],
    ["a token without permissions", STRANGER],
  ] as const)
    it(`refuses or filters every HTTP route for ${who}`, async () => {
      const unguarded: string[] = [];
      for (const route of ROUTES) {
        const name = `${route.method} ${route.path}`;
        const { target, ...body } = sampleFor(route, guarded);
        const answer = await ask(route.method === "*" ? "PATCH" : route.method, target, { token, ...body });
        const isEmpty = route.method === "GET" && /^200 (\[\]|\{\}|null)$/.test(answer);
        const isRefused = answer.startsWith("403") || OTHER_REFUSALS.some(([routes, form]) => routes.test(name) && form.test(answer));
        if (answer.includes(MARK) || !(isEmpty || isRefused || OPEN_ROUTES.has(name))) unguarded.push(`${name}: ${answer.slice(0, 200)}`);
      }
      assert.deepEqual(unguarded, []);
    });

  it("refuses or filters every RPC method", async () => {
    const unguarded: string[] = [];
    const shown = (value: unknown): string => inspect(value, { depth: null, breakLength: Number.POSITIVE_INFINITY, compact: true });
    for (const method of Object.keys(METHODS) as MethodName[]) {
      try {
        const answer = shown(await call(method));
        // An answer counts as filtered only where the same request does show something to a management token.
        const isFiltered = METHODS[method].looks && shown(await call(method, {}, MASTER)).length > answer.length;
        const isGuarded = isFiltered || answer.includes("Permission denied") || OPEN_METHODS.has(method);
        if (answer.includes(MARK) || !isGuarded) unguarded.push(`${method}: ${answer.slice(0, 200)}`);
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        if (error.code !== "permission-denied" && !/denied by ACLs/.test(error.message)) unguarded.push(`${method}: ${error.message}`);
      }
    }
    assert.deepEqual(unguarded, []);
  });

  it("lets nobody act as a node by inventing an ID, nor retire a task of another node", async () => {
    for (const method of ["Swarm.Traffic", "Swarm.Retire", "Swarm.TellLogs", "Swarm.Attach", "Swarm.NameAttached", "Swarm.Detach"] as const)
      await assert.rejects(call(method, { nodeId: "invented" }), { code: "permission-denied" }, method);
    const { SecretID } = await guarded.manage<{ SecretID: string }>("PUT", "/v1/acl/token", { NodeIdentities: [{ NodeName: "web", Datacenter: "dc1" }] });
    await call("Swarm.Traffic", {}, SecretID);
    await assert.rejects(call("Swarm.Retire", {}, SecretID), { code: "permission-denied" });
  });

  for (const [prefix, port] of [
    ["/v1.41", ENGINE_PORT],
    ["/v1/engine", 8500],
  ] as const)
    it(`refuses every route of the Engine API below ${prefix}`, async () => {
      const streams = ["GET /events?since=1&until=2", "GET /services/*/logs?stdout=1", "GET /tasks/*/logs?stdout=1"];
      const unguarded: string[] = [];
      for (const route of [...Object.keys({ ...HANDLERS, ...OWN }), ...streams, ...MEMBERSHIP_ROUTES]) {
        const [method = "", path = ""] = route.split(" ");
        const answer = await ask(method, prefix + path.replace("*", "web"), { port, body: '{"Name":"web","Driver":"overlay"}' });
        const isOpen = route === "GET /version" || (route === "GET /info" && !answer.includes('"Cluster"'));
        if (!answer.startsWith("403") && !isOpen) unguarded.push(`${route}: ${answer.slice(0, 200)}`);
      }
      assert.deepEqual(unguarded, []);
    });

  it("writes a refused read of the Engine API to the audit log", async () => {
    await ask("GET", "/services/audited", { port: ENGINE_PORT });
    const { folder } = guarded.server;
    await until("it is in the log", () =>
      readdirSync(folder).some((name) => name.startsWith("audit") && readFileSync(join(folder, name), "utf8").includes("/services/audited")),
    );
  });

  it("executes a prepared query with its own token, and shows that token to no reader", async () => {
    await guarded.manage("POST", "/v1/query", { Name: "public", Token: MASTER, Service: { Service: "web" } });
    await guarded.manage("PUT", "/v1/acl/policy", { Name: "queries", Rules: 'query_prefix "" { policy = "read" }' });
    const reader = await guarded.manage<{ SecretID: string }>("PUT", "/v1/acl/token", { Policies: [{ Name: "queries" }] });

    assert.ok((await ask("GET", "/v1/query/public/execute")).includes(MARK));
    assert.ok(!(await ask("GET", "/v1/query/web/execute")).includes(MARK));
    assert.equal(await ask("GET", "/v1/query/public/explain"), "403 Permission denied");
    assert.match(await ask("GET", "/v1/query/public/explain", { token: reader.SecretID }), /^200 .*"Token":"[^"]*hidden/);
    assert.ok(!JSON.stringify(await call("Query.Resolve", { idOrName: "public" })).includes(MASTER));
  });

  it("answers no kind of DNS name except while the anonymous token may read", async () => {
    const { address } = guarded.server;
    const questions = [
      ["web.node.consul", "A"],
      ["web.node.consul", "TXT"],
      ["web.service.consul", "A"],
      [`${MARK}.web.service.dc1.consul`, "SRV"],
      ["_web._tcp.service.consul", "SRV"],
      ["web.query.consul", "A"],
      ["consul", "NS"],
      [`${address.split(".").reverse().join(".")}.in-addr.arpa`, "PTR"],
    ] as const;
    const answered = async (): Promise<readonly unknown[]> => {
      const dns = new Resolver();
      dns.setServers([`${address}:8600`]);
      const outcomes = await Promise.allSettled(questions.map(([name, type]) => dns.resolve(name, type)));
      return questions.filter((_, at) => outcomes[at]?.status === "fulfilled");
    };
    assert.deepEqual(await answered(), []);
    await grantToAnonymous("find", 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }');
    await until("all are answered", async () => (await answered()).length === questions.length);
    await grantToAnonymous("nothing", "");
    await until("none is answered from the cache", async () => (await answered()).length === 0);
  });

  it("does not fetch the unlock key with the agent's token for a reader without one", async () => {
    await grantToAnonymous("look", 'operator = "read"');
    assert.match(await ask("GET", "/v1/engine/services", { token: "" }), /^200/);
    assert.match(await ask("GET", "/v1/engine/swarm/unlockkey", { token: "" }), /^403/);
  });

  async function grantToAnonymous(Name: string, Rules: string): Promise<void> {
    await guarded.manage("PUT", "/v1/acl/policy", { Name, Rules });
    await guarded.manage("PUT", "/v1/acl/token/00000000-0000-0000-0000-000000000002", { Policies: [{ Name }] });
  }
});
