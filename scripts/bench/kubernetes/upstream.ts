// Runs Kubernetes itself on the benchmark's hosts: etcd, the API server, the controller manager and
// the scheduler on the control plane, and a kubelet and kube-proxy on each node.
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findCurrentProgram } from "../../../test/support/programs.ts";
import { until } from "../../../test/support/until.ts";
import type { ClusterHosts, Distribution } from "./cluster.ts";
import { CNI_DIRECTORY, POD_CIDR, prepareNodes } from "./upstream-node.ts";

const ETCD = "/usr/bin/etcd";
const ETCD_URL = "http://127.0.0.1:2379";

export const UPSTREAM: Distribution = {
  at: 1,
  controlProcesses: ["etcd", "kube-apiserver", "kube-controller", "kube-scheduler"],
  nodeProcesses: ["kubelet", "kube-proxy"],
  async prepare(hosts, archive) {
    writeCredentials(hosts);
    await prepareNodes(hosts, archive);
  },
  start,
};

/** Returns the missing prerequisite for running Kubernetes, or `undefined`. */
export function findMissingForUpstream(): string | undefined {
  if (findCurrentProgram("kubernetes", "kubelet") === undefined) return "the Kubernetes programs";
  if (!existsSync("/sys/fs/cgroup/cpuset")) return "cgroup v1";
  return [ETCD, CNI_DIRECTORY].find((path) => !existsSync(path));
}

async function start({ control, nodes, directory, kubeconfig }: ClusterHosts): Promise<void> {
  const [certificate, key] = [join(directory, "cert.pem"), join(directory, "key.pem")];
  const url = `https://${control.address}:6443`;
  control.spawn("etcd", [ETCD, `--data-dir=${join(directory, "etcd")}`]);
  control.spawn("apiserver", [
    getProgram("kube-apiserver"),
    // These features need a newer etcd than Debian's.
    "--feature-gates=WatchList=false,SizeBasedListCostEstimate=false",
    `--etcd-servers=${ETCD_URL}`,
    `--advertise-address=${control.address}`,
    "--service-cluster-ip-range=10.96.0.0/16",
    "--authorization-mode=RBAC",
    `--token-auth-file=${join(directory, "tokens")}`,
    `--tls-cert-file=${certificate}`,
    `--tls-private-key-file=${key}`,
    `--service-account-issuer=${url}`,
    `--service-account-key-file=${certificate}`,
    `--service-account-signing-key-file=${key}`,
  ]);
  await until("the API server is ready", () =>
    control.command("curl", "-fs", "--noproxy", "*", "--cacert", certificate, `${url}/readyz`),
  );

  const client = `--kubeconfig=${kubeconfig}`;
  control.spawn("scheduler", [getProgram("kube-scheduler"), client, "--leader-elect=false"]);
  control.spawn("controllers", [
    ...[getProgram("kube-controller-manager"), client, "--leader-elect=false"],
    `--service-account-private-key-file=${key}`,
    `--root-ca-file=${certificate}`,
    `--flex-volume-plugin-dir=${join(directory, "plugins")}`,
  ]);
  for (const node of nodes) {
    const config = `--config=${join(directory, node.name, "kubelet.json")}`;
    node.spawn("kubelet", [getProgram("kubelet"), client, config, `--node-ip=${node.address}`]);
    node.spawn("proxy", [
      ...[getProgram("kube-proxy"), client, `--cluster-cidr=${POD_CIDR}`],
      // Prevent kube-proxy from changing the OOM score and the machine's conntrack limit.
      ...["--oom-score-adj=0", "--conntrack-max-per-core=0"],
    ]);
  }
}

/**
 * Writes the credentials that all components share: a self-signed certificate, a token and a
 * kubeconfig.
 */
function writeCredentials({ control, directory, kubeconfig }: ClusterHosts): void {
  const request = "req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN=bench";
  execFileSync(
    "openssl",
    [...request.split(" "), "-addext", `subjectAltName=IP:${control.address}`],
    { cwd: directory, stdio: "ignore" },
  );
  const token = randomUUID();
  writeFileSync(join(directory, "tokens"), `${token},admin,1,system:masters\n`);
  const cluster = {
    server: `https://${control.address}:6443`,
    "certificate-authority": join(directory, "cert.pem"),
  };
  const config = {
    apiVersion: "v1",
    kind: "Config",
    "current-context": "bench",
    clusters: [{ name: "bench", cluster }],
    users: [{ name: "admin", user: { token } }],
    contexts: [{ name: "bench", context: { cluster: "bench", user: "admin" } }],
  };
  writeFileSync(kubeconfig, JSON.stringify(config), { mode: 0o600 });
}

function getProgram(name: string): string {
  return findCurrentProgram("kubernetes", name) ?? name;
}
