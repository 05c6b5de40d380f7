// One side of the comparison: a host on which either docker compose or Kvorum runs the project.
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { DockerClient, parseDockerHost } from "../../../../src/lib/docker-client/index.ts";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { kvorum } from "../../../unit/cli/support.ts";
import { engineProgram } from "../daemon.ts";
import { FAST_ELECTION_HCL, Host, type HostOptions } from "../host.ts";
import { IMAGE } from "./scenario.ts";

/** A running container, with the values that it printed at its latest start. */
export interface Replica {
  readonly id: string;
  readonly pid: number;
  readonly values: Readonly<Record<string, string>>;
}

interface InspectedContainer {
  readonly State?: { readonly Pid?: number };
}

type Outcome = Awaited<ReturnType<typeof kvorum>>;

export class Site implements AsyncDisposable {
  readonly host: Host;
  readonly #composeProgram: string | undefined;
  readonly #directory: string;
  readonly #engine: DockerClient;

  /** Without `composeProgram`, the site runs Kvorum, which `adminAddress` may administer. */
  constructor(options: HostOptions, adminAddress: string, composeProgram?: string) {
    this.host = new Host({
      ...options,
      // The project sends no traffic, and firewall rules slow down each start of the engine.
      engineCommand: [engineProgram(), "--iptables=false", "--ip6tables=false"],
      agentFlags: [
        `-hcl=${FAST_ELECTION_HCL}`,
        `-hcl=http_config { allow_admin_from = ["${adminAddress}/32"] }`,
      ],
    });
    this.#composeProgram = composeProgram;
    this.#directory = options.directory;
    this.#engine = new DockerClient(parseDockerHost(this.#socket), realClock);
  }

  get #socket(): string {
    return `unix://${this.#directory}/s`;
  }

  async start(imageArchive: string): Promise<void> {
    const { host } = this;
    await host.boot();
    await host.command("ip", "route", "del", "default");
    await host.startEngine();
    await host.engine("import", imageArchive, IMAGE);
    if (this.#composeProgram !== undefined) return;
    await host.startAgent();
    await host.docker("swarm", "init", "--listen-addr", host.address);
  }

  /** Writes the Compose file, and runs a command on it. */
  run(project: string, args: readonly string[]): Promise<Outcome> {
    const file = join(this.#directory, "compose.yaml");
    writeFileSync(file, project);
    const words = ["--file", file, ...args];
    const env = { DOCKER_HOST: this.#socket, DOCKER_CONFIG: this.#directory };
    const program = this.#composeProgram;
    // Running the command in this process saves the startup time of Node.
    if (program === undefined)
      return kvorum(["compose", ...words], {
        env: { ...env, KVORUM_HTTP_ADDR: `${this.host.address}:8500` },
      });
    return new Promise((resolve) => {
      const child = execFile(program, words, { env }, (_error, out, err) =>
        resolve({ code: child.exitCode ?? -1, out, err }),
      );
      child.stdin?.end();
    });
  }

  /** Lists the running replicas in the order of their numbers. Rejects while one is starting. */
  async listReplicas(): Promise<Replica[]> {
    const listed = await this.#engine.list("/containers/json");
    const containers = (listed as readonly { Id: string; Names: string[]; Command: string }[])
      .filter(({ Command }) => Command.includes("trap"))
      .sort((a, b) => String(a.Names).localeCompare(String(b.Names)));
    return Promise.all(containers.map(({ Id }) => this.#readReplica(Id)));
  }

  async startContainer(id: string): Promise<void> {
    await this.#engine.request({ method: "POST", path: `/containers/${id}/start` });
  }

  async killContainer(id: string): Promise<void> {
    await this.#engine.request({ method: "POST", path: `/containers/${id}/kill` });
  }

  async restartEngine(): Promise<void> {
    await this.host.stopEngine();
    await this.host.startEngine();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#engine[Symbol.dispose]();
    await this.host[Symbol.asyncDispose]();
  }

  async #readReplica(id: string): Promise<Replica> {
    const path = `/containers/${id}`;
    const { State: { Pid: pid = 0 } = {} }: InspectedContainer = await this.#engine.object({
      method: "GET",
      path: `${path}/json`,
    });
    const { body } = await this.#engine.request({ method: "GET", path: `${path}/logs?stdout=1` });
    const line = body
      .toString("utf8")
      .match(/service=.*/g)
      ?.at(-1);
    if (line === undefined || pid === 0)
      throw new Error(`The container ${id} has not reported yet`);
    return { id, pid, values: Object.fromEntries(line.split(" ").map((pair) => pair.split("="))) };
  }
}
