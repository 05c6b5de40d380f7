// Prepares hosts for a kubelet: containerd, a pod network, images and cgroups.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Host } from "../../../test/e2e/docker/host.ts";
import { untilSucceeds } from "../../../test/support/until.ts";
import type { ClusterHosts } from "./cluster.ts";

export const CNI_DIRECTORY = "/usr/lib/cni";
export const POD_CIDR = "10.244.0.0/16";
const CGROUP_ROOT = "/sys/fs/cgroup";

/**
 * A script that isolates a host. It bind-mounts /var/lib and /var/log from the directory `$0`, and
 * masks the sysctls that a kubelet would otherwise change for the whole machine.
 */
const ISOLATE_SCRIPT = `
  for name in lib log; do mkdir "$0/$name"; mount --bind "$0/$name" /var/$name; done
  for key in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops \\
    kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
    cat /proc/sys/$key > /run/\${key##*/}
    mount --bind /run/\${key##*/} /proc/sys/$key
  done
  mount --make-rshared /`;

/** Starts containerd on each node, imports the images and writes the kubelet's configuration. */
export async function prepareNodes(hosts: ClusterHosts, archive: string): Promise<void> {
  const images = buildImages(hosts.directory, archive);
  for (const [at, node] of hosts.nodes.entries()) {
    const directory = join(hosts.directory, node.name);
    await node.command("sh", "-ec", ISOLATE_SCRIPT, directory);
    createCgroups(node);
    writeKubeletConfig(node, directory);
    writeNetworkConfig(directory, `10.244.${at + 1}.0/24`);
    node.spawn("containerd", ["containerd", "--config", writeContainerdConfig(directory)]);
    await untilSucceeds(`${node.name} has the images`, () =>
      node.command("ctr", "--namespace=k8s.io", "images", "import", images),
    );
  }
}

/** Builds an archive of `busybox:latest` and a sandbox image from one layer. Returns its path. */
function buildImages(directory: string, layer: string): string {
  const root = join(directory, "images");
  mkdirSync(root);
  copyFileSync(layer, join(root, "layer.tar"));
  const digest = createHash("sha256").update(readFileSync(layer)).digest("hex");
  const commands = { busybox: ["sh"], pause: ["sleep", "1000000"] };
  const manifest = Object.entries(commands).map(([name, command]) => {
    const image = {
      architecture: process.arch === "x64" ? "amd64" : process.arch,
      os: "linux",
      config: { Env: ["PATH=/bin"], Cmd: command },
      rootfs: { type: "layers", diff_ids: [`sha256:${digest}`] },
    };
    writeFileSync(join(root, `${name}.json`), JSON.stringify(image));
    return { Config: `${name}.json`, RepoTags: [`${name}:latest`], Layers: ["layer.tar"] };
  });
  writeFileSync(join(root, "manifest.json"), JSON.stringify(manifest));
  execFileSync("tar", ["-C", root, "-cf", `${root}.tar`, ...readdirSync(root)]);
  return `${root}.tar`;
}

function createCgroups({ cgroup }: Host): void {
  for (const controller of readdirSync(CGROUP_ROOT))
    mkdirSync(join(CGROUP_ROOT, controller, cgroup), { recursive: true });
  const cpuset = join(CGROUP_ROOT, "cpuset");
  for (const file of ["cpuset.cpus", "cpuset.mems"])
    writeFileSync(join(cpuset, cgroup, file), readFileSync(join(cpuset, file)));
}

function writeKubeletConfig({ cgroup }: Host, directory: string): void {
  const config = {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    cgroupRoot: cgroup,
    oomScoreAdj: 0,
    failSwapOn: false,
    imageGCHighThresholdPercent: 100,
    evictionHard: { "memory.available": "1Mi" },
    volumePluginDir: "/var/lib/volume-plugins",
  };
  writeFileSync(join(directory, "kubelet.json"), JSON.stringify(config));
}

function writeNetworkConfig(directory: string, subnet: string): void {
  const bridge = { type: "bridge", isDefaultGateway: true, ipam: { type: "host-local", subnet } };
  const config = { cniVersion: "0.4.0", name: "pods", plugins: [bridge] };
  mkdirSync(join(directory, "cni"));
  writeFileSync(join(directory, "cni", "pods.conflist"), JSON.stringify(config));
}

function writeContainerdConfig(directory: string): string {
  const path = join(directory, "containerd.toml");
  const lines = [
    "version = 2",
    'disabled_plugins = ["io.containerd.internal.v1.opt"]',
    '[plugins."io.containerd.grpc.v1.cri"]',
    'sandbox_image = "docker.io/library/pause:latest"',
    "restrict_oom_score_adj = true",
    "disable_apparmor = true",
    `cni = { bin_dir = "${CNI_DIRECTORY}", conf_dir = "${join(directory, "cni")}" }`,
  ];
  writeFileSync(path, lines.join("\n"));
  return path;
}
