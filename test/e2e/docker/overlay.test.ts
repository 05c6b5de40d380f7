import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

const missing =
  missingForEngine() ??
  (existsSync("/usr/bin/wg") && existsSync("/usr/bin/wireguard-go")
    ? undefined
    : "wireguard-tools and wireguard-go");
/** A command that serves the container's hostname over HTTP on port 80. */
const SERVER = [
  "sh",
  "-c",
  "hostname > /tmp/index.html; httpd -h /tmp; trap 'exit 0' TERM; sleep 1000 & wait",
];
/**
 * The ping payload. `byte` is the argument for `ping -p`, and `text` is the resulting packet
 * content.
 */
const PATTERN = { byte: "6b", text: "k".repeat(16) };

/** The tests use three hosts. Two run a Docker Engine, and the third runs only the leader. */
describe("overlay networks across real hosts", { timeout: 200_000 }, () => {
  const directory = createTempDirectory("o");
  let network: Network | undefined;
  let hosts: readonly Host[] = [];

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(3);
    hosts = network.hosts.map(
      (host, at) =>
        new Host({
          ...host,
          name: `h${at + 1}`,
          directory: join(directory, String(at + 1)),
          hasEngine: at < 2,
        }),
    );
    const image = join(directory, "busybox.tar");
    await buildBusyboxArchive(image);
    await Promise.all(hosts.map((host) => host.start()));
    await Promise.all(
      hosts
        .slice(0, 2)
        .map((host) => host.engine("import", "-c", 'CMD ["sh"]', image, "busybox:1")),
    );
    // Keep DNS queries for unknown names from leaving the host.
    for (const host of hosts)
      await host.command(
        "iptables",
        "-w",
        "-A",
        "FORWARD",
        "-p",
        "udp",
        "--dport",
        "53",
        "-j",
        "REJECT",
      );
    await getHost(3).docker("swarm", "init", "--listen-addr", getHost(3).address);
    const token = await getHost(3).docker("swarm", "join-token", "-q", "manager");
    for (const number of [1, 2] as const)
      await getHost(number).docker(
        "swarm",
        "join",
        "--listen-addr",
        getHost(number).address,
        "--token",
        token,
        `${getHost(3).address}:2377`,
      );
    await until("all managers are voters", async () => {
      const response = await fetch(
        `http://${getHost(3).address}:8500/v1/operator/raft/configuration`,
      );
      const { Servers } = (await response.json()) as {
        readonly Servers: readonly { readonly Voter: boolean }[];
      };
      return Servers.length === 3 && Servers.every(({ Voter }) => Voter);
    });
  });
  after(async () => {
    await Promise.all(hosts.map((host) => host[Symbol.asyncDispose]()));
    network?.[Symbol.dispose]();
    removeDirectory(directory);
  });

  const getHost = (number: 1 | 2 | 3): Host => {
    const host = hosts[number - 1];
    assert(host !== undefined);
    return host;
  };
  const overlayTest = (name: string, run: () => Promise<void>): void => {
    it(name, async (t: TestContext) =>
      missing === undefined ? run() : cannotRun(t, `${missing} (overlay networks)`),
    );
  };
  /** Returns the ID of the service's container on a host, or an empty string. */
  const container = (number: 1 | 2, service: string): Promise<string> =>
    getHost(number).engine(
      "ps",
      "-q",
      "--filter",
      `label=com.docker.swarm.service.name=${service}`,
    );
  const create = async (service: string, ...networks: readonly string[]): Promise<void> => {
    const places = [
      "--replicas",
      "2",
      "--replicas-max-per-node",
      "1",
      "--constraint",
      "node.hostname!=h3",
    ];
    const attached = networks.flatMap((name) => [
      "--network",
      `name=${name},alias=${service}-${name}`,
    ]);
    await getHost(1).docker(
      "service",
      "create",
      "-d",
      "--no-resolve-image",
      "--name",
      service,
      ...places,
      ...attached,
      "busybox:1",
      ...SERVER,
    );
    await until(
      `${service} runs on both hosts`,
      async () => (await container(1, service)) !== "" && (await container(2, service)) !== "",
    );
  };
  const getContainerAddress = async (service: string, name: string): Promise<string> =>
    getHost(2).engine(
      "inspect",
      "-f",
      `{{(index .NetworkSettings.Networks "${name}").IPAddress}}`,
      await container(2, service),
    );
  /** Pings from the container on the first host and returns the sent and received counts. */
  const ping = async (service: string, address: string, count = 2): Promise<string> => {
    const output = await getHost(1).engine(
      "exec",
      await container(1, service),
      "ping",
      "-i",
      "0.1",
      "-c",
      String(count),
      "-p",
      PATTERN.byte,
      address,
    );
    return /\d+ packets transmitted, \d+ packets received/.exec(output)?.[0] ?? output;
  };
  /**
   * Sends two requests to a name from the first host and counts the distinct tasks that respond.
   */
  const countResponders = async (service: string, name: string): Promise<number> => {
    const request = `for time in 1 2; do printf 'GET / HTTP/1.0\\r\\n\\r\\n' | timeout 5 nc ${name} 80 | tail -n 1; done; true`;
    const output = await getHost(1).engine(
      "exec",
      await container(1, service),
      "sh",
      "-c",
      request,
    );
    return new Set(output.split("\n").filter((line) => line !== "")).size;
  };
  /** Counts the packets that reached the second host with the payload in plaintext. */
  const countPlaintextPackets = async (): Promise<number> =>
    Number(
      /^\s*(\d+)/m.exec(
        (await getHost(2).command("iptables", "-w", "-L", "INPUT", "-vnx"))
          .split("\n")
          .slice(2)
          .join("\n"),
      )?.[1],
    );

  overlayTest("connect containers on two hosts and encrypt traffic when requested", async () => {
    await getHost(2).command(
      "iptables",
      "-w",
      "-A",
      "INPUT",
      "-i",
      "eth0",
      "-m",
      "string",
      "--algo",
      "bm",
      "--string",
      PATTERN.text,
    );
    await getHost(1).docker(
      "network",
      "create",
      "-d",
      "overlay",
      "--subnet",
      "10.10.1.0/24",
      "plain",
    );
    await getHost(1).docker(
      "network",
      "create",
      "-d",
      "overlay",
      "--subnet",
      "10.10.2.0/24",
      "--opt",
      "encrypted",
      "hidden",
    );
    await create("web", "plain", "hidden");
    assert.match(await getContainerAddress("web", "plain"), /^10\.10\.1\./);
    await until(
      "the containers reach each other",
      async () =>
        (await ping("web", await getContainerAddress("web", "hidden"))) ===
        "2 packets transmitted, 2 packets received",
    );
    assert.equal(await countPlaintextPackets(), 0);
    assert.equal(
      await ping("web", await getContainerAddress("web", "plain")),
      "2 packets transmitted, 2 packets received",
    );
    assert.equal(await countPlaintextPackets(), 2);
  });

  overlayTest(
    "give each service a virtual IP that round-robins across tasks on both hosts",
    async () => {
      const addresses = await getHost(1).docker(
        "service",
        "inspect",
        "-f",
        "{{range .Endpoint.VirtualIPs}}{{.Addr}} {{end}}",
        "web",
      );
      const found = await getHost(1).engine(
        "exec",
        await container(1, "web"),
        "nslookup",
        "-type=a",
        "web",
      );
      // A name resolves on one of the networks that the client shares with the service.
      const answers = [...found.matchAll(/^Address: (\S+)$/gm)].map(([, address]) => address);
      assert.equal(answers.length, 1, found);
      assert(addresses.split(" ").includes(`${answers[0]}/24`), found);
      for (const name of ["plain", "hidden"])
        await until(
          "both tasks respond",
          async () => (await countResponders("web", `web-${name}`)) === 2,
        );
    },
  );

  overlayTest("resolve standalone containers by name from other hosts", async () => {
    await getHost(1).docker(
      "network",
      "create",
      "-d",
      "overlay",
      "--attachable",
      "--subnet",
      "10.10.3.0/24",
      "--subnet",
      "10.10.4.0/24",
      "open",
    );
    for (const number of [1, 2] as const)
      await until("the engine has the network", async () =>
        /^open$/m.test(await getHost(number).engine("network", "ls", "--format", "{{.Name}}")),
      );
    const run = (number: 1 | 2, name: string): Promise<string> =>
      getHost(number).docker(
        "run",
        "-d",
        "--network",
        "open",
        "--network-alias",
        `${name}-alias`,
        "--name",
        name,
        "busybox:1",
        "sleep",
        "1000",
      );
    await Promise.all([run(1, "one"), run(2, "two")]);
    const reaches = async (number: 1 | 2, from: string, to: string): Promise<boolean> => {
      const output = await getHost(number).engine(
        "exec",
        from,
        "sh",
        "-c",
        `timeout 2 ping -c 1 -W 1 ${to}; true`,
      );
      return output.includes("1 packets received");
    };
    await until(
      "the containers reach each other",
      async () => (await reaches(1, "one", "two")) && (await reaches(2, "two", "one-alias")),
    );
    for (const gateway of ["10.10.3.1", "10.10.4.1"])
      assert.match(
        await getHost(1).engine("exec", "one", "nslookup", "-type=a", "two", gateway),
        /^Name:\s+two$/m,
        "the gateway of each subnet serves DNS",
      );
    await getHost(2).engine("rename", "two", "three");
    await until(
      "only the new name resolves",
      async () => (await reaches(1, "one", "three")) && !(await reaches(1, "one", "two")),
    );
    await getHost(2).engine("restart", "-t", "0", "three");
    await until("the restarted container is reachable", () => reaches(1, "one", "three"));
    await Promise.all([
      getHost(1).engine("rm", "-f", "one"),
      getHost(2).engine("rm", "-f", "three"),
    ]);
    await until(
      "the network can be removed",
      async () =>
        (await getHost(1)
          .docker("network", "rm", "open")
          .catch(() => "")) === "open",
    );
  });

  overlayTest(
    "keep forwarding packets when the leader dies, and attach new tasks afterwards",
    async () => {
      const pings = Promise.all(
        ["plain", "hidden"].map(async (name) =>
          ping("web", await getContainerAddress("web", name), 40),
        ),
      );
      await getHost(3).kill();
      await create("late", "plain", "hidden");
      assert.deepEqual(await pings, Array(2).fill("40 packets transmitted, 40 packets received"));
      for (const name of ["plain", "hidden"])
        await until(
          "both tasks are reachable by name",
          async () => (await countResponders("late", `late-${name}`)) === 2,
        );
    },
  );

  overlayTest(
    "restore the tunnel and serve DNS after an agent restart without a leader",
    async () => {
      await getHost(1).stopAgent();
      await getHost(2).command("ip", "-n", "kvorum-tunnel", "link", "del", "kvwg");
      await getHost(1).command(
        "iptables",
        "-w",
        "-A",
        "INPUT",
        "-s",
        getHost(2).address,
        "-p",
        "tcp",
        "-j",
        "REJECT",
        "--reject-with",
        "tcp-reset",
      );
      await getHost(1).startAgent();
      await until(
        "the tunnel is back",
        async () =>
          (await getHost(2).command(
            "ip",
            "netns",
            "exec",
            "kvorum-tunnel",
            "wg",
            "show",
            "all",
            "peers",
          )) !== "",
      );
      await until(
        "both tasks are reachable by name",
        async () => (await countResponders("web", "web-hidden")) === 2,
      );
      await getHost(1).command("iptables", "-w", "-F", "INPUT");
      await until("there is a leader", async () =>
        (await getHost(1).docker("node", "ls")).includes("Leader"),
      );
    },
  );

  overlayTest(
    "remove their engine networks and devices when the services are removed",
    async () => {
      await getHost(1).docker("service", "rm", "web", "late");
      for (const number of [1, 2] as const) {
        await until(
          "the engine's networks are gone",
          async () =>
            !/plain|hidden/.test(
              await getHost(number).engine("network", "ls", "--format", "{{.Name}}"),
            ),
        );
        await until(
          "their devices are gone",
          async () =>
            !/^kv/m.test(
              await getHost(number).command("ip", "-all", "netns", "exec", "ip", "-br", "link"),
            ),
        );
      }
    },
  );
});
