import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Scope } from "../../../src/lib/util/scope.ts";
import {
  buildBusyboxArchive,
  engineProgram,
  missingForEngine,
} from "../../../test/e2e/docker/daemon.ts";
import { Host } from "../../../test/e2e/docker/host.ts";
import { Network } from "../../../test/support/network.ts";
import { createTempDirectory, removeDirectory } from "../../../test/support/processes.ts";
import { findCurrentProgram } from "../../../test/support/programs.ts";
import { sleep, until } from "../../../test/support/until.ts";
import { alternate, type BenchContext } from "../contestants.ts";
import type { ClusterHosts, Distribution } from "./cluster.ts";
import { describeKvorum } from "./kvorum.ts";
import { findMissingForUpstream, UPSTREAM } from "./upstream.ts";

const NODES = 2;
const PODS = 30;
/**
 * The pause between measurements, so that leftover work from one measurement does not affect the
 * next.
 */
const SETTLE_MS = 5_000;

const DEPLOYMENT = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "web" },
  spec: {
    replicas: PODS,
    selector: { matchLabels: { app: "web" } },
    template: {
      metadata: { labels: { app: "web" } },
      spec: {
        containers: [
          { name: "web", image: "busybox", imagePullPolicy: "Never", command: ["httpd", "-f"] },
        ],
      },
    },
  },
};

/**
 * Compares Kvorum with Kubernetes, if Kubernetes is installed. Measures the time until the nodes
 * are ready, the time to roll out a Deployment, and memory usage after the rollout. Each round uses
 * a new cluster.
 */
export async function benchKubernetes(bench: BenchContext): Promise<void> {
  const missing = findCurrentProgram("kubectl") === undefined ? "kubectl" : missingForEngine();
  if (missing !== undefined) {
    console.error(`Skipping the Kubernetes API, which requires ${missing}`);
    return;
  }
  const distributions = [describeKvorum(bench.contestants[0]?.program ?? "")];
  const missingForUpstream = findMissingForUpstream();
  if (missingForUpstream === undefined) distributions.push(UPSTREAM);
  else console.error(`Kubernetes is not measured: it requires ${missingForUpstream}`);
  await alternate(bench.rounds, distributions, (distribution) => measure(bench, distribution));
}

async function measure({ figures }: BenchContext, distribution: Distribution): Promise<void> {
  const record = (name: string, unit: string, value: number): void =>
    figures.add(distribution.at, name, unit, "less", value);
  await using scope = new Scope();
  const hosts = await bootHosts(scope);
  const { control, nodes, directory } = hosts;
  const [archive, manifest] = [join(directory, "busybox.tar"), join(directory, "web.json")];
  writeFileSync(manifest, JSON.stringify(DEPLOYMENT));
  await buildBusyboxArchive(archive);
  await distribution.prepare(hosts, archive);

  const startSeconds = await measureSeconds(async () => {
    await distribution.start(hosts);
    const names = nodes.map(({ name }) => `node/${name}`);
    await until("the nodes are ready", () =>
      kubectl(hosts, "wait", "--for=condition=Ready", ...names),
    );
  });
  record(`Cluster startup, until ${NODES} nodes are ready`, "s", startSeconds);
  await until("pods are admitted", () => kubectl(hosts, "get", "serviceaccount/default"));
  await sleep(SETTLE_MS);

  const rolloutSeconds = await measureSeconds(async () => {
    await kubectl(hosts, "apply", "-f", manifest);
    await kubectl(hosts, "rollout", "status", "deployment/web", "--timeout=5m");
  });
  record(`From kubectl apply to ${PODS} ready pods`, "s", rolloutSeconds);
  await sleep(SETTLE_MS);

  const controlMiB = await measureMemory(control, distribution.controlProcesses);
  record("Memory of the control plane", "MiB", controlMiB);
  for (const node of nodes) {
    const nodeMiB = await measureMemory(node, distribution.nodeProcesses);
    record("Memory of a node's agents", "MiB", nodeMiB);
  }
}

/** Creates the hosts on an isolated network that has no external connectivity. */
async function bootHosts(scope: Scope): Promise<ClusterHosts> {
  const directory = createTempDirectory("k8s");
  scope.defer(() => removeDirectory(directory));
  const network = scope.use(new Network(1 + NODES, { isolated: true }));
  const engineCommand = [engineProgram(), "--userland-proxy=false"];
  const hosts = network.hosts.map((host, at) => {
    const name = at === 0 ? "control" : `node${at}`;
    const options = { name, directory: join(directory, name), hasEngine: at > 0, agentFlags: [] };
    return scope.use(new Host({ ...host, ...options, engineCommand }));
  });
  await Promise.all(hosts.map((host) => host.boot()));
  const [control, ...nodes] = hosts;
  if (control === undefined) throw new Error("The network has no host");
  return { control, nodes, directory, kubeconfig: join(directory, "kubeconfig") };
}

function kubectl(hosts: ClusterHosts, ...args: readonly string[]): Promise<string> {
  const flags = [`--kubeconfig=${hosts.kubeconfig}`, `--cache-dir=${hosts.directory}/cache`];
  const program = findCurrentProgram("kubectl") ?? "";
  return hosts.control.command("env", "NO_PROXY=*", program, ...flags, ...args);
}

async function measureSeconds(run: () => Promise<void>): Promise<number> {
  const startedAt = performance.now();
  await run();
  return (performance.now() - startedAt) / 1000;
}

/** Returns the total resident memory of the named processes on a host, in MiB. */
async function measureMemory(host: Host, names: readonly string[]): Promise<number> {
  const output = await host.command("ps", "-o", "rss=", "-C", names.join(","));
  const sizesKiB = output.trim().split(/\s+/).map(Number);
  return sizesKiB.reduce((sum, size) => sum + size, 0) / 1024;
}
