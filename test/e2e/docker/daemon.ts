import { execFile, execFileSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { copyFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { RunningProgram } from "../../support/processes.ts";
import { findCurrentProgram, findPeerProgram } from "../../support/programs.ts";
import { until, untilSucceeds } from "../../support/until.ts";

const DOCKERD = "usr/sbin/dockerd";
const DOCKER = "usr/bin/docker";
const BUSYBOX = "/bin/busybox";
/**
 * Timeout of one docker command. Allows for ten containers starting concurrently on a slow machine.
 */
const DOCKER_TIMEOUT_MS = 120_000;

/**
 * Returns the missing prerequisite for running Docker daemons with a cluster store, or `undefined`.
 */
export function missingForDocker(): string | undefined {
  const network = findMissingNetworkRequirement();
  if (network !== undefined) return network;
  if (findPeerProgram(DOCKERD) === undefined || findPeerProgram(DOCKER) === undefined)
    return "dockerd 20.10.5, the last version with --cluster-store";
  for (const path of ["/usr/bin/containerd", "/usr/sbin/runc"])
    if (!existsSync(path)) return `${path}, for dockerd`;
  return existsSync(BUSYBOX) ? undefined : "busybox-static, for an image";
}

/** Returns the missing prerequisite for running any Docker Engine, or `undefined`. */
export function missingForEngine(): string | undefined {
  const network = findMissingNetworkRequirement();
  if (network !== undefined) return network;
  if (!existsSync(engineProgram())) return "dockerd, from scripts/peers";
  return existsSync(BUSYBOX) ? undefined : "busybox-static, for an image";
}

/**
 * Returns the dockerd that test hosts run, by default a current one with the containerd image
 * store. `KVORUM_TEST_ENGINE` is either `old` or the path of another dockerd.
 */
export function engineProgram(): string {
  const selected = process.env["KVORUM_TEST_ENGINE"];
  if (selected === "old") return oldEngineProgram();
  return selected || (findCurrentProgram("engine", "dockerd") ?? "");
}

/** Returns dockerd 20.10, which has the classic image store. */
export function oldEngineProgram(): string {
  return findPeerProgram(DOCKERD) ?? `/${DOCKERD}`;
}

/**
 * Runs the docker CLI against `host` (in `DOCKER_HOST` format) and returns its trimmed output.
 * Throws on a non-zero exit code.
 */
export async function docker(host: string, args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(
    findPeerProgram(DOCKER) ?? `/${DOCKER}`,
    ["-H", host, ...args],
    { encoding: "utf8", timeout: DOCKER_TIMEOUT_MS },
  );
  return stdout.trimEnd();
}

export interface DaemonOptions {
  readonly name: string;
  readonly address: string;
  readonly namespace: string;
  /**
   * The daemon's state directory. Keep the path short, because Unix socket paths under it have a
   * length limit.
   */
  readonly directory: string;
  /** The `ip:port` of the cluster store. If unset, containers use a local bridge. */
  readonly store?: string;
  /** CIDR of registries that are accessed without TLS. */
  readonly plainRegistries?: string;
  /** Publishes ports through docker-proxy, because the daemon writes no firewall rules. */
  readonly publishesPorts?: boolean;
}

/**
 * A Docker daemon in its own network, mount, PID and UTS namespaces. The daemon is PID 1, so its
 * containers, shims and mounts go away when it exits.
 */
export class Daemon implements AsyncDisposable {
  readonly name: string;
  readonly address: string;
  readonly #options: DaemonOptions;
  #program: RunningProgram | undefined;

  constructor(options: DaemonOptions) {
    this.#options = options;
    this.name = options.name;
    this.address = options.address;
    mkdirSync(options.directory, { recursive: true });
  }

  /** Starts the daemon and waits until it responds. */
  async start(): Promise<void> {
    const { directory, name, namespace, store, address, plainRegistries } = this.#options;
    rmSync(join(directory, "x"), { recursive: true, force: true });
    const daemon = [
      ...[
        store === undefined ? engineProgram() : oldEngineProgram(),
        "--data-root",
        join(directory, "d"),
        "--exec-root",
        join(directory, "x"),
        "-H",
        this.host,
        "-p",
        join(directory, "x.pid"),
      ],
      ...[
        `--userland-proxy=${this.#options.publishesPorts === true}`,
        "--cgroup-parent",
        this.#cgroup,
        "--log-level",
        "warn",
      ],
      ...storeOptions(store, address),
      ...(plainRegistries === undefined ? [] : ["--insecure-registry", plainRegistries]),
    ];
    rmSync(join(directory, "x.pid"), { force: true });
    // The host is its own name server, so the lookups of a pull never leave the test network.
    const resolverFile = join(directory, "resolv.conf");
    writeFileSync(resolverFile, `nameserver ${address}\n`);
    const prepare = [
      'hostname "$0"',
      "mount --make-rprivate /",
      'mount --bind "$1" /etc/resolv.conf',
      "mount -t tmpfs tmpfs /run",
      "shift",
      'exec "$@"',
    ].join(" && ");
    this.#program = new RunningProgram({
      command: "unshare",
      args: [
        "--mount",
        "--pid",
        "--uts",
        "--fork",
        "--mount-proc",
        "--kill-child=KILL",
        "sh",
        "-c",
        prepare,
        name,
        resolverFile,
        ...daemon,
      ],
      logFile: join(directory, "log"),
      namespace,
      // Enable the overlay driver's compatibility mode for old kernels. Otherwise this Docker build
      // sometimes connects to the cluster store from a container's namespace.
      env: { _OVERLAY_HOST_MODE: "1" },
    });
    await until(
      `${name} responds`,
      async () => (await this.docker("version", "--format", "{{.Server.Version}}")) !== "",
      120_000,
      100,
    );
  }

  /** Kills the daemon and everything it started, simulating a power failure. */
  async kill(): Promise<void> {
    await this.#program?.killNamespace();
  }

  /** The daemon's address in `DOCKER_HOST` format. */
  get host(): string {
    return `unix://${this.socket}`;
  }

  get socket(): string {
    return join(this.#options.directory, "s");
  }

  get #cgroup(): string {
    return `/kvorum-test-${this.#options.namespace}`;
  }

  docker(...args: readonly string[]): Promise<string> {
    return docker(this.host, args);
  }

  async networks(): Promise<readonly string[]> {
    return (await this.docker("network", "ls", "--format", "{{.Name}}")).split("\n");
  }

  /**
   * Creates an overlay network, retrying on failure. An attempt that reports failure may still have
   * created the network.
   */
  async createOverlay(name: string, subnet: string): Promise<void> {
    await until(`network ${name} is created`, async () => {
      if (!(await this.networks()).includes(name))
        await this.docker("network", "create", "-d", "overlay", "--subnet", subnet, name);
      return true;
    });
  }

  /**
   * Starts an idle container on a network and returns its IP address. Cleans up failed attempts
   * before retrying.
   */
  async startContainer(name: string, network: string): Promise<string> {
    await untilSucceeds(
      `container ${name} starts`,
      async () => {
        try {
          return await this.docker(
            "run",
            "-d",
            "--name",
            name,
            "--net",
            network,
            "busybox",
            "sleep",
            "3600",
          );
        } catch (error) {
          // there may be nothing to remove
          await this.docker("rm", "-f", name).catch(() => undefined);
          throw error;
        }
      },
      120_000,
      500,
    );
    return this.docker(
      "inspect",
      "-f",
      `{{(index .NetworkSettings.Networks "${network}").IPAddress}}`,
      name,
    );
  }

  log(): string {
    return this.#program?.log() ?? "";
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await removeCgroups(this.#cgroup);
  }
}

/** Removes the `--cgroup-parent` cgroups of an engine that has exited. */
export async function removeCgroups(parent: string): Promise<void> {
  const mounts = "/sys/fs/cgroup";
  for (const path of [mounts, ...readdirSync(mounts).map((name) => join(mounts, name))]) {
    const own = join(path, parent);
    // a leftover empty cgroup is harmless
    if (existsSync(own))
      await until("the cgroup is empty", () => removeCgroup(own), 5_000).catch(() => undefined);
  }
}

function storeOptions(store: string | undefined, address: string): readonly string[] {
  if (store === undefined) return ["--iptables=false", "--ip6tables=false"];
  return [
    ...[
      "--bridge=none",
      `--cluster-store=consul://${store}`,
      `--cluster-advertise=${address}:2376`,
    ],
    ...["--cluster-store-opt", "discovery.heartbeat=5", "--cluster-store-opt", "discovery.ttl=20"],
  ];
}

/** Builds a `docker import` archive that contains only busybox. */
export async function buildBusyboxArchive(target: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "kv-image-"));
  mkdirSync(join(directory, "bin"));
  mkdirSync(join(directory, "tmp"));
  await copyFile(BUSYBOX, join(directory, "bin", "busybox"));
  const applets = execFileSync(BUSYBOX, ["--list"], { encoding: "utf8" }).trim().split("\n");
  for (const applet of applets)
    if (applet !== "busybox") symlinkSync("busybox", join(directory, "bin", applet));
  execFileSync("tar", ["-C", directory, "-cf", target, "."]);
  rmSync(directory, { recursive: true });
}

function removeCgroup(path: string): boolean {
  for (const entry of readdirSync(path, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(join(path, entry.name));
  rmdirSync(path);
  return true;
}
