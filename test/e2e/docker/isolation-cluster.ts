// Two nodes and an outside machine on a switch without a route out, for tests of who reaches whom.

import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { FAST_ELECTION_HCL, Host, verifyHosts } from "./host.ts";

const DNSMASQ = "/usr/sbin/dnsmasq";
const KUBECTL = findCurrentProgram("kubectl");
/** The program that these tests need and this machine lacks, if any. */
export const missingForIsolation: string | undefined =
  missingForEngine() ??
  (KUBECTL === undefined ? "kubectl" : undefined) ??
  [DNSMASQ, "/usr/bin/curl", "/usr/bin/wg", "/usr/bin/wireguard-go"].find(
    (path) => !existsSync(path),
  );

/** Serves HTTP on the ports 80, 81 and 90. */
export const SERVE =
  "echo ok > /tmp/index.html; for port in 80 81 90; do httpd -p $port -h /tmp; done; trap 'exit 0' TERM; sleep 1000 & wait";

/** Runs a shell script at one place in the cluster, and returns its output. */
export type Source = (script: string) => Promise<string>;

/** Returns a shell command that succeeds if an HTTP server responds. */
export const fetchFrom = (address: string, hostname = "any"): string =>
  `/bin/busybox wget -Y off -qO- --header 'Host: ${hostname}' http://${address}/`;

/**
 * Waits until the source reaches all of the `expected` targets, each of which is a shell command.
 * Fails if it reaches another target, unless `settles` allows that until new rules apply.
 */
export async function assertReaches(
  source: Source,
  targets: Readonly<Record<string, string>>,
  { from, expected, settles = false }: { from: string; expected: string; settles?: boolean },
): Promise<void> {
  const script = Object.entries(targets)
    .map(([name, command]) => `(timeout 2 ${command} > /dev/null 2>&1 && echo ${name}) &`)
    .join(" ");
  const wanted = expected.split(" ").filter(Boolean).sort();
  let reached: readonly string[] = [];
  await until(`${from} reaches exactly: ${expected}`, async () => {
    reached = (await source(`${script} wait`)).split("\n").filter(Boolean).sort();
    if (settles || reached.every((name) => wanted.includes(name)))
      assert.deepEqual(reached, wanted);
    return true;
  });
  assert.deepEqual(reached, wanted, `${from} reaches a forbidden target`);
}

export class IsolationCluster implements AsyncDisposable {
  readonly #directory = createTempDirectory("r");
  readonly #network = new Network(3, { isolated: true });
  /** A worker, which proxies published ports in user space and checks reverse paths strictly. */
  readonly worker: Host = this.#createHost(1, "agent");
  /** The manager, whose kernel forwards published ports. Its name server knows `external.test`. */
  readonly manager: Host = this.#createHost(2, "kernel");
  /** A machine without an agent, which serves HTTP on port 80. */
  readonly outside: Host = this.#createHost(3, "agent");

  /** `podRange` limits the addresses of pods to a part of 10.244.0.0/16. */
  async start(podRange?: string): Promise<void> {
    const { manager, worker, outside } = this;
    const image = join(this.#directory, "busybox.tar");
    await Promise.all([
      buildBusyboxArchive(image),
      manager.start(),
      worker.start(),
      outside.boot(),
    ]);
    await Promise.all([manager, worker].map((host) => host.engine("import", image, "busybox:1")));
    writeFileSync(join(this.#directory, "index.html"), "ok");
    outside.spawn("httpd", ["/bin/busybox", "httpd", "-f", "-h", this.#directory]);
    manager.spawn("dnsmasq", [
      ...[DNSMASQ, "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts"],
      "--host-record=external.test,192.0.2.1",
    ]);
    await worker.command("sysctl", "-qw", "net.ipv4.conf.all.rp_filter=1");
    await manager.docker("swarm", "init", "--listen-addr", manager.address);
    const token = await manager.docker("swarm", "join-token", "-q", "worker");
    const flags = ["--listen-addr", worker.address, "--token", token];
    await worker.docker("swarm", "join", ...flags, `${manager.address}:2377`);
    if (podRange !== undefined)
      await manager.docker(
        ...["network", "create", "--driver=overlay", "--attachable", "--subnet=10.244.0.0/16"],
        ...[`--ip-range=${podRange}`, "kubernetes"],
      );
    const kubeconfig = await until("a kubeconfig", () => this.kvorum("kubeconfig"));
    writeFileSync(join(this.#directory, "kubeconfig"), kubeconfig, { mode: 0o600 });
  }

  kvorum(...args: readonly string[]): Promise<string> {
    const { manager } = this;
    return manager.command("env", `KVORUM_HTTP_ADDR=${manager.address}:8500`, PROGRAM, ...args);
  }

  kubectl(...args: readonly string[]): Promise<string> {
    const files = [`--kubeconfig=${this.#directory}/kubeconfig`, `--cache-dir=${this.#directory}`];
    return this.manager.command(KUBECTL ?? "", ...files, ...args);
  }

  async apply(...items: readonly object[]): Promise<string> {
    const file = join(this.#directory, "objects.json");
    writeFileSync(file, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    return untilSucceeds("the objects are stored", () =>
      this.kubectl("apply", "--validate=false", "-f", file),
    );
  }

  async createService(name: string, host: Host, ...options: readonly string[]): Promise<void> {
    await this.manager.docker(
      ...["service", "create", "-d", "--no-resolve-image", "--name", name, ...options],
      ...["--constraint", `node.hostname==${host.name}`, "busybox:1", "sh", "-c", SERVE],
    );
  }

  /** Waits for the container of a service or pod, and returns its address on a network. */
  async findTask(
    host: Host,
    service: string,
    network: string,
  ): Promise<{ readonly id: string; readonly address: string; readonly run: Source }> {
    const list = ["ps", "-q", "--filter", `label=com.docker.swarm.service.name=${service}`];
    const id = await until(
      `${service} runs`,
      async () => (await host.engine(...list, "--filter", "ancestor=busybox:1")) || undefined,
      undefined,
      500,
    );
    // The address of a pod may belong to its sandbox.
    // Its only engine network is its namespace's copy of `kubernetes`.
    const selection =
      network === "kubernetes"
        ? "range .NetworkSettings.Networks"
        : `with index .NetworkSettings.Networks "${network}"`;
    const format = `{{${selection}}}{{.IPAddress}}{{end}}`;
    const ids = (await host.engine(...list)).split("\n");
    const address = (await host.engine("inspect", "-f", format, ...ids)).trim();
    return { id, address, run: (script) => host.engine("exec", id, "sh", "-c", script) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await verifyHosts([this.manager]);
    } finally {
      const hosts = [this.manager, this.worker, this.outside];
      await Promise.all(hosts.map((host) => host[Symbol.asyncDispose]()));
      this.#network[Symbol.dispose]();
      removeDirectory(this.#directory);
    }
  }

  #createHost(number: number, path: "agent" | "kernel"): Host {
    return new Host({
      ...(this.#network.hosts[number - 1] ?? assert.fail("no such host")),
      name: `h${number}`,
      directory: join(this.#directory, String(number)),
      engineCommand: [engineProgram(), "--live-restore"],
      agentFlags: [`-hcl=${FAST_ELECTION_HCL}`, `-hcl=publish_path = "${path}"`],
    });
  }
}

/** Builds a pod with the label `app=NAME`. `name` has the form `NAMESPACE/NAME`. */
export function buildPod(
  name: string,
  host: Host,
  container: object = {},
  spec: object = {},
): object {
  const [namespace, app] = name.split("/");
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { namespace, name: app, labels: { app } },
    spec: {
      nodeSelector: { "kubernetes.io/hostname": host.name },
      ...spec,
      containers: [
        {
          name: "main",
          image: "busybox:1",
          imagePullPolicy: "Never",
          command: ["sh", "-c", SERVE],
          ...container,
        },
      ],
    },
  };
}

/** Builds a Service for port 80 of the pod with the same name. */
export function buildService(name: string, spec: object): object {
  const [namespace, app] = name.split("/");
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { namespace, name: app },
    spec: { selector: { app }, ports: [{ port: 80 }], ...spec },
  };
}
