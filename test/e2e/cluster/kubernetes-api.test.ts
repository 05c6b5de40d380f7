import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { describe, it } from "node:test";
import { getNestedField } from "../../../src/lib/util/objects.ts";
import { toArrayOrEmpty } from "../../../src/model/kubernetes/schema/index.ts";
import { Cluster } from "../../support/cluster.ts";
import { buildDeployment, buildPodSpec, CORE, TestApi } from "../../support/kubernetes-api.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const CREDENTIALS = "/v1/kubernetes/credentials";
const PORT = 6443;
const MANAGEMENT_TOKEN = "0f6f4c3e-6d5b-4a39-9c1e-3b7a52d8e901";

async function put(server: ServerProcess, path: string, body: object = {}): Promise<unknown> {
  const response = await server.api.request("PUT", path, { body: JSON.stringify(body) });
  assert.equal(response.status, 200, response.body.toString());
  return JSON.parse(response.body.toString());
}

async function connectApi(server: ServerProcess, query = ""): Promise<TestApi> {
  const credentials = await until("credentials", () => put(server, CREDENTIALS + query));
  const read = (key: string): string => String(getNestedField(credentials, key));
  return TestApi.connect(read("Server"), read("CertificateAuthority"), read("Token"));
}

async function isListening({ address }: ServerProcess): Promise<boolean> {
  const socket = connect(PORT, address);
  return once(socket, "connect")
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

describe("Kubernetes API of real servers", { timeout: 300_000 }, () => {
  it("starts listening when credentials are requested, and keeps a watch open when the leader is killed", async () => {
    await using cluster = await Cluster.form({ servers: 3 });
    const leader = await cluster.leader();
    const [follower, other] = cluster.servers.filter((server) => server !== leader);
    assert(follower !== undefined && other !== undefined);
    assert.deepEqual(await Promise.all(cluster.servers.map(isListening)), [false, false, false]);

    await using blocker = createServer().listen(PORT, other.address);
    await once(blocker, "listening");
    await using api = await connectApi(follower);
    await until("the leader listens too", () => isListening(leader));
    assert.match(
      (await other.api.request("PUT", CREDENTIALS)).body.toString(),
      /ports\.kubernetes/,
    );

    const path = `${CORE}/configmaps`;
    const next = await api.watch(path, "fieldSelector=metadata.name%3Da");
    await api.create(path, { metadata: { name: "a" } });
    assert.equal(await next(), "ADDED a");
    await leader.kill();
    const patch = { data: { b: "c" } };
    await until(
      "a write succeeds",
      async () => (await api.patch(`${path}/a`, patch)).status === 200,
    );
    assert.equal(await next(), "MODIFIED a");

    await using rotated = await connectApi(follower, "?rotate");
    assert.equal((await rotated.send("GET", path)).status, 200);
    await until(
      "the old token is rejected",
      async () => (await api.send("GET", path)).status === 401,
    );
  });

  it("uses a free port on a dev agent if the default port is taken", async () => {
    await using cluster = await Cluster.plan({ servers: 1, config: { engine: "none" } });
    const [server] = cluster.servers;
    assert(server !== undefined);
    await using blocker = createServer().listen(PORT, server.address);
    await once(blocker, "listening");
    server.start(["-dev"]);
    await using api = await connectApi(server);
    assert.equal((await api.send("GET", "/version")).status, 200);
  });

  it("limits ACL tokens to their namespaces and enforces the host ACL rule", async () => {
    const tokens = { master: MANAGEMENT_TOKEN, agent: MANAGEMENT_TOKEN };
    const acl = { enabled: true, default_policy: "deny", tokens };
    await using cluster = await Cluster.plan({ servers: 1, config: { acl, bootstrap: true } });
    const [server] = cluster.servers;
    assert(server !== undefined);
    server.start();
    const connectWith = async (Name: string, Rules: string): Promise<TestApi> => {
      server.api.token = MANAGEMENT_TOKEN;
      await put(server, "/v1/acl/policy", { Name, Rules });
      const token = await put(server, "/v1/acl/token", { Policies: [{ Name }] });
      server.api.token = String(getNestedField(token, "SecretID"));
      return connectApi(server);
    };
    server.api.token = MANAGEMENT_TOKEN;
    await using admin = await connectApi(server);
    await admin.create("/api/v1/namespaces", { metadata: { name: "shop" } });
    await admin.create(`${CORE}/secrets`, { metadata: { name: "hidden" } });
    const shop = 'kubernetes_namespace "shop" { policy = "write" }';
    await using team = await connectWith(
      "team",
      `${shop}\nkubernetes_namespace "default" { policy = "read" }`,
    );
    await using hostUser = await connectWith("host", `${shop}\nhost = "write"`);

    await team.create("/api/v1/namespaces/shop/secrets", { metadata: { name: "own" } });
    const expectations = [
      ["GET", `${CORE}/pods`, 200],
      ["GET", `${CORE}/secrets`, 403],
      ["GET", `${CORE}/secrets?watch=true`, 403],
      ["DELETE", `${CORE}/secrets/hidden`, 403],
      ["POST", `${CORE}/configmaps`, 403],
      ["GET", "/api/v1/namespaces/other/pods", 403],
      ["GET", "/api/v1/nodes", 403],
    ] as const;
    for (const [method, path, status] of expectations)
      assert.equal((await team.send(method, path)).status, status, `${method} ${path}`);
    const secrets = toArrayOrEmpty((await team.send("GET", "/api/v1/secrets")).at("items"));
    assert.deepEqual(
      secrets.map((secret) => getNestedField(secret, "metadata.name")),
      ["own"],
    );

    const deployments = "/apis/apps/v1/namespaces/shop/deployments";
    const privileged = buildDeployment("a", buildPodSpec({}, { hostPID: true }), { replicas: 0 });
    assert.match(
      String((await team.send("POST", deployments, privileged)).at("message")),
      /hostPID/,
    );
    await hostUser.create(deployments, privileged);
    const buildNfsUser = (server: string): object => {
      const volumes = [{ name: "files", nfs: { server, path: "/srv" } }];
      return buildDeployment("b", buildPodSpec({}, { volumes }), { replicas: 0 });
    };
    const refused = await team.send("POST", deployments, buildNfsUser("files.test"));
    assert.match(String(refused.at("message")), /nfs requires a token with the ACL rule host/);
    assert.equal((await hostUser.send("POST", deployments, buildNfsUser("a,b"))).status, 422);
    await hostUser.create(deployments, buildNfsUser("files.test"));
    const pod = { metadata: { name: "p" }, spec: buildPodSpec({}, { hostPID: true }) };
    await hostUser.create("/api/v1/namespaces/shop/pods", pod);
    assert.equal((await team.send("POST", "/api/v1/namespaces/shop/pods/p/exec")).status, 403);

    for (const token of ["anonymous", "unknown"]) {
      team.token = token;
      assert.equal((await team.send("GET", "/version")).status, 401);
    }
  });
});
