import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { Host } from "../../e2e/docker/host.ts";
import { findMissingNetworkRequirement, Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { type Failure, type SendOptions, send } from "../replay/http.ts";
import { tryParseJson } from "../replay/json.ts";
import { MODE } from "../replay/suite.ts";
import { type CliOptions, runDocker } from "./docker-cli.ts";
import type { ApiResult, CommandResult, Scenario } from "./scenario.ts";

/**
 * The expected output was recorded with Debian 12's docker.io package. Other Docker versions print
 * different text.
 */
const DOCKER = "/usr/bin/docker";
const DOCKERD = "/usr/sbin/dockerd";
const RECORDED_VERSION = "20.10.24";
const BUSYBOX = "/bin/busybox";
const SETUP_TIMEOUT_MS = 90_000;

const IDLE_COMMAND = ["sh", "-c", 'trap "exit 0" TERM INT; echo started; sleep 86400 & wait'];
const IMAGE_COMMANDS = {
  "busybox:latest": ["sh"],
  "idle:1": IDLE_COMMAND,
  "idle:2": IDLE_COMMAND,
  "idle:3": IDLE_COMMAND,
};

/**
 * Returns the missing prerequisite for replaying the recordings, or `undefined` if nothing is
 * missing.
 */
export function findMissingRequirement(): string | undefined {
  const hasDocker =
    existsSync(DOCKERD) &&
    existsSync(DOCKER) &&
    execFileSync(DOCKER, ["--version"]).includes(RECORDED_VERSION);
  if (!hasDocker) return `docker.io ${RECORDED_VERSION}, for the Swarm recordings`;
  return existsSync(BUSYBOX) ? findMissingNetworkRequirement() : "busybox-static, for an image";
}

/** Docker hosts on an isolated network, each with an engine and a Kvorum agent. */
export class Hosts {
  readonly all: readonly Host[];
  readonly directory = createTempDirectory("swarm");
  readonly cliDirectory = join(this.directory, "cli");
  readonly #network: Network;
  readonly #poweredOff = new Set<Host>();

  constructor(count: number) {
    this.#network = new Network(count, { isolated: true });
    this.all = this.#network.hosts.map(({ address, namespace }, at) => {
      const name = `h${at + 1}`;
      const engineCommand = [
        "env",
        "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1",
        DOCKERD,
        "--log-level=warn",
        `--label=rack=r${at + 1}`,
      ];
      return new Host({
        name,
        address,
        namespace,
        directory: join(this.directory, name),
        engineCommand,
        // Swarm has no volume keeper. It starts a moment after a task, so lists of containers would
        // differ from the recordings only sometimes.
        agentFlags: ["-hcl=protect_idle_volumes = false"],
      });
    });
    mkdirSync(this.cliDirectory);
  }

  async start(): Promise<void> {
    const archive = this.#createRootFilesystem();
    await Promise.all(
      this.all.map(async (host) => {
        await host.start();
        for (const [image, command] of Object.entries(IMAGE_COMMANDS))
          await host.engine("import", "-c", `CMD ${JSON.stringify(command)}`, archive, image);
      }),
    );
  }

  async stop(): Promise<void> {
    await Promise.all(this.all.map((host) => host[Symbol.asyncDispose]()));
    this.#network[Symbol.dispose]();
    removeDirectory(this.directory);
  }

  find(name: string): Host {
    const host = this.all.find((each) => each.name === name);
    assert(host !== undefined, `no host ${name}`);
    return host;
  }

  docker(
    host: Host,
    args: readonly string[],
    options: Partial<CliOptions> = {},
  ): Promise<CommandResult | Failure> {
    return runDocker(args, {
      program: DOCKER,
      socket: this.#socket(host),
      directory: this.cliDirectory,
      timeoutMs: SETUP_TIMEOUT_MS,
      ...options,
    });
  }

  /** Runs a docker command that must succeed, and returns its output. */
  async mustRun(host: Host, ...args: readonly string[]): Promise<string> {
    const result = await this.docker(host, args);
    assert(
      "exit" in result && result.exit === 0,
      `docker ${args.join(" ")} on ${host.name}: ${JSON.stringify(result)}`,
    );
    return result.out.trim();
  }

  async request(host: Host, options: SendOptions): Promise<ApiResult | Failure> {
    const response = await send({ ...options, socketPath: this.#socket(host), agent: false });
    if ("error" in response) return response;
    const text = response.body.toString();
    return { ...response, text, json: tryParseJson(text) };
  }

  /** Injects a host failure or recovery, such as `kill h2` or `start h2`. */
  async inject(event: string): Promise<void> {
    const [action, name = ""] = event.split(" ");
    const host = this.find(name);
    if (action === "cut" || action === "heal")
      return this.#network.setLink(this.all.indexOf(host), action === "cut" ? "down" : "up");
    if (action === "restart") {
      await host.stopAgent();
      await host.stopEngine();
    }
    if (action !== "start") {
      await host.kill();
      this.#poweredOff.add(host);
    }
    if (action !== "kill") {
      await host.start();
      this.#poweredOff.delete(host);
    }
  }

  /** Cleans up after the previous scenario, and creates the swarm that the next scenario needs. */
  async reset({ swarm = true, managers = 1 }: Scenario): Promise<void> {
    for (const host of [...this.#poweredOff]) await this.inject(`start ${host.name}`);
    for (const host of this.all.toReversed()) {
      const state = await this.mustRun(host, "info", "--format", "{{.Swarm.LocalNodeState}}");
      if (state !== "inactive") await this.mustRun(host, "swarm", "leave", "--force");
    }
    await Promise.all(this.all.map(cleanEngine));
    if (!swarm) return;

    const leader = this.find("h1");
    await this.mustRun(leader, "swarm", "init", "--advertise-addr", leader.address);
    for (const [at, host] of this.all.entries()) {
      if (host === leader) continue;
      const token = await this.mustRun(
        leader,
        "swarm",
        "join-token",
        "-q",
        at < managers ? "manager" : "worker",
      );
      await this.mustRun(
        host,
        "swarm",
        "join",
        "--advertise-addr",
        host.address,
        "--token",
        token,
        `${leader.address}:2377`,
      );
    }
    await until("all nodes are ready", async () => {
      const nodes = await this.mustRun(
        leader,
        "node",
        "ls",
        "--format",
        "{{.Hostname}} {{.Status}}",
      );
      return this.all.every(({ name }) => nodes.includes(`${name} Ready`));
    });
  }

  /**
   * Returns the socket of Kvorum's Engine API or, when testing real Swarm mode, the socket of the
   * Docker daemon.
   */
  #socket(host: Host): string {
    return join(this.directory, host.name, MODE === "replay" ? "a" : "s");
  }

  #createRootFilesystem(): string {
    const root = join(this.directory, "rootfs");
    for (const name of ["bin", "tmp"]) mkdirSync(join(root, name), { recursive: true });
    copyFileSync(BUSYBOX, join(root, "bin", "busybox"));
    const applets = execFileSync(BUSYBOX, ["--list"], { encoding: "utf8" }).trim().split("\n");
    for (const applet of applets)
      if (applet !== "busybox") symlinkSync("busybox", join(root, "bin", applet));
    execFileSync("tar", ["-C", root, "-cf", `${root}.tar`, "."]);
    return `${root}.tar`;
  }
}

async function cleanEngine(host: Host): Promise<void> {
  await until(`${host.name} has no containers`, async () => {
    const containers = await host.engine("ps", "--all", "--quiet");
    if (containers !== "")
      await host.engine("rm", "--force", "--volumes", ...containers.split("\n"));
    return containers === "";
  });
  for (const kind of ["volume", "network"]) await host.engine(kind, "prune", "--force");
}
