import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { getNestedField } from "../../../src/lib/util/objects.ts";
import type { NodeUsage, ServiceUsageHistory, TaskUsage } from "../../../src/model/index.ts";
import { toArrayOrEmpty } from "../../../src/model/kubernetes/schema/index.ts";
import { QUICK_GOSSIP } from "../../support/catalog.ts";
import { Cluster } from "../../support/cluster.ts";
import { buildPodSpec, TestApi } from "../../support/kubernetes-api.ts";
import { cannotRun } from "../../support/missing.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const WAIT_MS = 120_000;
const ADMIN = randomUUID();
const run = promisify(execFile);
/**
 * A shell loop whose CPU usage comes from short-lived child processes. The loop ends when the test
 * process exits.
 */
const WORK = `while kill -0 ${process.pid}; do head -c 3000000 /dev/zero | cksum >/dev/null; sleep 0.3; done`;
const COMMAND = ["sh", "-c", WORK];

describe("resource usage of a cluster with ACLs", { timeout: 600_000 }, () => {
  let cluster: Cluster;
  /**
   * The server that the tests query. It is a follower, so it keeps running when the leader is
   * killed.
   */
  let server: ServerProcess;

  async function send(token: string, path: string, method = "GET", body?: object): Promise<string> {
    const response = await server.api.request(method, `/v1/${path}`, {
      headers: { "X-Consul-Token": token },
      ...(body && { body: JSON.stringify(body) }),
    });
    if (response.status >= 300) throw new Error(`${response.status} ${response.body}`);
    return response.body.toString();
  }

  async function get<T>(path: string, token: string = ADMIN): Promise<T> {
    return JSON.parse(await send(token, `usage/${path}`)) as T;
  }

  async function createToken(Rules: string): Promise<string> {
    const [Name, SecretID] = [randomUUID(), randomUUID()];
    await send(ADMIN, "acl/policy", "PUT", { Name, Rules });
    await send(ADMIN, "acl/token", "PUT", { SecretID, Policies: [{ Name }] });
    await until("the token has replicated", () => send(SecretID, "acl/token/self?stale"));
    return SecretID;
  }

  async function kvorum(...args: readonly string[]): Promise<string> {
    const connection = [`--http-addr=${server.address}:8500`, `--token=${ADMIN}`];
    return (await run(PROGRAM, [...args, ...connection])).stdout;
  }

  async function connectKubernetes(token: string): Promise<TestApi> {
    const text = await until("credentials", () => send(token, "kubernetes/credentials", "PUT"));
    const { Server, CertificateAuthority } = JSON.parse(text);
    return TestApi.connect(Server, CertificateAuthority, token);
  }

  before(async () => {
    const acl = { enabled: true, default_policy: "deny", tokens: { master: ADMIN, agent: ADMIN } };
    const config = { ...QUICK_GOSSIP, acl, enable_process_tasks: true, bootstrap_expect: 3 };
    cluster = await Cluster.plan({ servers: 3, config });
    for (const each of cluster.servers) {
      each.api.token = ADMIN;
      each.start([
        "-engine=none",
        `-retry-join=${cluster.servers[0]?.address}`,
        "-retry-interval=1s",
      ]);
    }
    await cluster.waitForVoters();
    const [follower] = await cluster.followers();
    assert(follower !== undefined);
    server = follower;
    await until("the service is created", () =>
      send(ADMIN, "engine/services/create", "POST", {
        Name: "web",
        TaskTemplate: {
          ContainerSpec: { Image: "process", Args: COMMAND },
          Placement: { Constraints: [`node.hostname==${server.name}`] },
        },
      }),
    );
    await using api = await connectKubernetes(ADMIN);
    await api.create("/api/v1/namespaces", { metadata: { name: "shop" } });
    const container = { image: "process", command: COMMAND };
    const containers = ["app", "proxy"].map((name) => ({ name, ...container }));
    await api.create("/api/v1/namespaces/shop/pods", {
      metadata: { name: "pair", labels: { tier: "front" } },
      spec: { containers },
    });
    await api.create("/api/v1/namespaces/default/pods", {
      metadata: { name: "single" },
      spec: buildPodSpec(container, { restartPolicy: "Never" }),
    });
    const isMeasured = async (): Promise<boolean> => {
      const tasks = await get<TaskUsage[]>("tasks");
      const containers = tasks.flatMap(({ usage }) => usage?.containers ?? []);
      const nodes = await get<NodeUsage[]>("nodes");
      return (
        containers.filter(({ cpuCores }) => cpuCores > 0).length === 4 &&
        nodes.filter(({ usage }) => usage !== null).length === 3
      );
    };
    await until("every node and container is measured", isMeasured, WAIT_MS);
  });
  after(() => cluster[Symbol.asyncDispose]());

  it("lists nodes, services and tasks with `top`", async () => {
    const summary = await kvorum("top");
    assert.equal(summary.match(/^\S+ +ok +[\d.]+ \/ \d+ \(\d+%\)/gm)?.length, 3, summary);
    assert.match(summary, /^web +1 +\d\.\d{3} +[\d.]+[KM]iB$/m);
    assert.match(await kvorum("top", "services", "web"), /^TASK .*\nweb\.1 +web .*iB\n$/);
    const tasks = JSON.parse(await kvorum("top", "tasks", "-n", "shop", "--format", "json"));
    assert.deepEqual(
      tasks.map(({ name }: TaskUsage) => name),
      ["pair"],
    );
    await assert.rejects(kvorum("top", "services", "wbe"), /Service "wbe" not found/);
    await assert.rejects(kvorum("top", "pods"), /expected nodes, services or tasks/);
    await assert.rejects(get("service/web?window=2h"), /400 Invalid "window"/);
  });

  it("serves `kubectl top`", async (t) => {
    const program = findCurrentProgram("kubectl");
    if (program === undefined) return cannotRun(t, "kubectl (kubectl top)");
    const KUBECONFIG = join(server.directory, "kubeconfig");
    writeFileSync(KUBECONFIG, await kvorum("kubeconfig", "--namespace=shop"), { mode: 0o600 });
    const env = { KUBECONFIG, HOME: server.directory };
    const top = async (args: string): Promise<string> =>
      (await run(program, ["top", ...args.split(" ")], { env })).stdout;
    const nodes = await top("nodes");
    assert.equal(nodes.match(/ \d+m +\d+% +\d+Mi +\d+% *$/gm)?.length, 3, nodes);
    assert.match(await top(`node ${server.name}`), /^NAME .*\n\S+ +\d+m .*\n$/);
    assert.match(await top("pods -A"), /^default +single +\d+m +\d+Mi *\nshop +pair +\d+m/m);
    assert.match(await top("pod single -n default --containers"), /^single +app +\d+m/m);
    const containers = await top("pods -A --containers -l tier=front");
    assert.match(containers, /^NAMESPACE .*\nshop +pair +app .*\nshop +pair +proxy .*\n$/);
    assert.match(await top("pods"), /^NAME .*\npair +\d+m .*\n$/);
    await assert.rejects(top("pod absent"), /NotFound/);
  });

  it("shows each token only what it may read", async () => {
    const list = async (token: string): Promise<readonly (readonly string[])[]> => [
      (await get<NodeUsage[]>("nodes", token)).map(({ name }) => name),
      (await get<TaskUsage[]>("tasks", token)).map(({ name, node }) => `${name}:${node !== ""}`),
    ];
    const node = await createToken(`node "${server.name}" { policy = "read" }`);
    const service = await createToken('service "web" { policy = "read" }');
    const team = await createToken('kubernetes_namespace "shop" { policy = "read" }');
    assert.deepEqual(await list(node), [[server.name], []]);
    assert.deepEqual(await list(service), [[], ["web.1:false"]]);
    assert.deepEqual(await list(team), [[], ["pair:true"]]);
    assert.equal((await get<unknown[]>("services", team)).length, 1);
    assert.equal((await get<ServiceUsageHistory>("service/web", service)).tasks[0]?.node, "");
    await assert.rejects(get("service/web", team), /403/);
    await assert.rejects(get(`node/${server.name}`, service), /403/);

    await using api = await connectKubernetes(team);
    const read = (path: string) => api.send("GET", `/apis/metrics.k8s.io/v1beta1/${path}`);
    const items = toArrayOrEmpty((await read("pods")).at("items"));
    assert.deepEqual(
      items.map((item) => getNestedField(item, "metadata.name")),
      ["pair"],
    );
    assert.equal((await read("namespaces/default/pods")).status, 403);
    assert.equal((await read("nodes")).status, 403);
  });

  it("adds labels to Prometheus series, and hides task series from tokens that cannot read the service", async () => {
    const scrape = (token: string) => send(token, "agent/metrics?format=prometheus");
    const labels = `service="web",task="web.1",task_id="\\w+",node="${server.name}"`;
    assert.match(
      await scrape(ADMIN),
      new RegExp(`^consul_task_memory_used_bytes{${labels}} [1-9]`, "m"),
    );
    const limited = await scrape(await createToken('agent_prefix "" { policy = "read" }'));
    assert.match(limited, /^consul_node_disk_used_bytes\{node=/m);
    assert.doesNotMatch(limited, /^consul_task_/m);
  });

  it("restores usage history after a leader change, and reports no usage for the killed node", async () => {
    const findOldest = ({ timestamps, cpuCores }: ServiceUsageHistory): number =>
      timestamps[cpuCores.findIndex((value) => value !== null)] ?? Number.POSITIVE_INFINITY;
    const oldest = findOldest(await get("service/web"));
    const leader = await cluster.leader();
    const victim = leader === server ? cluster.servers.find((each) => each !== server) : leader;
    await victim?.kill();
    await until(
      "the history is back",
      async () => findOldest(await get("service/web")) <= oldest + 10,
      WAIT_MS,
    );
    const isOnlyMissing = async (): Promise<boolean> => {
      const missing = (await get<NodeUsage[]>("nodes")).filter(({ usage }) => usage === null);
      return missing.map(({ name }) => name).join() === victim?.name;
    };
    await until("only the killed node is missing", isOnlyMissing, WAIT_MS);
  });

  it("removes the series of a task that has ended", async () => {
    await until("the service is removed", async () => {
      await send(ADMIN, "engine/services/web", "DELETE");
      return true;
    });
    await until(
      "the series are gone",
      async () => !(await send(ADMIN, "agent/metrics?format=prometheus")).includes('task="web.1"'),
      WAIT_MS,
    );
  });
});
