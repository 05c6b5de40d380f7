import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import { after, before, describe, it } from "node:test";
import { createRealPlatform } from "../../../src/lib/platform/index.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import type {
  RoutingTableUpdate,
  ServiceRoutingInfo,
  TaskRow,
} from "../../../src/model/workload/index.ts";
import {
  TrafficRouter,
  type TrafficRouterOptions,
} from "../../../src/workloads/agent/network/proxy/index.ts";
import { inNamespace, shell, withShortInterval } from "../../support/in-namespace.ts";
import { until } from "../../support/until.ts";

const ports = (TargetPort: number, PublishedPort: number) => [
  { Protocol: "tcp" as const, TargetPort, PublishedPort },
];
const service = (
  id: string,
  published: number,
  task: { nodeId: string; host: string; port: number },
): ServiceRoutingInfo => ({
  ...{ id, name: id, labels: {}, ports: ports(80, published), virtualIps: [] },
  tasks: [{ ...task, id, name: id, hostname: "", ports: ports(80, task.port), networks: [] }],
});
const SERVICES = [
  service("far", 8080, { nodeId: "peer", host: "10.9.2.2", port: 40000 }),
  service("near", 8081, { nodeId: "here", host: "10.9.1.1", port: 40001 }),
];
const REMOTE_TASK = { taskId: "far", nodeId: "peer", host: "10.9.2.2", ports: ports(80, 40000) };
const LOCAL_TASKS = [
  {
    spec: {},
    networks: [],
    ports: ports(80, 8081),
    status: { state: "running", ports: ports(80, 40001) },
  },
  {
    spec: {},
    networks: [],
    ports: [{ ...ports(80, 40002)[0], PublishMode: "host" }],
    status: { state: "running", ports: ports(80, 40002) },
  },
] as unknown as readonly TaskRow[];

const DAMAGE = {
  "a firewall reload":
    "for tool in iptables ip6tables; do $tool-save | grep -v KVORUM | $tool-restore; done",
  "flushed tables": "iptables -t nat -F; iptables -t mangle -F",
  "a deleted hook": "iptables -D FORWARD -j KVORUM-FORWARD",
  "a duplicated hook": "iptables -t nat -A POSTROUTING -j KVORUM-MASQUERADE",
  "a hook in front of DOCKER-USER":
    "iptables -D FORWARD -j KVORUM-FORWARD; iptables -I FORWARD -j KVORUM-FORWARD",
  "a changed chain":
    "iptables -t nat -I KVORUM-PORT-tcp-8080 -j RETURN; iptables -t mangle -I KVORUM-TASK-SOURCES -j RETURN",
  "an obsolete chain": "iptables -t nat -N KVORUM-PORT-tcp-7",
};

const rules = (): string =>
  shell(
    "{ iptables-save; ip6tables-save; } 2> /dev/null | grep -E '^-A|^:\\S+ - ' | sed 's/ \\[.*//'",
  );

/** Reports whether an echo server responds to a client in another namespace. */
function connects(from: string, host: string, port: number): Promise<boolean> {
  const script = `echo hello | timeout 2 busybox nc ${host} ${port}`;
  return new Promise((resolve) =>
    execFile("ip", ["netns", "exec", from, "sh", "-c", script], (_, stdout) =>
      resolve(stdout === "hello\n"),
    ),
  );
}

// This process is a node. The namespace `peer` is another node, and `client` is outside the
// cluster.
inNamespace(
  "the rules for published ports repair themselves",
  { file: import.meta.url, tools: ["busybox", "conntrack"] },
  () => {
    describe("published ports in the kernel", () => {
      const log: string[] = [];
      let scope = new Scope();
      let isMember = true;
      let nodes = ["10.9.1.1", "10.9.2.2", "fd00::2"];
      after(() => scope[Symbol.asyncDispose]());
      before(() => {
        for (const [name, prefix] of [
          ["client", "10.9.1"],
          ["peer", "10.9.2"],
        ]) {
          shell(
            `ip netns add ${name}; ip link add ${name} up type veth peer name eth0 netns ${name}; ip addr add ${prefix}.1/24 dev ${name}`,
          );
          shell(
            `ip -n ${name} addr add ${prefix}.2/24 dev eth0; ip -n ${name} link set eth0 up; ip -n ${name} route add default via ${prefix}.1`,
          );
        }
        shell(
          "iptables -N DOCKER-USER; iptables -A FORWARD -j DOCKER-USER; iptables -P FORWARD DROP",
        );
        const echo =
          'require("net").createServer((socket) => socket.on("error", () => {}).pipe(socket)).listen(40000)';
        spawn("ip", ["netns", "exec", "peer", process.execPath, "-e", echo], {
          stdio: "ignore",
        }).unref();
        for (const port of [40001, 40002])
          createServer((socket) => socket.on("error", () => undefined).pipe(socket))
            .listen(port)
            .unref();
      });

      async function startAgent(
        firewall: Partial<TrafficRouterOptions["firewall"]> = {},
      ): Promise<TrafficRouter> {
        await scope[Symbol.asyncDispose]();
        scope = new Scope();
        const real = createRealPlatform(scope, {
          log: { level: "info", write: (line) => log.push(line) },
        });
        const options = {
          ...real,
          clock: withShortInterval(real.clock),
          logger: real.log.logger,
          file: "/run/traffic",
          hosts: ["0.0.0.0"],
        };
        const traffic = scope.use(
          new TrafficRouter({
            ...options,
            firewall: { path: "kernel", allowedCidrs: [], ...firewall },
          }),
        );
        let responses = 0;
        const changes = async ({
          seen,
          nodesDigest,
        }: {
          seen: string;
          nodesDigest?: string | undefined;
        }): Promise<RoutingTableUpdate> => {
          await new Promise((resolve) => setTimeout(resolve, 20));
          if (!isMember) throw new Error("permission denied");
          responses++;
          const digest = nodes.join();
          const listed = nodesDigest !== undefined && {
            nodes: digest === nodesDigest ? { digest } : { digest, addresses: nodes },
          };
          return {
            seen: "1",
            whole: seen === "",
            services: seen === "" ? SERVICES : [],
            removed: [],
            ...(seen === "" && { taskPorts: [REMOTE_TASK] }),
            ...listed,
          };
        };
        scope.use(traffic.follow({ nodeId: "here", changes }));
        traffic.guardTaskPorts(LOCAL_TASKS);
        await until("the agent has applied the services and nodes", () => responses > 2);
        return traffic;
      }

      it("switches to kernel forwarding when IP forwarding is enabled after the agent starts", async () => {
        shell("sysctl -qw net.ipv4.ip_forward=0");
        const traffic = await startAgent();
        assert.equal(await traffic.path(), "agent");
        shell("sysctl -qw net.ipv6.conf.all.forwarding=1 net.ipv4.ip_forward=1");
        await until(
          "the rules are there",
          () =>
            rules().includes("KVORUM-PORT-tcp-8080") &&
            rules().split("-j KVORUM-RETRY").length === 3,
        );
        await until("the task responds", () => connects("client", "10.9.1.1", 8080));
      });

      it("changes nothing while the rules are correct", async () => {
        log.length = 0;
        await new Promise((resolve) => setTimeout(resolve, 1_000));
        assert.doesNotMatch(log.join().replace(/.*?Repaired/, ""), /Repaired|Failed/);
      });

      for (const [name, command] of Object.entries(DAMAGE)) {
        it(`repairs ${name}`, async () => {
          const sorted = (): string => rules().split("\n").sort().join("\n");
          const expected = sorted();
          shell(command);
          await until(
            "the rules are restored",
            () =>
              sorted() === expected && /-j DOCKER-USER\n-A FORWARD -j KVORUM-FORWARD/.test(rules()),
          );
          await until("the task responds", () => connects("client", "10.9.1.1", 8080));
        });
      }

      it("lets DOCKER-USER block a published port", async (t) => {
        t.after(() => shell("iptables -w -F DOCKER-USER"));
        shell("iptables -w -A DOCKER-USER -p tcp -m conntrack --ctorigdstport 8080 -j DROP");
        const connected = await connects("client", "10.9.1.1", 8080);
        assert.equal(
          connected,
          false,
          connected ? shell("iptables-save -c; conntrack -L") + log.join("") : "",
        );
      });

      it("restricts task ports to cluster nodes but allows any client on published and host-mode ports", async () => {
        await until("a node reaches the task port", () => connects("peer", "10.9.1.1", 40001));
        for (const port of [8081, 40002])
          await until(`port ${port} responds`, () => connects("client", "10.9.1.1", port));
        assert.equal(await connects("client", "10.9.1.1", 40001), false);
      });

      it("forwards to another node's task port only through the published port", async (t) => {
        t.after(() => shell("iptables -w -F DOCKER-USER"));
        shell("iptables -w -A DOCKER-USER -j ACCEPT");
        await until("the task responds", () => connects("client", "10.9.1.1", 8080));
        assert.equal(await connects("client", "10.9.2.2", 40000), false);
      });

      it("blocks a node that was removed", async () => {
        nodes = ["10.9.1.1"];
        await until("the node is gone", () => !rules().includes("-s 10.9.2.2"));
        assert.equal(await connects("peer", "10.9.1.1", 40001), false);
      });

      it("keeps connections and rules through a restart of the agent", {
        timeout: 120_000,
      }, async (t) => {
        const client = spawn("ip", [
          "netns",
          "exec",
          "client",
          "busybox",
          "nc",
          "10.9.1.1",
          "8080",
        ]);
        t.after(() => client.kill());
        const lines = createInterface(client.stdout)[Symbol.asyncIterator]();
        const echo = async (text: string): Promise<void> => {
          client.stdin.write(`${text}\n`);
          assert.equal((await lines.next()).value, text);
        };
        await echo("before");
        const counters = (): string =>
          shell("iptables -t nat -vxnL KVORUM-PORT-tcp-8080 2> /dev/null");
        await scope[Symbol.asyncDispose]();
        await echo("stopped");
        await until("the task responds", () => connects("client", "10.9.1.1", 8080));
        const counted = counters();
        await startAgent();
        await echo("after");
        assert.equal(counters(), counted, "the chain was not rewritten");
      });

      it("allows the configured CIDRs, and removes the kernel forwarding rules when the agent proxies traffic", async () => {
        await startAgent({ path: "agent", allowedCidrs: ["10.9.1.7/24"] });
        await until("the port is open", () => connects("client", "10.9.1.1", 40001));
        assert.doesNotMatch(rules(), /KVORUM-(PORT|PUBLISH|FORWARD)/);
        shell("iptables -w -A DOCKER-USER -j ACCEPT");
        await until("the other node's port is open", () => connects("client", "10.9.2.2", 40000));
      });

      it("removes all rules when the node leaves its cluster", async () => {
        nodes = ["10.9.1.1"];
        const traffic = await startAgent();
        await until(
          "the rules are there",
          () => /KVORUM-TASK/.test(rules()) && /KVORUM-PORT/.test(rules()),
        );
        isMember = false;
        traffic.forget();
        await until("the ports are gone", () => !/KVORUM-(TASK|PORT)/.test(rules()));
        await scope[Symbol.asyncDispose]();
        assert.doesNotMatch(rules(), /KVORUM/);
      });
    });
  },
);
