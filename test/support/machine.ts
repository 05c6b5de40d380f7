import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { runCli } from "../../src/cli/main.ts";
import { RunningProgram } from "./processes.ts";
import { PROGRAM } from "./programs.ts";
import { until } from "./until.ts";

export interface MachineOptions {
  readonly name: string;
  /** The agent's loopback address, which no other agent uses. */
  readonly address: string;
  /** The directory that holds the agent's configuration, log and data. */
  readonly directory: string;
  readonly env?: Readonly<Record<string, string>>;
}

export interface CommandResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/**
 * An agent process that starts outside any cluster, and the CLI that an operator runs against it.
 */
export class Machine {
  readonly name: string;
  readonly address: string;
  readonly dataDir: string;
  /** The ACL token that commands use. */
  token = "";
  /** Merged into the configuration file on each start and reload. */
  settings: Record<string, unknown> = { engine: "none" };
  readonly #options: MachineOptions;
  #program: RunningProgram | undefined;

  constructor(options: MachineOptions) {
    this.#options = options;
    this.name = options.name;
    this.address = options.address;
    this.dataDir = join(options.directory, "data");
    mkdirSync(options.directory, { recursive: true });
  }

  get program(): RunningProgram {
    assert.ok(this.#program !== undefined, `${this.name} was never started`);
    return this.#program;
  }

  get running(): boolean {
    return this.#program?.running ?? false;
  }

  /** Starts the process without waiting for it. */
  spawn(): RunningProgram {
    const args = ["agent", `-config-file=${this.#writeConfig()}`, "-enable-process-tasks"];
    this.#program = new RunningProgram({
      command: PROGRAM,
      args,
      logFile: join(this.#options.directory, "log"),
      env: this.#options.env ?? {},
    });
    return this.#program;
  }

  /**
   * Starts the process and waits until the agent is running. The agent may still be locked when
   * this returns.
   */
  async start(): Promise<void> {
    const offset = this.#program?.log().length ?? 0;
    const program = this.spawn();
    await until(
      `${this.name} has started`,
      () => !program.running || program.log().includes("agent running!", offset),
    );
    assert.ok(program.running, `${this.name} failed to start:\n${program.log().slice(offset)}`);
  }

  async reload(settings: Record<string, unknown>): Promise<void> {
    this.settings = settings;
    this.#writeConfig();
    await this.run(["reload"]);
  }

  async stop(): Promise<void> {
    await this.#program?.terminate();
  }

  async kill(): Promise<void> {
    await this.#program?.kill();
  }

  /** Runs a CLI command in this process, which is much cheaper than spawning one. */
  async try(argv: readonly string[], input = ""): Promise<CommandResult> {
    let [out, err] = ["", ""];
    const code = await runCli(argv, {
      env: { KVORUM_HTTP_ADDR: `${this.address}:8500`, KVORUM_HTTP_TOKEN: this.token },
      write: (text) => {
        out += Buffer.from(text).toString();
      },
      print: (line) => {
        out += `${line}\n`;
      },
      error: (line) => {
        err += `${line}\n`;
      },
      input: async () => Buffer.from(input),
      onInterrupt: () => ({ [Symbol.dispose]: () => undefined }),
    });
    return { code, out, err };
  }

  /** Runs a CLI command that must succeed, and returns its trimmed output. */
  async run(argv: readonly string[], input = ""): Promise<string> {
    const { code, out, err } = await this.try(argv, input);
    assert.equal(code, 0, `${this.name}: kvorum ${argv.join(" ")}: ${err}`);
    return out.trim();
  }

  /** Runs a CLI command that must succeed, and returns its output lines in sorted order. */
  async lines(argv: readonly string[]): Promise<readonly string[]> {
    return (await this.run(argv)).split("\n").sort();
  }

  /** Initializes a secure cluster, and saves the management token for later commands. */
  async init(): Promise<void> {
    const output = await this.run(["init", "--listen-addr", this.address]);
    this.token = /KVORUM_HTTP_TOKEN=(\S+)/.exec(output)?.[1] ?? "";
  }

  /** Joins the cluster of `manager`, and copies the manager's ACL token for later commands. */
  async join(manager: Machine, role: "manager" | "worker"): Promise<void> {
    const joinToken = await manager.run(["swarm", "join-token", "-q", role]);
    await this.run([
      "swarm",
      "join",
      "--listen-addr",
      this.address,
      "--token",
      joinToken,
      `${manager.address}:2377`,
    ]);
    this.token = manager.token;
  }

  /** Returns `inactive`, `pending`, `active` or `locked`. */
  async state(): Promise<string> {
    const response = await fetch(`http://${this.address}:8500/v1/engine/info`, {
      headers: { Connection: "close" },
    });
    return ((await response.json()) as { readonly Swarm: { readonly LocalNodeState: string } })
      .Swarm.LocalNodeState;
  }

  /** Returns the files in the data directory that contain one of the secrets in plain text. */
  findPlaintext(secrets: readonly string[]): readonly string[] {
    return [...readTree(this.dataDir)].flatMap(([path, content]) =>
      secrets.some((secret) => content.includes(secret)) ? [path] : [],
    );
  }

  #writeConfig(): string {
    const path = join(this.#options.directory, "config.json");
    const base = {
      node_name: this.name,
      data_dir: this.dataDir,
      bind_addr: this.address,
      client_addr: this.address,
      ports: { dns: -1 },
    };
    writeFileSync(path, JSON.stringify({ ...base, ...this.settings }));
    return path;
  }
}

/** Returns the content of every regular file below a directory, by relative path. */
export function readTree(directory: string): ReadonlyMap<string, Buffer> {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) =>
    entry.isFile(),
  );
  const paths = files.map((entry) => join(entry.parentPath, entry.name)).sort();
  return new Map(paths.map((path) => [relative(directory, path), readFileSync(path)]));
}

/** Returns the unlock key in a command's output, or an empty string. */
export function findUnlockKey(output: string): string {
  return /SWMKEY-1-\S+/.exec(output)?.[0] ?? "";
}
