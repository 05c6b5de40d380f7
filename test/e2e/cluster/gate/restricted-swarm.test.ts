import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { type RequestOptions, request } from "node:http";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { HTTP_API_ROUTES } from "../../../../src/api/consul/routes/index.ts";
import { RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import type { SwarmMembership } from "../../../../src/daemon/lifecycle/membership.ts";
import { createCsr } from "../../../../src/lib/pki/index.ts";
import { createRealPlatform, TlsContext } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { asNodeId } from "../../../../src/lib/util/ids.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { type MethodName, RPC_METHODS } from "../../../../src/model/index.ts";
import { MEMBERSHIP_ROUTES } from "../../../../src/workloads/api/docker/cluster.ts";
import { READ_ROUTES, WRITE_ROUTES } from "../../../../src/workloads/api/docker/swarm/routes.ts";
import { freeLoopback } from "../../../support/addresses.ts";
import { Machine } from "../../../support/machine.ts";
import { cannotRun } from "../../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";
import { READ } from "../../../unit/server/cluster.ts";
import { classifyMethod, classifyRoute } from "./classification.ts";
import { ENGINE_PORT, type SampleTargets } from "./guarded-server.ts";
import { buildSampleRequest } from "./http-samples.ts";
import { buildRpcSample } from "./rpc-samples.ts";

const NOBODY = 65_534;
/**
 * A script that listens on a free port, prints the port, and relays connections to the endpoint
 * passed as its argument.
 */
const RELAY = `const net = require("net");
const server = net.createServer((client) => {
  const upstream = net.connect(JSON.parse(process.argv[1]));
  for (const [from, to] of [[client, upstream], [upstream, client]]) from.on("error", () => to.destroy()).pipe(to);
}).listen(0, "127.0.0.1", () => { process.setuid(${NOBODY}); console.log(server.address().port); });
process.stdin.on("end", () => process.exit()).resume();`;

type Endpoint = Pick<RequestOptions, "host" | "port" | "socketPath" | "headers">;

/** Returns the status and the beginning of the body. */
function send(endpoint: Endpoint, method: string, path: string, body?: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const headers = { ...endpoint.headers, "Content-Length": Buffer.byteLength(body ?? "") };
    const sent = request({ ...endpoint, method, path, headers, agent: false }, (response) => {
      const finish = (chunk?: Buffer): void => {
        resolve(`${response.statusCode} ${chunk ?? ""}`);
        sent.destroy();
      };
      response.once("data", finish).once("end", finish);
    });
    sent.on("error", reject).end(body);
  });
}

describe("a new swarm without ACLs", { timeout: 300_000 }, () => {
  const directory = createTempDirectory("restricted");
  const socketPath = join(directory, "http.sock");
  const scope = new Scope();
  let manager: Machine;
  let worker: Machine;
  let targets: SampleTargets;

  const http = ({ address }: Machine, port = 8500): Endpoint => ({ host: address, port });
  const readMembership = ({ dataDir }: Machine): SwarmMembership =>
    JSON.parse(readFileSync(join(dataDir, "swarm.json"), "utf8"));

  /**
   * Starts a relay to the target that runs as an unprivileged user, and returns the relay's
   * endpoint.
   */
  async function asNobody(
    t: TestContext,
    { host, port, socketPath: path }: Endpoint,
  ): Promise<Endpoint> {
    const relay = spawn(process.execPath, ["-e", RELAY, JSON.stringify({ host, port, path })], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    t.after(() => void relay.kill());
    return { host: "127.0.0.1", port: Number(String(await once(relay.stdout, "data"))) };
  }

  function asRoot(title: string, run: (t: TestContext) => Promise<void>): void {
    it(title, (t) =>
      process.getuid?.() === 0 ? run(t) : cannotRun(t, "root, to act as another user"),
    );
  }

  /** Connects to the manager's RPC port with the worker's certificate. */
  async function rpcAsWorker(agentId: string = randomUUID()): Promise<RpcTransport> {
    const { identity } = readMembership(worker);
    assert.ok(identity !== undefined);
    const own = { cert: Buffer.from(identity.certificate), key: Buffer.from(identity.key) };
    const authorities = identity.authorities.map((pem) => Buffer.from(pem));
    const context = new TlsContext({
      authorities,
      own,
      minVersion: "TLSv1.2",
      ciphers: "",
      preferOurCiphers: false,
    });
    const security = {
      context,
      verifyIncoming: true,
      verifyOutgoing: true,
      verifyServerHostname: true,
      domain: "swarm",
      givesCertificates: false,
    };
    const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
    return scope.use(
      await RpcTransport.start({
        platform,
        id: asNodeId(agentId),
        name: "copy",
        datacenter: "dc1",
        bind: "",
        advertise: "",
        security,
      }),
    );
  }

  async function isDenied(rpc: RpcTransport, method: MethodName, nodeId: string): Promise<boolean> {
    const ids = { ...targets.ids, node: nodeId };
    const sender = nodeId === targets.ids.node ? targets : { ...targets, ids, agentId: "other" };
    const sample = {
      ...buildRpcSample(method, sender),
      options: READ,
    };
    try {
      await rpc.call({ address: targets.server.serverAddress }, method, sample as never);
      return false;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return (
        error.code === "permission-denied" &&
        /not a swarm manager|its own node|was removed/.test(error.message)
      );
    }
  }

  async function assertRoutes(
    endpoint: Endpoint,
    denial: RegExp,
    denied: readonly string[],
  ): Promise<void> {
    for (const route of HTTP_API_ROUTES) {
      const { target, body } = buildSampleRequest(route, targets);
      const response = await send(
        endpoint,
        route.method === "*" ? "PATCH" : route.method,
        target,
        body,
      );
      assert.equal(
        denial.test(response),
        denied.includes(classifyRoute(route)),
        `${route.method} ${route.path}: ${response}`,
      );
    }
  }

  async function assertEngineDenies(endpoint: Endpoint, denial: RegExp): Promise<void> {
    for (const route of [
      ...Object.keys({ ...READ_ROUTES, ...WRITE_ROUTES }),
      ...MEMBERSHIP_ROUTES,
      "GET /events",
      "GET /services/*/logs",
      "GET /containers/json",
    ]) {
      const [method = "", path = ""] = route.split(" ");
      assert.match(
        await send(endpoint, method, `/v1.41${path.replace("*", "web")}`),
        denial,
        route,
      );
    }
  }

  before(async () => {
    const network = await freeLoopback();
    chmodSync(directory, 0o755);
    [manager, worker] = ["m", "w"].map((name, index) => {
      const machine = new Machine({
        name,
        address: `${network}.${index + 1}`,
        directory: join(directory, name),
      });
      Object.assign(machine.settings, {
        engine_api: `tcp://${machine.address}:${ENGINE_PORT}`,
        enable_script_checks: true,
      });
      scope.defer(() => machine.kill());
      return machine;
    }) as [Machine, Machine];
    Object.assign(manager.settings, {
      addresses: { http: `${manager.address} unix://${socketPath}` },
      unix_sockets: { mode: "0666" },
    });
    await Promise.all([manager.start(), worker.start()]);
    await manager.run(["swarm", "init", "--listen-addr", manager.address]);
    await worker.join(manager, "worker");
    const ids = {
      session: randomUUID(),
      query: randomUUID(),
      node: readMembership(worker).nodeId,
      task: "unknown",
    };
    const { Config } = JSON.parse((await send(http(worker), "GET", "/v1/agent/self")).slice(4));
    targets = {
      ids,
      agentId: Config.NodeID,
      server: { address: manager.address, serverAddress: `${manager.address}:8300` },
    };
  });
  after(async () => {
    await scope[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  it("can be administered by the agent's OS user through every listener of the manager", async () => {
    for (const endpoint of [http(manager), { socketPath }])
      for (const path of ["/v1/snapshot", "/v1/engine/swarm", "/v1/operator/keyring"])
        assert.match(await send(endpoint, "GET", path), /^200/, path);
    assert.match(await send(http(manager, ENGINE_PORT), "GET", "/swarm"), /^200 .*SWMTKN/);
    assert.match(await send(http(manager), "GET", "/v1/watch?on=/v1/engine/nodes"), /"Status":200/);
    assert.doesNotMatch(manager.program.log(), /not restricted/);
  });

  asRoot(
    "denies an unprivileged user exactly the administrative routes, on managers and workers",
    async (t) => {
      const denial = /^403 .*uid 65534/;
      for (const machine of [manager, worker]) {
        const endpoint = await asNobody(t, http(machine));
        await assertRoutes(endpoint, denial, ["programs", "admin", "bootstrap"]);
        await assertEngineDenies(await asNobody(t, http(machine, ENGINE_PORT)), denial);
        assert.match(
          await send(endpoint, "GET", "/v1/watch?on=/v1/engine/services"),
          /"Status":403/,
        );
        const script = JSON.stringify({ Name: "script", Args: ["true"], Interval: "1h" });
        assert.match(await send(endpoint, "PUT", "/v1/agent/check/register", script), denial);
        assert.match(await send(http(machine), "PUT", "/v1/agent/check/register", script), /^200/);
      }
      assert.match(await send(await asNobody(t, { socketPath }), "GET", "/v1/snapshot"), denial);
    },
  );

  it("rejects requests of other sites to every route on both listeners", async () => {
    const headers = { Host: "site.example:8500", Origin: "http://site.example:8500" };
    await assertRoutes({ ...http(manager), headers }, /^403 .*web pages/, [
      "open",
      "registration",
      "programs",
      "admin",
      "bootstrap",
    ]);
    await assertEngineDenies({ ...http(manager, ENGINE_PORT), headers }, /^403 .*web pages/);
    const ownPage = { Host: "m:8500", Origin: "http://m:8500" };
    assert.match(
      await send({ ...http(manager), headers: ownPage }, "GET", "/v1/engine/services"),
      /^200/,
    );
  });

  it("does not grant the agent's privileges to requests sent by a health check", async () => {
    const check = {
      Name: "probe",
      HTTP: `http://${manager.address}:8500/v1/engine/swarm`,
      Interval: "1s",
    };
    assert.match(
      await send(http(manager), "PUT", "/v1/agent/check/register", JSON.stringify(check)),
      /^200/,
    );
    await until("the check has been denied", async () =>
      (await send(http(manager), "GET", "/v1/agent/checks")).includes("comes from a health check"),
    );
    await send(http(manager), "PUT", "/v1/agent/check/deregister/probe");
  });

  it("allows a worker all RPCs except administrative ones and those made on behalf of another node", async () => {
    const rpc = await rpcAsWorker();
    for (const method of Object.keys(RPC_METHODS) as MethodName[]) {
      const kind = classifyMethod(method);
      assert.equal(
        await isDenied(rpc, method, targets.ids.node),
        kind === "admin" || kind === "managers",
        method,
      );
      if (kind === "own")
        assert.equal(await isDenied(rpc, method, readMembership(manager).nodeId), true, method);
    }
    for (const method of ["GET", "PUT"])
      assert.match(await send(http(worker), method, "/v1/snapshot"), /^403 .*not a swarm manager/);
    assert.match((await worker.try(["swarm", "join-token", "manager"])).err, /not a swarm manager/);
  });

  it("cannot be opened with swarm update --restrict-access=false", async () => {
    const { code, err } = await manager.try(["swarm", "update", "--restrict-access=false"]);
    assert.equal(code, 1);
    assert.match(err, /always restricted.*allow_admin_from/);
    assert.match(await send(http(worker), "GET", "/v1/snapshot"), /^403/);
  });

  it("does not promote a worker that restarts as a server", async () => {
    const membership = readMembership(worker);
    const restartAs = async (role: string): Promise<void> => {
      await worker.stop();
      writeFileSync(join(worker.dataDir, "swarm.json"), JSON.stringify({ ...membership, role }));
      await worker.start();
    };
    await restartAs("manager");
    await until("the leader has tried to add it", () =>
      manager.program.log().includes("Cannot add server yet"),
    );
    assert.equal(
      await manager.run(["node", "inspect", "w", "--format", "{{.Spec.Role}}"]),
      "worker",
    );
    await restartAs("worker");
    await until("the worker is active", async () => (await worker.state()) === "active");
  });

  it("disconnects a removed worker and rejects its certificate even after it joins again", async () => {
    const rpc = await rpcAsWorker();
    const asOldNode = await rpcAsWorker(targets.agentId);
    const server = { address: targets.server.serverAddress };
    const { meta } = await rpc.call(server, "KV.Get", { key: "absent", options: READ } as never);
    const blocked = assert.rejects(
      rpc.call(server, "KV.Get", {
        key: "absent",
        options: { ...READ, minIndex: meta.index },
      } as never),
      /EOF/,
    );

    await manager.run(["node", "rm", "--force", "w"]);

    await blocked;
    const allowed: string[] = [];
    for (const method of Object.keys(RPC_METHODS) as MethodName[])
      if (!(await isDenied(rpc, method, targets.ids.node))) allowed.push(method);
    assert.deepEqual(allowed, ["Swarm.Report", "Swarm.Assignments"]);
    await until("the worker reports its removal", async () =>
      (await send(http(worker), "GET", "/v1/engine/info")).includes("was removed"),
    );
    await until(
      "the worker has left the catalog",
      async () => !(await send(http(manager), "GET", "/v1/catalog/nodes")).includes('"Node":"w"'),
    );
    assert.match(await send(http(worker), "GET", "/v1/kv/web"), /^403 .*was removed/);

    await worker.run(["swarm", "leave"]);
    await worker.join(manager, "worker");
    await worker.run(["kv", "put", "back", "yes"]);

    const { nodeId } = readMembership(worker);
    for (const method of Object.keys(RPC_METHODS) as MethodName[])
      assert.equal(await isDenied(rpc, method, nodeId), !allowed.includes(method), method);
    const { request: signingRequest } = await createCsr();
    await assert.rejects(asOldNode.requestCertificate(server.address, signingRequest), {
      code: "permission-denied",
    });
  });
});
