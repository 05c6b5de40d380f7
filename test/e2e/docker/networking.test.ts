import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { oldProgram, PREVIOUS_BUILD } from "../../support/old-builds.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

const SERVER = [
  "busybox:1",
  "sh",
  "-c",
  "hostname > /tmp/index.html; httpd -h /tmp; trap 'exit 0' TERM; sleep 1000 & wait",
];
const TIMEOUT_MS = 90_000;

/** Returns the body, or an empty string if the port does not respond. */
function get(address: string, port: number): Promise<string> {
  const request = fetch(`http://${address}:${port}/`, {
    signal: AbortSignal.timeout(3_000),
    headers: { connection: "close" },
  });
  return request.then((response) => response.text()).catch(() => "");
}

// The engines manage iptables, as they do by default. The second host forwards published ports in
// the kernel.
describe("networking on hosts upgraded from the previous release", { timeout: 600_000 }, () => {
  const directory = createTempDirectory("n");
  let network: Network | undefined;
  let hosts: readonly Host[] = [];
  after(async () => {
    await Promise.all(hosts.map((host) => host[Symbol.asyncDispose]()));
    network?.[Symbol.dispose]();
    removeDirectory(directory);
  });

  const container = (host: Host, service: string): Promise<string> =>
    host.engine("ps", "-q", "--filter", `label=com.docker.swarm.service.name=${service}`);
  const create = async (
    manager: Host,
    service: string,
    ...options: readonly string[]
  ): Promise<string> => {
    await manager.docker(
      "service",
      "create",
      "-d",
      "--no-resolve-image",
      "--name",
      service,
      ...options,
      ...SERVER,
    );
    await until(
      `${service} runs`,
      async () => (await container(manager, service)) !== "",
      TIMEOUT_MS,
    );
    return container(manager, service);
  };
  const bothRespond = (what: string, request: () => Promise<string>): Promise<unknown> =>
    until(what, async () => new Set([await request(), await request(), ""]).size === 3, TIMEOUT_MS);
  const step = (title: string, run: (first: Host, second: Host) => Promise<void>): void => {
    it(title, (t) => {
      const [first, second] = hosts;
      return first === undefined || second === undefined
        ? cannotRun(t, "the hosts of the upgrade test")
        : run(first, second);
    });
  };

  it("adopts devices and rules without disturbing containers", async (t) => {
    const missing = missingForEngine();
    if (missing !== undefined) return cannotRun(t, missing);
    const program = await oldProgram(t, PREVIOUS_BUILD);
    if (program === undefined) return;
    network = new Network(2);
    hosts = network.hosts.map((host, index) => {
      const agentFlags = [
        `-hcl=publish_path = "${index === 0 ? "agent" : "kernel"}" performance { raft_multiplier = 1 }`,
      ];
      return new Host({
        ...host,
        name: `h${index + 1}`,
        directory: join(directory, String(index + 1)),
        engineCommand: [engineProgram()],
        agentFlags,
      });
    });
    const [first, second] = hosts;
    assert(first !== undefined && second !== undefined);
    const image = join(directory, "busybox.tar");
    await buildBusyboxArchive(image);
    for (const host of hosts) host.program = program;
    await Promise.all(hosts.map((host) => host.start()));
    await Promise.all(hosts.map((host) => host.engine("import", image, "busybox:1")));
    await first.docker("swarm", "init", "--listen-addr", first.address);
    await second.docker(
      "swarm",
      "join",
      "--token",
      await first.docker("swarm", "join-token", "-q", "worker"),
      `${first.address}:2377`,
    );
    await first.docker("network", "create", "-d", "overlay", "back");
    const client = await create(
      first,
      "web",
      "--mode",
      "global",
      "--network",
      "back",
      "-p",
      "8080:80",
    );
    const callService = (): Promise<string> =>
      first.engine(
        "exec",
        client,
        "sh",
        "-c",
        "printf 'GET / HTTP/1.0\\r\\n\\r\\n' | timeout 3 nc web 80 | tail -n 1",
      );
    await bothRespond("both tasks respond on the virtual IP", callService);

    const devices = (): Promise<string[]> =>
      Promise.all(hosts.map((host) => host.command("ip", "-n", "kvorum", "-br", "link")));
    const before = await devices();
    for (const host of hosts) {
      await host.stopAgent();
      host.program = PROGRAM;
      await host.startAgent();
    }
    await bothRespond("both tasks respond after the upgrade", callService);
    assert.deepEqual(await devices(), before);
    assert.equal(await container(first, "web"), client);
  });

  step("restricts task ports to the nodes, and keeps the published port open", async (...both) => {
    for (const host of both) {
      const port = Number(
        (await host.engine("port", await container(host, "web"), "80"))
          .split("\n")[0]
          ?.split(":")
          .at(-1),
      );
      await until(
        "the task port is restricted",
        async () => (await host.command("iptables-save")).includes(`--dport ${port} -j KVORUM`),
        TIMEOUT_MS,
      );
      assert.equal(await get(host.address, port), "");
    }
    for (const host of both)
      await bothRespond("both tasks respond to the published port", () => get(host.address, 8080));
  });

  step(
    "serves the kernel path while the agent is stopped, and lets DOCKER-USER block it",
    async (_first, second) => {
      await second.stopAgent();
      await bothRespond("both tasks respond", () => get(second.address, 8080));
      await second.command(
        "iptables",
        "-I",
        "DOCKER-USER",
        "-p",
        "tcp",
        "-m",
        "conntrack",
        "--ctorigdstport",
        "8080",
        "-j",
        "DROP",
      );
      assert.deepEqual(await Promise.all([get(second.address, 8080), get(second.address, 8080)]), [
        "",
        "",
      ]);
      await second.command("iptables", "-D", "DOCKER-USER", "1");
      await second.startAgent();
    },
  );

  step(
    "starts tasks on an existing network after the agent has lost its record of it",
    async (first) => {
      await first.stopAgent();
      rmSync(join(directory, "1", "k", "overlay.json"));
      await first.startAgent();
      await until(
        "the manager is back",
        async () => (await first.docker("node", "ls")).includes("Leader"),
        TIMEOUT_MS,
      );
      const late = await create(
        first,
        "late",
        "--constraint",
        "node.hostname==h1",
        "--network",
        "back",
      );
      await until(
        "the new task reaches the other service",
        async () => (await first.engine("exec", late, "ping", "-c", "1", "-W", "2", "web")) !== "",
      );
    },
  );

  step("applies the MTU option, and lets docker restart a task's container", async (first) => {
    await first.docker(
      "network",
      "create",
      "-d",
      "overlay",
      "--opt",
      "com.docker.network.driver.mtu=1200",
      "small",
    );
    const id = await create(
      first,
      "mtu",
      "--constraint",
      "node.hostname==h1",
      "--network",
      "small",
    );
    assert.equal(await first.engine("exec", id, "cat", "/sys/class/net/eth0/mtu"), "1150");
    assert.equal(await first.docker("restart", id), id);
  });

  step("uses the driver and the node's configuration of a macvlan network", async (first) => {
    await first.engine(
      "network",
      "create",
      "--config-only",
      "--subnet",
      "192.0.2.0/24",
      "-o",
      "parent=eth0",
      "lan-config",
    );
    await first.docker(
      "network",
      "create",
      "-d",
      "macvlan",
      "--scope",
      "swarm",
      "--config-from",
      "lan-config",
      "lan",
    );
    const id = await create(
      first,
      "direct",
      "--constraint",
      "node.hostname==h1",
      "--network",
      "lan",
    );
    assert.equal(
      await first.engine("network", "inspect", "-f", "{{.Driver}} {{.Options.parent}}", "lan"),
      "macvlan eth0",
    );
    assert.match(
      await first.engine("exec", id, "busybox", "ip", "addr", "show", "eth0"),
      /inet 192\.0\.2\./,
    );
  });

  step(
    "does not schedule tasks on a node without overlay support, and reports why",
    async (first, second) => {
      await second.stopAgent();
      await second.command("sh", "-c", 'mount --bind /bin/false "$(command -v bridge)"');
      await second.startAgent();
      await until(
        "both nodes are ready",
        async () =>
          (await first.docker("node", "ls", "--format", "{{.Status}}")) === "Ready\nReady",
        TIMEOUT_MS,
      );
      await first.docker(
        "service",
        "create",
        "-d",
        "--no-resolve-image",
        "--name",
        "far",
        "--constraint",
        "node.hostname==h2",
        "--network",
        "back",
        ...SERVER,
      );
      const status = (): Promise<string> =>
        first.docker(
          "service",
          "ps",
          "--no-trunc",
          "--format",
          "{{.CurrentState}} {{.Error}}",
          "far",
        );
      await until(
        "the task is pending",
        async () => /^Pending.*Overlay networks are unavailable/m.test(await status()),
        TIMEOUT_MS,
      );
    },
  );
});
