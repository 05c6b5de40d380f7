import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { RunningProgram } from "../../../../support/processes.ts";
import { findPeerProgram } from "../../../../support/programs.ts";
import { until } from "../../../../support/until.ts";

const run = promisify(execFile);

/** Path of the real Consul 1.8.7; `undefined` when it is not installed. */
export const CONSUL = findPeerProgram("usr/bin/consul");

/** A real Consul agent on its own address. */
export class ConsulAgent implements AsyncDisposable {
  readonly name: string;
  readonly host: string;
  readonly #process: RunningProgram;

  private constructor(name: string, host: string, process: RunningProgram) {
    this.name = name;
    this.host = host;
    this.#process = process;
  }

  static async start(options: {
    readonly name: string;
    readonly host: string;
    readonly directory: string;
    readonly args: readonly string[];
  }): Promise<ConsulAgent> {
    const { name, host, directory, args } = options;
    const common = [
      "agent",
      `-node=${name}`,
      `-bind=${host}`,
      `-client=${host}`,
      `-data-dir=${join(directory, name)}`,
      "-log-level=debug",
    ];
    const agent = new ConsulAgent(
      name,
      host,
      new RunningProgram({
        command: CONSUL ?? "",
        args: [...common, ...args],
        logFile: join(directory, `${name}.log`),
      }),
    );
    await until(`consul ${name} responds`, () => agent.get("/v1/agent/self"));
    return agent;
  }

  async get(path: string): Promise<unknown> {
    const response = await fetch(`http://${this.host}:8500${path}`);
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
    return response.json();
  }

  async put(path: string, body = ""): Promise<unknown> {
    const response = await fetch(`http://${this.host}:8500${path}`, { method: "PUT", body });
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
    const text = await response.text();
    return text === "" ? undefined : (JSON.parse(text) as unknown);
  }

  /** Status by name: 1 alive, 2 leaving, 3 left, 4 failed. */
  async statuses(pool: "lan" | "wan" = "lan"): Promise<ReadonlyMap<string, number>> {
    const members = (await this.get(`/v1/agent/members${pool === "wan" ? "?wan=1" : ""}`)) as {
      Name: string;
      Status: number;
    }[];
    return new Map(members.map(({ Name, Status }) => [Name, Status]));
  }

  /** Runs a `consul` command against this agent and returns its output. */
  async command(...args: readonly string[]): Promise<string> {
    const [name = "", ...rest] = args;
    return (await run(CONSUL ?? "", [name, `-http-addr=http://${this.host}:8500`, ...rest])).stdout;
  }

  log(): string {
    return this.#process.log();
  }

  signal(name: NodeJS.Signals): void {
    this.#process.signal(name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
  }

  async kill(): Promise<void> {
    await this.#process.kill();
  }
}
