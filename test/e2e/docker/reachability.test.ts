import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import type { Host } from "./host.ts";
import {
  assertReaches,
  buildPod,
  buildService,
  fetchFrom,
  IsolationCluster,
  missingForIsolation as missing,
  type Source,
} from "./isolation-cluster.ts";

const CLUSTER_IP = "10.96.0.50";
const HOST_PORT = { ports: [{ containerPort: 80, hostPort: 7000 }] };
const AS_NOBODY = ["--reuid=65534", "--regid=65534", "--clear-groups", "sh", "-c"];
const PLAINTEXT_MATCH = ["--algo", "bm", "--string", "plaintext"];
const FLUSH = "for table in filter nat mangle raw; do iptables -w -t $table -F; done";

describe("reachability across real hosts", { timeout: 400_000 }, () => {
  let cluster: IsolationCluster;
  let sources: Readonly<Record<string, Source>> = {};
  /** The targets on overlay networks. */
  let inner: Readonly<Record<string, string>> = {};
  let keysAddress = "";

  const clusterTest = (name: string, run: () => Promise<void>): void => {
    it(name, async (t) =>
      missing === undefined ? run() : cannotRun(t, `${missing} (reachability)`),
    );
  };

  before(async () => {
    if (missing !== undefined) return;
    cluster = new IsolationCluster();
    await cluster.start();
    const { worker, manager, outside } = cluster;
    const overlay = ["network", "create", "-d", "overlay", "--subnet"];
    await manager.docker(...overlay, "10.10.1.0/24", "--internal", "vault");
    await manager.docker(...overlay, "10.10.2.0/24", "front");
    await cluster.createService("keys", manager, "--network", "vault");
    await cluster.createService("db", worker, "--network", "vault");
    await cluster.createService("web", worker, "--network", "front");
    await cluster.apply(
      buildPod("default/app", manager),
      buildService("default/app", { clusterIP: CLUSTER_IP }),
    );
    const plain = await manager.engine("run", "-d", "busybox:1", "sleep", "1000");
    const keys = await cluster.findTask(manager, "keys", "vault");
    const db = await cluster.findTask(worker, "db", "vault");
    const web = await cluster.findTask(worker, "web", "front");
    const pod = await cluster.findTask(manager, "app", "kubernetes");
    const format = "{{(index .Endpoint.VirtualIPs 0).Addr}}";
    const [virtualIp = ""] = (await manager.docker("service", "inspect", "-f", format, "db")).split(
      "/",
    );
    for (const subnet of ["10.10.0.0/16", "10.244.0.0/16", "10.96.0.0/16"])
      await outside.command("ip", "route", "add", subnet, "via", manager.address);
    keysAddress = keys.address;
    sources = {
      member: db.run,
      task: web.run,
      pod: pod.run,
      container: (script) => manager.engine("exec", plain, "sh", "-c", script),
      user: (script) => manager.command("setpriv", ...AS_NOBODY, script),
      outsider: (script) => outside.command("sh", "-c", script),
    };
    inner = {
      keys: fetchFrom(keys.address),
      keysOtherPort: fetchFrom(`${keys.address}:81`),
      db: fetchFrom(db.address),
      dbVirtualIp: fetchFrom(virtualIp),
      pod: fetchFrom(pod.address),
      clusterIp: fetchFrom(CLUSTER_IP),
    };
  });
  after(() => cluster?.[Symbol.asyncDispose]());

  /** Checks every source against every target. All but the internal network reach `open`. */
  async function checkMatrix(open: Readonly<Record<string, string>>): Promise<void> {
    const own: Readonly<Record<string, string>> = {
      member: "keys keysOtherPort db dbVirtualIp",
      pod: "pod clusterIp",
      user: "pod clusterIp",
    };
    const checks = Object.entries(sources).map(([from, source]) => {
      const shared = from === "member" ? [] : Object.keys(open);
      const expected = [own[from] ?? "", ...shared].join(" ");
      return assertReaches(source, { ...inner, ...open }, { from, expected });
    });
    await Promise.all(checks);
  }

  /** Waits for the node's link to the internal network. */
  async function findLink(host: Host): Promise<{ device: string; address: string }> {
    const [, device = "", address = ""] = await until("the node has joined", async () => {
      const addresses = await host.command("ip", "-br", "addr");
      return /^(kvh\d+)@.* (10\.10\.1\.\d+)\//m.exec(addresses) ?? undefined;
    });
    return { device, address };
  }

  async function checkDeclaredMatrix(): Promise<void> {
    const { worker, manager } = cluster;
    const link = await findLink(manager);
    const open = {
      route1: fetchFrom(worker.address, "keys.test"),
      route2: fetchFrom(manager.address, "keys.test"),
      agentPath: fetchFrom(`${worker.address}:8080`),
      kernelPath: fetchFrom(`${manager.address}:8080`),
    };
    await checkMatrix(open);
    const viaLink = {
      hostListener: fetchFrom(`${link.address}:8080`),
      boundSocket: `curl -sf --noproxy '*' --interface ${link.device} http://${keysAddress}/`,
    };
    await Promise.all([
      assertReaches(getSource("member"), viaLink, { from: "member", expected: "" }),
      assertReaches(getSource("user"), viaLink, { from: "user", expected: "hostListener" }),
    ]);
  }

  const getSource = (name: string): Source => sources[name] ?? assert.fail(name);

  clusterTest("is limited to a network's members without routes and ports", () => checkMatrix({}));

  clusterTest("lets a task and a pod find their own IPv4 address in /etc/hosts", async () => {
    const lookUp = `awk -v name=$(hostname) '$2 == name || $3 == name { print $1 }' /etc/hosts`;
    await cluster.apply(buildPod("default/sandboxed", cluster.worker, HOST_PORT));
    for (const [host, service, network] of [
      [cluster.worker, "db", "vault"],
      [cluster.manager, "app", "kubernetes"],
      [cluster.worker, "sandboxed", "kubernetes"],
    ] as const) {
      const { run, address } = await cluster.findTask(host, service, network);
      assert.equal(await run(`echo '# writable' >> /etc/hosts && ${lookUp}`), address, service);
    }
  });

  clusterTest("lets a task send only from its own IPv6 address", async () => {
    const { manager } = cluster;
    await manager.docker(
      "network",
      "create",
      "-d",
      "overlay",
      "--ipv6",
      "--subnet=fd10::/64",
      "six",
    );
    for (const name of ["ping", "pong"])
      await cluster.createService(name, manager, "--network=six");
    const ping = await cluster.findTask(manager, "ping", "six");
    const pong = await cluster.findTask(manager, "pong", "six");
    const [target = ""] = /fd10:[\da-f:]+/.exec(await pong.run("ip -6 addr")) ?? [];
    const countEchoes = async (): Promise<number> =>
      Number(await pong.run("awk '$1 == \"Icmp6InEchos\" { print $2 }' /proc/net/snmp6"));
    await untilSucceeds("the tasks reach each other", () => ping.run(`ping -c1 -W1 ${target}`));
    const before = await countEchoes();
    await manager.engine(
      ...["run", "--rm", `--network=container:${ping.id}`, "--cap-add=NET_ADMIN", "busybox:1"],
      ...["sh", "-c"],
      `ip addr add fd10::99/64 dev eth0 && while ip -6 addr | grep -q tentative; do sleep 0.2; done &&
        { ping -c1 -W1 -I fd10::99 ${target}; ip addr del fd10::99/64 dev eth0; } && ping -c1 ${target}`,
    );
    assert.equal((await countEchoes()) - before, 1);
    await manager.docker("service", "rm", "ping", "pong");
  });

  clusterTest("gains only the declared route and port, on both data paths", async () => {
    await cluster.createService("shop", cluster.worker, "--network", "front", "-p", "8080:80");
    const route = "kvorum.route=keys.test:80";
    await cluster.manager.docker("service", "update", "-d", "--label-add", route, "keys");
    await until("the kernel forwards the port", async () =>
      (await cluster.manager.command("iptables-save")).includes("KVORUM-PORT-tcp-8080"),
    );
    await checkDeclaredMatrix();
  });

  clusterTest("resolves an alias in the client's own project first", async () => {
    const { manager, worker } = cluster;
    const create = (project: string, name: string, host: Host, ...networks: string[]) =>
      cluster.createService(
        `${project}_${name}`,
        host,
        `--label=com.docker.stack.namespace=${project}`,
        ...networks.map((network) => `--network=name=${network},alias=${name}`),
      );
    await create("wiki", "sql", manager, "front");
    await create("live", "sql", worker, "vault");
    await create("live", "site", manager, "front", "vault");
    const { run } = await cluster.findTask(manager, "live_site", "front");
    for (const name of ["wiki_sql", "live_sql"])
      await until(`${name} responds`, () => run(`timeout 5 ${fetchFrom(name)} && echo yes`));
    const answer = await run("nslookup -type=a sql.");
    assert.deepEqual(answer.match(/10\.10\.\d+/g), ["10.10.1"], answer);
    await manager.docker("service", "rm", "wiki_sql", "live_sql", "live_site");
  });

  clusterTest("opens task ports to the nodes, and unrestricted ones to containers", async () => {
    const { manager, worker } = cluster;
    const restricted = ["--label=kvorum.route=safe.test:80", "--label=kvorum.route.allow=::1"];
    await cluster.createService("till", manager, "--network", "front", "-p", "8082:80");
    await cluster.createService("safe", manager, ...restricted);
    const targets: Record<string, string> = {};
    for (const [host, service] of [
      [worker, "shop"],
      [manager, "till"],
      [manager, "safe"],
    ] as const) {
      const { id } = await cluster.findTask(host, service, "front");
      const [port = ""] = /\d+$/m.exec(await host.engine("port", id, "80")) ?? [];
      targets[service] = fetchFrom(`${host.address}:${port}`);
      for (const node of service === "safe" ? [manager, worker] : [host])
        await until(`${node.name} guards the port of ${service}`, async () =>
          RegExp(`TASK-.*[ ,]${port}\\b`).test(await node.command("iptables-save")),
        );
    }
    const exceptions: Record<string, string> = { user: "shop till safe", member: "", outsider: "" };
    const checks = Object.entries(sources).map(([from, source]) =>
      assertReaches(source, targets, { from, expected: exceptions[from] ?? "shop till" }),
    );
    await Promise.all(checks);
  });

  clusterTest(
    "limits a load balancer to its source ranges, and lists only serving nodes",
    async () => {
      const { manager, worker, outside } = cluster;
      const balancer = (port: number, spec: object): object =>
        buildService(`default/port${port}`, {
          ...{ type: "LoadBalancer", allocateLoadBalancerNodePorts: false },
          ...{ selector: { app: "app" }, ports: [{ port, targetPort: 80 }], ...spec },
        });
      await cluster.apply(
        balancer(9001, { loadBalancerSourceRanges: [`${outside.address}/32`] }),
        balancer(9002, { loadBalancerSourceRanges: [`${manager.address}/32`] }),
        balancer(9003, { externalTrafficPolicy: "Local" }),
      );
      const targets = {
        forOutsider: fetchFrom(`${worker.address}:9001`),
        forManager: fetchFrom(`${worker.address}:9002`),
        withPod: fetchFrom(`${manager.address}:9003`),
        withoutPod: fetchFrom(`${worker.address}:9003`),
      };
      const expectations = { outsider: "forOutsider withPod", user: "forManager withPod" };
      for (const [from, expected] of Object.entries(expectations))
        await assertReaches(getSource(from), targets, { from, expected });
      const addresses = "jsonpath={.status.loadBalancer.ingress[*].ip}";
      assert.equal(
        await cluster.kubectl("get", "svc", "port9003", "-o", addresses),
        manager.address,
      );
    },
  );

  clusterTest("keeps the client's address if the kernel forwards to local tasks only", async () => {
    const { manager, outside } = cluster;
    await cluster.createService("solo", manager, "--network", "front", "-p", "8081:80");
    const solo = await cluster.findTask(manager, "solo", "front");
    await until("the task sees the client", async () => {
      await getSource("outsider")(`timeout 2 ${fetchFrom(`${manager.address}:8081`)}`);
      return (await solo.run("netstat -tn")).includes(`${outside.address}:`);
    });
  });

  clusterTest(
    "keeps the client's address for an annotated Service, within its ranges",
    async () => {
      const { manager, worker, outside } = cluster;
      await cluster.apply(
        buildService("default/direct", {
          ...{ type: "LoadBalancer", externalTrafficPolicy: "Local", selector: { app: "app" } },
          ports: [{ port: 9004, targetPort: 81 }],
          loadBalancerSourceRanges: [`${outside.address}/32`],
        }),
      );
      await cluster.kubectl("annotate", "service", "direct", "kvorum.publish.local=true");
      const direct = fetchFrom(`${manager.address}:9004`);
      await until("the pod sees the client", async () => {
        await getSource("outsider")(`timeout 2 ${direct}`);
        return (await getSource("pod")("netstat -tn")).includes(`${outside.address}:`);
      });
      const otherClient: Source = (script) => worker.command("sh", "-c", script);
      await assertReaches(otherClient, { direct }, { from: "worker", expected: "" });
    },
  );

  clusterTest("stays the same after a restart of the engine", async () => {
    await cluster.manager.stopEngine();
    await cluster.manager.startEngine();
    await checkDeclaredMatrix();
  });

  clusterTest("stays the same when the cluster encrypts its existing networks", async () => {
    const { manager, worker } = cluster;
    const keys = await cluster.findTask(manager, "keys", "vault");
    await keys.run("yes plaintext | head -c 300000 > /tmp/large");
    await worker.command("iptables", "-w", "-A", "INPUT", "-m", "string", ...PLAINTEXT_MATCH);
    /** Downloads full-sized packets from the other node, and reports whether any was readable. */
    const sendsPlaintext = async (): Promise<boolean> => {
      await worker.command("iptables", "-w", "-Z", "INPUT");
      for (const name of ["keys", keys.address]) {
        const size = await getSource("member")(`timeout 10 wget -qO- http://${name}/large | wc -c`);
        assert.equal(size, "300000");
      }
      return /^\s*[1-9].*plaintext/m.test(await worker.command("iptables", "-w", "-vxnL", "INPUT"));
    };
    assert.equal(await sendsPlaintext(), true);
    await cluster.kvorum("swarm", "update", "--encrypt-overlays");
    await until("the traffic is encrypted", async () => !(await sendsPlaintext()));
    await checkDeclaredMatrix();
    await cluster.kvorum("swarm", "update", "--encrypt-overlays=false");
    await until("the traffic is readable again", sendsPlaintext);
    assert.equal((await cluster.findTask(manager, "keys", "vault")).id, keys.id);
  });

  clusterTest("does not grow after a firewall flush that the agent cannot repair", async () => {
    const { manager } = cluster;
    const link = await findLink(manager);
    manager.signalAgent("SIGSTOP");
    try {
      // Masquerade, as the engine does, so that responses would find their way back.
      const permissive = "iptables -P FORWARD ACCEPT; iptables -t nat -A POSTROUTING -j MASQUERADE";
      await manager.command("sh", "-c", `${FLUSH}; ${permissive}`);
      await Promise.all([
        checkMatrix({}),
        assertReaches(
          getSource("member"),
          { host: `ping -c 1 ${link.address}` },
          { from: "member", expected: "" },
        ),
      ]);
    } finally {
      manager.signalAgent("SIGCONT");
    }
    await until("the agent has repaired its rules", async () =>
      (await manager.command("iptables-save")).includes("-j KVORUM-LINK-OUT"),
    );
  });
});
