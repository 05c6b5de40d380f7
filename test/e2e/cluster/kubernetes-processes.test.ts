import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { allowWithPatch, buildWebhook, createWebhookCredentials } from "../../support/webhooks.ts";
import { transferLeadership } from "./upgrade-support.ts";

const KUBECTL = findCurrentProgram("kubectl");
const MANAGEMENT_TOKEN = "0f6f4c3e-6d5b-4a39-9c1e-3b7a52d8e901";
const REPLICAS = 2;
/**
 * A web server script that exits when the test process exits. It must stop itself, because a
 * process task keeps running after its agent stops.
 */
const SERVER = `const { COLOR, PORT } = process.env;
setInterval(() => process.kill(${process.pid}, 0), 500);
require("node:http").createServer((_, response) => response.end(COLOR))
  .listen(PORT, () => console.log("serving", COLOR));`;
const DEPLOYMENT = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "web" },
  spec: {
    replicas: REPLICAS,
    minReadySeconds: 2,
    selector: { matchLabels: { app: "web" } },
    template: {
      metadata: { labels: { app: "web" } },
      spec: {
        containers: [
          {
            name: "web",
            image: "process",
            command: [process.execPath, "-e", SERVER],
            env: [{ name: "COLOR", value: "blue" }],
            ports: [{ containerPort: 80 }],
            readinessProbe: { httpGet: { port: 80 }, periodSeconds: 1, timeoutSeconds: 30 },
          },
        ],
      },
    },
  },
};

/** The ACL rules of each user. A process runs on the host, so it needs the `host` rule. */
const RULES = {
  admin: 'operator = "write"',
  shop: 'kubernetes_namespace "shop" { policy = "write" }\nhost = "write"',
  blog: 'kubernetes_namespace "blog" { policy = "write" }\nhost = "write"',
  confined: 'kubernetes_namespace "shop" { policy = "write" }',
};
type User = keyof typeof RULES;

describe("a Deployment of processes on three servers with ACLs", { timeout: 600_000 }, () => {
  const directory = createTempDirectory("kube");
  let cluster: Cluster | undefined;
  /** The follower that all clients use. */
  let entry: ServerProcess;

  async function run(program: string, args: readonly string[], env: object = {}): Promise<string> {
    const options = { env: { PATH: process.env["PATH"], HOME: directory, ...env } };
    return (await promisify(execFile)(program, args, options)).stdout;
  }
  const kvorum = (args: readonly string[], token = MANAGEMENT_TOKEN): Promise<string> =>
    run(PROGRAM, args, { KVORUM_HTTP_ADDR: `${entry.address}:8500`, CONSUL_HTTP_TOKEN: token });
  const buildArgs = (user: User, command: string): string[] => [
    `--kubeconfig=${join(directory, user)}`,
    `--cache-dir=${join(directory, "cache")}`,
    "--namespace=shop",
    ...command.split(" "),
  ];
  const kubectl = (user: User, command: string): Promise<string> =>
    run(KUBECTL ?? "", buildArgs(user, command));

  async function put(
    path: string,
    body: object,
  ): Promise<Record<"AccessorID" | "SecretID", string>> {
    const response = await entry.api.request("PUT", path, { body: JSON.stringify(body) });
    assert.equal(response.status, 200, response.body.toString());
    return JSON.parse(response.body.toString());
  }

  async function createToken(Name: string, Rules: string): Promise<string> {
    await put("/v1/acl/policy", { Name, Rules });
    return (await put("/v1/acl/token", { Policies: [{ Name }] })).SecretID;
  }

  function defineTest(title: string, test: (servers: Cluster) => Promise<void>): void {
    it(title, (t: TestContext) =>
      cluster === undefined ? cannotRun(t, "kubectl (Kubernetes processes)") : test(cluster),
    );
  }

  before(async () => {
    if (KUBECTL === undefined) return;
    const tokens = { master: MANAGEMENT_TOKEN, agent: MANAGEMENT_TOKEN, default: MANAGEMENT_TOKEN };
    const acl = { enabled: true, default_policy: "deny", tokens };
    const config = { acl, bootstrap_expect: 3, enable_process_tasks: true, engine: "none" };
    cluster = await Cluster.plan({ servers: 3, config });
    for (const server of cluster.servers) {
      server.api.token = MANAGEMENT_TOKEN;
      server.start(cluster.servers.map(({ address }) => `-retry-join=${address}`));
    }
    const [follower] = await cluster.followers();
    assert(follower !== undefined);
    entry = follower;
    await cluster.waitForVoters();
    for (const [user, rules] of Object.entries(RULES)) {
      const token = await createToken(user, rules);
      const kubeconfig = await until("a kubeconfig", () => kvorum(["kubeconfig"], token));
      writeFileSync(join(directory, user), kubeconfig, { mode: 0o600 });
    }
    const manifest = join(directory, "web.json");
    writeFileSync(manifest, JSON.stringify(DEPLOYMENT));
    await kubectl("admin", "create namespace shop");
    await kubectl("admin", `apply -f ${manifest}`);
    await kubectl("shop", "rollout status deployment/web --timeout=120s");
  });

  after(async () => {
    await cluster?.[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  defineTest("appears in the catalog, in Consul DNS and in `kvorum why`", async () => {
    const resolver = new Resolver();
    resolver.setServers([`${entry.address}:8600`]);
    const records = await until("DNS lists every replica", async () => {
      const found = await resolver.resolveSrv("web-shop.service.consul");
      return found.length === REPLICAS && found;
    });
    const [address] = await resolver.resolve4(records[0]?.name ?? "");
    assert.equal(await (await fetch(`http://${address}:${records[0]?.port}`)).text(), "blue");
    assert.match(await kvorum(["catalog", "services"]), /^web-shop$/m);
    assert.match(await kvorum(["why", "web-shop"]), /web-shop/);
  });

  defineTest("allows logs, exec and port forwarding with a token for its namespace", async () => {
    assert.equal(await kubectl("shop", "logs deployment/web"), "serving blue\n");
    assert.equal(await kubectl("shop", "exec deployment/web -- printenv COLOR"), "blue\n");
    const logFile = join(directory, "forward.log");
    const args = buildArgs("shop", "port-forward --address=127.0.0.1 deployment/web :80");
    const forwarder = new RunningProgram({ command: KUBECTL ?? "", args, logFile });
    after(() => forwarder.kill());
    const address = await until(
      "kubectl listens",
      () => /Forwarding from (\S+)/.exec(readFileSync(logFile, "utf8"))?.[1],
    );
    assert.equal(await (await fetch(`http://${address}`)).text(), "blue");
  });

  defineTest("ends logs, exec and watches when their token is deleted", async () => {
    const token = await put("/v1/acl/token", { Policies: [{ Name: "shop" }] });
    const commands = [
      ["logs -f deployment/web"],
      ["exec deployment/web --", "sh", "-c", "echo serving; exec sleep 600"],
      ["get pods --watch"],
    ];
    const streams = commands.map(([command = "", ...rest], at) => {
      const args = [`--token=${token.SecretID}`, ...buildArgs("shop", command), ...rest];
      const logFile = join(directory, `stream-${at}.log`);
      return { logFile, program: new RunningProgram({ command: KUBECTL ?? "", args, logFile }) };
    });
    after(() => Promise.all(streams.map(({ program }) => program.kill())));
    await until("every stream has output", () =>
      streams.every(({ logFile }) => /serving|Running/.test(readFileSync(logFile, "utf8"))),
    );
    assert(streams.every(({ program }) => program.running));
    await entry.api.request("DELETE", `/v1/acl/token/${token.AccessorID}`);
    await until("every stream has ended", () => streams.every(({ program }) => !program.running));
  });

  defineTest("refuses streams to a token for another namespace", async () => {
    const pod = await kubectl("shop", "get pods -o jsonpath={.items[0].metadata.name}");
    await kubectl("blog", "get pods --namespace=blog");
    // Request the subresources directly. Commands such as `kubectl logs` read the pod first, so
    // they would be denied before reaching the subresource.
    for (const stream of ["log", "exec?command=true&stdout=true", "attach", "portforward"])
      await assert.rejects(
        kubectl("blog", `get --raw /api/v1/namespaces/shop/pods/${pod}/${stream}`),
        /Forbidden/,
      );
  });

  defineTest("refuses to run or enter a process without the `host` rule", async () => {
    await assert.rejects(kubectl("confined", "run shell --image=process -- id"), /host = "write"/);
    await assert.rejects(kubectl("confined", "exec deployment/web -- id"), /requires host access/);
    assert.equal(await kubectl("confined", "logs deployment/web"), "serving blue\n");
  });

  defineTest("calls a webhook behind a Service, whose patch cannot exceed the token", async () => {
    const { caBundle, ...credentials } = await createWebhookCredentials("hook.shop.svc");
    const response = allowWithPatch({ op: "add", path: "/spec/hostPID", value: true });
    const script = `setInterval(() => process.kill(${process.pid}, 0), 500);
      require("node:https").createServer(${JSON.stringify(credentials)}, async (request, reply) => {
        const { apiVersion, kind, request: { uid } } = await require("node:stream/consumers").json(request);
        reply.end(JSON.stringify({ apiVersion, kind, response: { uid, ...${JSON.stringify(response)} } }));
      }).listen(process.env.PORT);`;
    const container = {
      name: "hook",
      image: "process",
      command: [process.execPath, "-e", script],
      ports: [{ name: "https", containerPort: 8443 }],
      readinessProbe: { tcpSocket: { port: 8443 }, timeoutSeconds: 30 },
    };
    const clientConfig = { service: { namespace: "shop", name: "hook" }, caBundle };
    const objectSelector = { matchLabels: { run: "probe" } };
    const metadata = { name: "hook", labels: { app: "hook" } };
    const items = [
      { apiVersion: "v1", kind: "Pod", metadata, spec: { containers: [container] } },
      {
        apiVersion: "v1",
        kind: "Service",
        metadata,
        spec: { selector: metadata.labels, ports: [{ port: 443, targetPort: "https" }] },
      },
      {
        apiVersion: "admissionregistration.k8s.io/v1",
        kind: "MutatingWebhookConfiguration",
        metadata,
        webhooks: [buildWebhook(clientConfig, ["pods"], { objectSelector })],
      },
    ];
    const manifest = join(directory, "hook.json");
    writeFileSync(manifest, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    await assert.rejects(kubectl("shop", `create -f ${manifest}`), /mutatingwebhook.* forbidden/);
    await kubectl("admin", `apply -f ${manifest}`);
    await kubectl("shop", "wait --for=condition=Ready pod/hook --timeout=120s");
    const probe = "run probe --image=busybox --dry-run=server -o jsonpath={.spec.hostPID}";
    assert.equal(await kubectl("shop", probe), "true");
    await assert.rejects(kubectl("confined", probe), /hostPID requires/);
    await kubectl("shop", "delete pod/hook");
    await assert.rejects(kubectl("shop", probe), /no endpoints available for service "hook"/);
    await kubectl("admin", `delete --ignore-not-found -f ${manifest}`);
  });

  defineTest("finishes a rollout after the leader is killed", async (servers) => {
    // On a busy machine, the clients' server may have become the leader.
    const leader = servers.servers.find((server) => server !== entry) ?? assert.fail();
    await transferLeadership(servers, leader);
    await kubectl("admin", "set env deployment/web COLOR=green");
    await kubectl("shop", "wait --for=jsonpath={.status.updatedReplicas} deployment/web");
    await leader.kill();
    await until("a new leader accepts writes", () => kubectl("shop", "label deployment/web a=b"));
    await kubectl("shop", "rollout status deployment/web --timeout=180s");
    const status = "jsonpath={.status.updatedReplicas}/{.status.availableReplicas}";
    assert.equal(await kubectl("shop", `get deployment/web -o ${status}`), "2/2");
  });
});
