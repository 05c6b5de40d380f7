import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { until } from "../../support/until.ts";
import {
  assertReaches,
  buildPod,
  buildService,
  fetchFrom,
  IsolationCluster,
  missingForIsolation as missing,
  SERVE,
  type Source,
} from "./isolation-cluster.ts";

const CLUSTER_IP = "10.96.0.50";
const VXLAN_PORT = 4789;
const selectApp = (app: string): object => ({ podSelector: { matchLabels: { app } } });
const selectSystem = (app: string): object => ({
  namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "kube-system" } },
  podSelector: { matchLabels: { "k8s-app": app } },
});
const buildPolicy = (name: string, spec: object): object => ({
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { namespace: "default", name },
  spec,
});
const INGRESS = {
  apiVersion: "networking.k8s.io/v1",
  kind: "Ingress",
  metadata: { namespace: "default", name: "db" },
  spec: { defaultBackend: { service: { name: "db", port: { number: 80 } } } },
};

/** Reads a counter of the network stack, such as `IcmpInEchos`. */
async function readCounter(source: Source, name: string): Promise<number> {
  const lines = (await source("cat /proc/net/snmp")).split("\n").map((line) => line.split(/:? /));
  for (const [row, [protocol, ...fields]] of lines.entries()) {
    const column = fields.findIndex((field) => `${protocol}${field}` === name);
    if (column >= 0) return Number(lines[row + 1]?.[column + 1]);
  }
  assert.fail(`no counter ${name}`);
}

describe("network policies across real hosts", { timeout: 600_000 }, () => {
  let cluster: IsolationCluster;
  type Pod = Awaited<ReturnType<IsolationCluster["findTask"]>>;
  /** `db` and `stranger` run on the worker, and `web` on the manager. */
  let pods: Readonly<Record<"db" | "web" | "stranger", Pod>>;
  let dbPorts: Readonly<Record<string, string>>;
  let entrances: Readonly<Record<string, string>>;

  const clusterTest = (name: string, run: () => Promise<void>): void => {
    it(name, async (t) =>
      missing === undefined ? run() : cannotRun(t, `${missing} (network policies)`),
    );
  };
  const outsider: Source = (script) => cluster.outside.command("sh", "-c", script);
  const checkDb = (from: "web" | "stranger", expected: string, settles = true): Promise<void> =>
    assertReaches(pods[from].run, dbPorts, { from, expected, settles });
  const checkEntrances = (expected: string): Promise<void> =>
    assertReaches(outsider, entrances, { from: "outsider", expected, settles: true });

  before(async () => {
    if (missing !== undefined) return;
    cluster = new IsolationCluster();
    // Addresses are reused last, so the test of a restore needs a range that it can fill.
    await cluster.start("10.244.0.0/28");
    const { manager, worker } = cluster;
    await cluster.apply(
      { apiVersion: "v1", kind: "Namespace", metadata: { name: "other" } },
      buildPod("default/db", worker, {
        ports: [{ name: "sql", containerPort: 80, hostPort: 7000 }],
        livenessProbe: { httpGet: { port: 90 }, periodSeconds: 1, timeoutSeconds: 5 },
      }),
      buildPod("default/web", manager),
      buildPod("other/stranger", worker),
      buildService("default/db", { clusterIP: CLUSTER_IP }),
      INGRESS,
    );
    pods = {
      db: await cluster.findTask(worker, "db", "kubernetes"),
      web: await cluster.findTask(manager, "web", "kubernetes"),
      stranger: await cluster.findTask(worker, "stranger-other", "kubernetes"),
    };
    const { address } = pods.db;
    dbPorts = {
      80: fetchFrom(address),
      81: fetchFrom(`${address}:81`),
      90: fetchFrom(`${address}:90`),
      service: fetchFrom(CLUSTER_IP),
    };
    entrances = {
      sameNode: fetchFrom(worker.address),
      otherNode: fetchFrom(manager.address),
      hostPort: fetchFrom(`${worker.address}:7000`),
    };
    await Promise.all([
      checkDb("web", "80 81 90 service"),
      checkDb("stranger", "80 81 90 service"),
      checkEntrances("sameNode otherNode hostPort"),
    ]);
  });
  after(() => cluster?.[Symbol.asyncDispose]());

  clusterTest("are not needed to hide a pod's host name from another namespace", async () => {
    const targets = { address: fetchFrom(pods.stranger.address), name: fetchFrom("stranger") };
    await assertReaches(pods.db.run, targets, { from: "db", expected: "address" });
  });

  clusterTest("cannot be bypassed with a source address that is not the pod's", async () => {
    const { worker } = cluster;
    const capabilities = { add: ["NET_ADMIN"] };
    await cluster.apply(buildPod("other/router", worker, { securityContext: { capabilities } }));
    const router = await cluster.findTask(worker, "router-other", "kubernetes");
    /** Pings from the pod's own address and then from a spare one, and counts what arrives. */
    const countArrivals = async (pod: Pod, device: string, target: Source, address: string) => {
      const [own = ""] = /[\d.]+(?=\/)/.exec(await pod.run(`ip -4 -o addr show ${device}`)) ?? [];
      const spare = own.replace(/\d+\.\d+$/, "200.200");
      const before = await readCounter(target, "IcmpInEchos");
      await worker.engine(
        ...["run", "--rm", `--network=container:${pod.id}`, "--cap-add=NET_ADMIN", "busybox:1"],
        ...["sh", "-c"],
        `ping -c1 ${address} && ip addr add ${spare}/32 dev ${device} &&
          { ping -c1 -W1 -I ${spare} ${address}; ip addr del ${spare}/32 dev ${device}; }`,
      );
      return (await readCounter(target, "IcmpInEchos")) - before;
    };
    // `db` has a sandbox, `stranger` has none, and `router` may manage its own addresses.
    const arrivals: number[][] = [];
    for (const pod of [pods.db, pods.stranger, router])
      arrivals.push([
        await countArrivals(pod, "eth0", pods.web.run, pods.web.address),
        await countArrivals(pod, "eth1", outsider, cluster.outside.address),
      ]);
    assert.deepEqual(arrivals.flat(), [1, 1, 1, 1, 2, 2]);

    const answersArp = (pod: Pod): Promise<string> =>
      worker.engine(
        ...["run", "--rm", `--network=container:${pod.id}`, "--cap-add=NET_ADMIN", "busybox:1"],
        ...["sh", "-c"],
        `ip addr add 10.244.200.201/32 dev eth0 &&
          { arping -q -c1 -w2 -I eth0 -s 10.244.200.201 ${pods.db.address} && echo answered;
            ip addr del 10.244.200.201/32 dev eth0; }`,
      );
    assert.deepEqual([await answersArp(pods.stranger), await answersArp(router)], ["", "answered"]);

    const sendUdp = async (port: number): Promise<number> => {
      const before = await readCounter(outsider, "UdpNoPorts");
      await pods.stranger.run(`timeout 1 nslookup a.test. ${cluster.outside.address}:${port}; :`);
      return (await readCounter(outsider, "UdpNoPorts")) - before;
    };
    assert.equal(await sendUdp(VXLAN_PORT), 0);
    assert((await sendUdp(VXLAN_PORT - 1)) > 0);
    assert.doesNotMatch(worker.readAgentLog(), /Failed to filter a container/);
  });

  clusterTest("admit only the selected pods on a named port, also through a Service", async () => {
    const ingress = [{ from: [selectApp("web")], ports: [{ port: "sql", protocol: "TCP" }] }];
    const policy = buildPolicy("db", { ...selectApp("db"), ingress });
    await cluster.apply(policy);
    // Without the protocol, kubectl would see the default as a change of an atomic list.
    assert.match(await cluster.apply(policy), /unchanged/);
    await Promise.all([checkDb("web", "80 service"), checkDb("stranger", ""), checkEntrances("")]);
    await assertReaches(pods.db.run, dbPorts, { from: "db", expected: "80 81 90 service" });
  });

  clusterTest("close a host port to the containers of its own node, and to IPv6", async () => {
    const { worker, outside } = cluster;
    for (const [number, host] of [worker, outside].entries())
      await host.command("ip", "addr", "add", `fd00::${number + 1}/64`, "dev", "eth0", "nodad");
    const hostPort = fetchFrom(`${worker.address}:7000`);
    const targets = { hostPort, ipv6: fetchFrom("[fd00::1]:7000") };
    const container: Source = (script) =>
      worker.engine("run", "--rm", "busybox:1", "sh", "-c", script);
    // This server stands in for the proxy process of an older engine, which listens only on IPv4.
    const standIn =
      "echo ok > /run/index.html; exec /bin/busybox httpd -f -h /run -p [fd00::1]:7000";
    worker.spawn("httpd", ["sh", "-c", standIn]);
    const node: Source = (script) => worker.command("sh", "-c", script);
    await Promise.all([
      assertReaches(pods.stranger.run, targets, { from: "stranger", expected: "" }),
      assertReaches(container, targets, { from: "container", expected: "" }),
      assertReaches(outsider, targets, { from: "outsider", expected: "" }),
      assertReaches(pods.db.run, targets, { from: "db", expected: "hostPort" }),
      assertReaches(node, targets, { from: "node", expected: "hostPort ipv6" }),
    ]);
    const ingress = [{ ports: [{ port: "sql" }] }];
    await cluster.apply(buildPolicy("all", { ...selectApp("db"), ingress }));
    await assertReaches(container, targets, { from: "container", expected: "hostPort" });
    await assertReaches(outsider, targets, { from: "outsider", expected: "hostPort ipv6" });
    await cluster.kubectl("delete", "networkpolicy", "all");
  });

  clusterTest("admit a namespace by its labels, the proxy, and an address block", async () => {
    const team = { namespaceSelector: { matchLabels: { team: "data" } } };
    const ingress = [
      { from: [team], ports: [{ port: 81, endPort: 89 }] },
      {
        from: [
          selectSystem("kvorum-proxy"),
          { ipBlock: { cidr: `${cluster.outside.address}/32` } },
        ],
      },
    ];
    await cluster.apply(buildPolicy("more", { ...selectApp("db"), ingress }));
    await checkEntrances("sameNode otherNode hostPort");
    await checkDb("stranger", "", false);
    await cluster.kubectl("label", "namespace", "other", "team=data");
    await checkDb("stranger", "81");
  });

  clusterTest("limit egress to pods, DNS and the outside", async () => {
    const { outside, worker } = cluster;
    const targets = {
      ...dbPorts,
      stranger: fetchFrom(pods.stranger.address),
      outside: fetchFrom(outside.address),
      node: fetchFrom(worker.address),
      dns: "nslookup -type=a db.default.svc.cluster.local",
      externalDns: "nslookup -type=a external.test.",
    };
    const check = (expected: string): Promise<void> =>
      assertReaches(pods.web.run, targets, { from: "web", expected, settles: true });
    await check("80 service stranger outside node dns externalDns");
    const web = { ...selectApp("web"), policyTypes: ["Egress"] };
    await cluster.apply(buildPolicy("web", web));
    await check("");
    const except = [`${worker.address}/32`, `${cluster.manager.address}/32`, "10.0.0.0/8"];
    const egress = [
      { to: [selectSystem("kube-dns")], ports: [{ protocol: "UDP", port: 53 }] },
      { to: [{ namespaceSelector: {} }], ports: [{ port: "sql" }] },
      { to: [{ ipBlock: { cidr: "0.0.0.0/0", except } }] },
    ];
    await cluster.apply(buildPolicy("web", { ...web, egress }));
    await check("80 service outside dns externalDns");
  });

  clusterTest(
    "apply to the first packets of a new pod and of its restarted container",
    async () => {
      const { outside, worker } = cluster;
      const egress = [{ to: [{ ipBlock: { cidr: `${worker.address}/32` } }] }];
      const attempts = [outside.address, pods.stranger.address].map(
        (address) => `(timeout 2 ${fetchFrom(address)} && echo LEAK) &`,
      );
      const allowed = `until timeout 2 ${fetchFrom(worker.address)}; do sleep 0.2; done`;
      const command = ["sh", "-c", `${attempts.join(" ")} wait; ${allowed}; echo done; ${SERVE}`];
      await cluster.apply(
        buildPolicy("new", { ...selectApp("new"), egress }),
        buildPod("default/new", worker, { command }),
      );
      const readLog = (): Promise<string> =>
        until("the pod has made its attempts", async () => {
          const { id } = await cluster.findTask(worker, "new", "kubernetes");
          const log = await worker.engine("logs", id);
          return log.includes("done") && log;
        });
      assert.equal(await readLog(), "ok\ndone");
      await worker.engine("kill", (await cluster.findTask(worker, "new", "kubernetes")).id);
      assert.doesNotMatch(await readLog(), /LEAK/);
    },
  );

  clusterTest(
    "hold while the agent is down and the firewall is flushed, and end when deleted",
    async () => {
      const { worker } = cluster;
      assert.doesNotMatch(worker.readAgentLog(), /Repaired the rules of network policies/);
      await worker.stopAgent();
      await worker.command("iptables", "-w", "-t", "mangle", "-F");
      await checkDb("stranger", "81", false);
      await worker.startAgent();
      await until("the host's rules are back", async () =>
        /-A FORWARD .* -j KVORUM-NP-IN/.test(await worker.command("iptables-save")),
      );
      const restarts = "jsonpath={.status.containerStatuses[0].restartCount}";
      assert.equal(await cluster.kubectl("get", "pod", "db", "-o", restarts), "0", "probes pass");
      await cluster.kubectl("delete", "networkpolicies", "--all");
      await checkDb("stranger", "80 81 90 service");
      const save = "iptables-save; ip netns exec kvorum iptables-save";
      await until(
        "no rule is left",
        async () => !/-NP-/.test(await worker.command("sh", "-c", save)),
      );
    },
  );

  // A pod needs tc even in a cluster without policies, because the first may come at any time.
  const FAIL_ON_GATEWAY = '[ "$1" = -n ] && exec "$(which -a tc | tail -n 1)" "$@"';
  // Only a pod with a host port gets a sandbox container.
  const FAULTS = [
    { tool: "tc", where: "its node", hostPort: 7001 },
    { tool: "tc", where: "its sandbox's gateway port", script: FAIL_ON_GATEWAY, hostPort: 7002 },
    { tool: "tc", where: "its container's gateway port", script: FAIL_ON_GATEWAY },
    { tool: "ip6tables-restore", where: "its node", hostPort: 7003, isIsolated: true },
  ];
  for (const [at, { tool, where, script = "exit 1", hostPort, isIsolated }] of FAULTS.entries())
    clusterTest(`keep a pod from starting while ${tool} fails on ${where}`, async () => {
      const { worker } = cluster;
      const name = `needs-tool-${at}`;
      // The host has its own mounts, and this directory precedes the system's on the PATH.
      const directory = "/usr/local/sbin";
      await worker.command("mount", "-t", "tmpfs", "tmpfs", directory);
      const install = `printf '#!/bin/sh\\n%s\\n' "$1" > "$0" && chmod +x "$0"`;
      await worker.command("sh", "-c", install, `${directory}/${tool}`, script);
      try {
        await cluster.apply(
          ...(isIsolated ? [buildPolicy(name, selectApp(name))] : []),
          buildPod(`default/${name}`, worker, { ports: [{ containerPort: 80, hostPort }] }),
        );
        const reason = RegExp(`Cannot (filter source addresses|enforce .* policies): .*${tool}`);
        await until("the pod's status gives the reason", async () =>
          reason.test(await cluster.kubectl("describe", "pod", name)),
        );
        const filter = `--filter=label=com.docker.swarm.service.name=${name}`;
        const listRunning = () => worker.engine("ps", "-q", filter, "--filter=ancestor=busybox:1");
        // Without a sandbox, each attempt runs the container until the filter has failed.
        if (hostPort) assert.equal(await listRunning(), "");
        else await until("the container has stopped", async () => (await listRunning()) === "");
      } finally {
        await worker.command("umount", directory);
      }
      await cluster.findTask(worker, name, "kubernetes");
      await cluster.kubectl("delete", "pod", name);
      await cluster.kubectl("delete", "networkpolicies", "--all");
    });

  clusterTest(
    "outlast a restore that removes them, which gives no address to two pods",
    async () => {
      const { manager, worker } = cluster;
      const snapshot = "/run/policies.snap";
      const restored = [
        ["near", worker],
        ["far", manager],
      ] as const;
      await cluster.apply(...restored.map(([name, host]) => buildPod(`default/${name}`, host)));
      const near = await cluster.findTask(worker, "near", "kubernetes");
      const far = await cluster.findTask(manager, "far", "kubernetes");
      await cluster.kvorum("snapshot", "save", snapshot);
      await cluster.kubectl("delete", "pod", "near", "far");

      // These pods take the unused addresses and then the freed ones, and ignore the stop signal.
      const command = ["sh", "-c", SERVE.replace("'exit 0'", "''")];
      const stopping: (Pod & { readonly name: string })[] = [];
      const isReused = (pod: Pod): boolean =>
        stopping.some(({ address }) => address === pod.address);
      while (![near, far].every(isReused)) {
        const name = `late${stopping.length}`;
        await cluster.apply(
          buildPod(`default/${name}`, worker, { command }, { terminationGracePeriodSeconds: 300 }),
        );
        stopping.push({ name, ...(await cluster.findTask(worker, name, "kubernetes")) });
      }
      const isolated = stopping.filter(({ address }) => address !== far.address);
      const other = isolated.find(({ address }) => address !== near.address) ?? assert.fail();
      await cluster.apply(...isolated.map(({ name }) => buildPolicy(name, selectApp(name))));
      const targets = { atNear: fetchFrom(near.address), other: fetchFrom(other.address) };
      await assertReaches(pods.stranger.run, targets, {
        from: "stranger",
        expected: "",
        settles: true,
      });
      await cluster.kvorum("snapshot", "restore", snapshot);

      const farAgain = await cluster.findTask(manager, "far", "kubernetes");
      await farAgain.run("echo far > /tmp/name");
      await until("the old pod's node reaches the restored pod", () =>
        pods.stranger.run(`timeout 2 wget -qO- http://${far.address}/name`),
      );
      await assertReaches(pods.stranger.run, targets, { from: "stranger", expected: "" });
      assert.doesNotMatch(await worker.engine("ps", "--format", "{{.Names}}"), /^near\./m);
      await worker.engine("kill", ...stopping.map(({ id }) => id));
      await assertReaches(pods.stranger.run, targets, { from: "stranger", expected: "atNear" });
      await until(
        "no rule is left",
        async () => !/-NP-/.test(await worker.command("iptables-save")),
      );
    },
  );
});
