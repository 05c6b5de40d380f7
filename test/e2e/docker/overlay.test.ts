import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { removeFolder, scratchFolder } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { busyboxArchive, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

const missing = missingForEngine() ?? (existsSync("/usr/bin/wg") && existsSync("/usr/bin/wireguard-go") ? undefined : "wireguard-tools and wireguard-go");
/** Says its name to whoever asks on port 80. */
const SERVER = ["sh", "-c", "hostname > /tmp/index.html; httpd -h /tmp; trap 'exit 0' TERM; sleep 1000 & wait"];
/** What containers send each other, as `ping` takes it and as it is found in a packet. */
const PATTERN = { byte: "6b", text: "k".repeat(16) };

/** Two hosts with engines, and a third that only has the leader. */
describe("overlay networks of real hosts", { timeout: 200_000 }, () => {
  const folder = scratchFolder("o");
  let network: Network | undefined;
  let hosts: readonly Host[] = [];

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(3);
    hosts = network.hosts.map((host, at) => new Host({ ...host, name: `h${at + 1}`, folder: join(folder, String(at + 1)), hasEngine: at < 2 }));
    const image = join(folder, "busybox.tar");
    await busyboxArchive(image);
    await Promise.all(hosts.map((host) => host.start()));
    await Promise.all(hosts.slice(0, 2).map((host) => host.engine("import", "-c", 'CMD ["sh"]', image, "busybox:1")));
    // Questions for unknown names stay on the host.
    for (const host of hosts) await host.command("iptables", "-w", "-A", "FORWARD", "-p", "udp", "--dport", "53", "-j", "REJECT");
    await on(3).docker("swarm", "init", "--listen-addr", on(3).address);
    const token = await on(3).docker("swarm", "join-token", "-q", "manager");
    for (const number of [1, 2] as const)
      await on(number).docker("swarm", "join", "--listen-addr", on(number).address, "--token", token, `${on(3).address}:2377`);
    await until("all vote", async () => {
      const answer = await fetch(`http://${on(3).address}:8500/v1/operator/raft/configuration`);
      const { Servers } = (await answer.json()) as { readonly Servers: readonly { readonly Voter: boolean }[] };
      return Servers.length === 3 && Servers.every(({ Voter }) => Voter);
    });
  });
  after(async () => {
    await Promise.all(hosts.map((host) => host[Symbol.asyncDispose]()));
    network?.[Symbol.dispose]();
    removeFolder(folder);
  });

  const on = (number: 1 | 2 | 3): Host => {
    const host = hosts[number - 1];
    assert(host !== undefined);
    return host;
  };
  const real = (name: string, run: () => Promise<void>): void => {
    it(name, async (t: TestContext) => (missing === undefined ? run() : cannotRun(t, `${missing} (overlay networks)`)));
  };
  /** The one container of a service on a host; empty: there is none. */
  const container = (number: 1 | 2, service: string): Promise<string> =>
    on(number).engine("ps", "-q", "--filter", `label=com.docker.swarm.service.name=${service}`);
  const create = async (service: string, ...networks: readonly string[]): Promise<void> => {
    const places = ["--replicas", "2", "--replicas-max-per-node", "1", "--constraint", "node.hostname!=h3"];
    const attached = networks.flatMap((name) => ["--network", `name=${name},alias=${service}-${name}`]);
    await on(1).docker("service", "create", "-d", "--no-resolve-image", "--name", service, ...places, ...attached, "busybox:1", ...SERVER);
    await until(`${service} runs on both`, async () => (await container(1, service)) !== "" && (await container(2, service)) !== "");
  };
  const addressOf = async (service: string, name: string): Promise<string> =>
    on(2).engine("inspect", "-f", `{{(index .NetworkSettings.Networks "${name}").IPAddress}}`, await container(2, service));
  /** Packets sent by the container on the first host, and how many of them were answered. */
  const ping = async (service: string, address: string, count = 2): Promise<string> => {
    const said = await on(1).engine("exec", await container(1, service), "ping", "-i", "0.1", "-c", String(count), "-p", PATTERN.byte, address);
    return /\d+ packets transmitted, \d+ packets received/.exec(said)?.[0] ?? said;
  };
  /** How many tasks of a service answer two requests of the one on the first host to a name. */
  const answering = async (service: string, name: string): Promise<number> => {
    const ask = `for time in 1 2; do printf 'GET / HTTP/1.0\\r\\n\\r\\n' | timeout 5 nc ${name} 80 | tail -n 1; done; true`;
    const said = await on(1).engine("exec", await container(1, service), "sh", "-c", ask);
    return new Set(said.split("\n").filter((line) => line !== "")).size;
  };
  /** Packets that came to the second host with that text in them. */
  const readable = async (): Promise<number> =>
    Number(/^\s*(\d+)/m.exec((await on(2).command("iptables", "-w", "-L", "INPUT", "-vnx")).split("\n").slice(2).join("\n"))?.[1]);

  real("join containers of two hosts, and hide what they send where that is asked", async () => {
    await on(2).command("iptables", "-w", "-A", "INPUT", "-i", "eth0", "-m", "string", "--algo", "bm", "--string", PATTERN.text);
    await on(1).docker("network", "create", "-d", "overlay", "--subnet", "10.10.1.0/24", "plain");
    await on(1).docker("network", "create", "-d", "overlay", "--subnet", "10.10.2.0/24", "--opt", "encrypted", "hidden");
    await create("web", "plain", "hidden");
    assert.match(await addressOf("web", "plain"), /^10\.10\.1\./);
    await until("they reach each other", async () => (await ping("web", await addressOf("web", "hidden"))) === "2 packets transmitted, 2 packets received");
    assert.equal(await readable(), 0);
    assert.equal(await ping("web", await addressOf("web", "plain")), "2 packets transmitted, 2 packets received");
    assert.equal(await readable(), 2);
  });

  real("have one address for each service, which leads to its tasks on both hosts in turns", async () => {
    const addresses = await on(1).docker("service", "inspect", "-f", "{{range .Endpoint.VirtualIPs}}{{.Addr}} {{end}}", "web");
    const found = await on(1).engine("exec", await container(1, "web"), "nslookup", "-type=a", "web");
    assert.deepEqual([...found.matchAll(/^Address: (\S+)$/gm)].map(([, address]) => `${address}/24`).toSorted(), addresses.trim().split(" ").toSorted());
    for (const name of ["plain", "hidden"]) await until("both answer", async () => (await answering("web", `web-${name}`)) === 2);
  });

  real("let containers that are no tasks be found by their names from other hosts", async () => {
    await on(1).docker("network", "create", "-d", "overlay", "--attachable", "--subnet", "10.10.3.0/24", "--subnet", "10.10.4.0/24", "open");
    for (const number of [1, 2] as const)
      await until("the network is there", async () => /^open$/m.test(await on(number).engine("network", "ls", "--format", "{{.Name}}")));
    const run = (number: 1 | 2, name: string): Promise<string> =>
      on(number).docker("run", "-d", "--network", "open", "--network-alias", `${name}-alias`, "--name", name, "busybox:1", "sleep", "1000");
    await Promise.all([run(1, "one"), run(2, "two")]);
    const reaches = async (number: 1 | 2, from: string, to: string): Promise<boolean> => {
      const said = await on(number).engine("exec", from, "sh", "-c", `timeout 2 ping -c 1 -W 1 ${to}; true`);
      return said.includes("1 packets received");
    };
    await until("they reach each other", async () => (await reaches(1, "one", "two")) && (await reaches(2, "two", "one-alias")));
    for (const gateway of ["10.10.3.1", "10.10.4.1"])
      assert.match(await on(1).engine("exec", "one", "nslookup", "-type=a", "two", gateway), /^Name:\s+two$/m, "the gateway of each subnet answers");
    await on(2).engine("rename", "two", "three");
    await until("the new name holds", async () => (await reaches(1, "one", "three")) && !(await reaches(1, "one", "two")));
    await on(2).engine("restart", "-t", "0", "three");
    await until("it is found again", () => reaches(1, "one", "three"));
    await Promise.all([on(1).engine("rm", "-f", "one"), on(2).engine("rm", "-f", "three")]);
    await until(
      "nobody uses the network",
      async () =>
        (await on(1)
          .docker("network", "rm", "open")
          .catch(() => "")) === "open",
    );
  });

  real("carry packets while the leader dies, and take new tasks in afterwards", async () => {
    const pings = Promise.all(["plain", "hidden"].map(async (name) => ping("web", await addressOf("web", name), 40)));
    await on(3).kill();
    await create("late", "plain", "hidden");
    assert.deepEqual(await pings, Array(2).fill("40 packets transmitted, 40 packets received"));
    for (const name of ["plain", "hidden"]) await until("both are reached by name", async () => (await answering("late", `late-${name}`)) === 2);
  });

  real("get their tunnel back, and answer names after an agent restarts, while there is no leader", async () => {
    await on(1).stopAgent();
    await on(2).command("ip", "-n", "kvorum-tunnel", "link", "del", "kvwg");
    await on(1).command("iptables", "-w", "-A", "INPUT", "-s", on(2).address, "-p", "tcp", "-j", "REJECT", "--reject-with", "tcp-reset");
    await on(1).startAgent();
    await until("the tunnel is back", async () => (await on(2).command("ip", "netns", "exec", "kvorum-tunnel", "wg", "show", "all", "peers")) !== "");
    await until("both are reached by name", async () => (await answering("web", "web-hidden")) === 2);
    await on(1).command("iptables", "-w", "-F", "INPUT");
    await until("there is a leader", async () => (await on(1).docker("node", "ls")).includes("Leader"));
  });

  real("leave nothing behind", async () => {
    await on(1).docker("service", "rm", "web", "late");
    for (const number of [1, 2] as const) {
      await until("the engine's networks are gone", async () => !/plain|hidden/.test(await on(number).engine("network", "ls", "--format", "{{.Name}}")));
      await until("their devices are gone", async () => !/^kv/m.test(await on(number).command("ip", "-all", "netns", "exec", "ip", "-br", "link")));
    }
  });
});
