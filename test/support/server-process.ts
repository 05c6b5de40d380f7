import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Api } from "./api.ts";
import { captureLogTail, printLogOnFailure } from "./log-tail.ts";
import { RunningProgram } from "./processes.ts";
import { until } from "./until.ts";

export interface ServerOptions {
  readonly program: string;
  readonly name: string;
  readonly address: string;
  /** Directory for the server's configuration, log and data. */
  readonly directory: string;
  /** Overrides for the default test configuration. */
  readonly config?: Readonly<Record<string, unknown>>;
  readonly flags?: readonly string[];
  readonly namespace?: string | undefined;
  /** Overrides for the environment inherited from the test process. */
  readonly env?: Readonly<Record<string, string>>;
}

/** A server that runs as a child process and can be restarted with the same data. */
export class ServerProcess {
  readonly name: string;
  readonly directory: string;
  /** The executable for the next start. */
  executable: string;
  #address: string;
  #api: Api;
  #program: RunningProgram | undefined;
  readonly #options: ServerOptions;

  constructor(options: ServerOptions) {
    this.#options = options;
    this.name = options.name;
    this.executable = options.program;
    this.directory = options.directory;
    this.#address = options.address;
    this.#api = new Api(options.address);
    mkdirSync(this.dataDirectory, { recursive: true });
  }

  get address(): string {
    return this.#address;
  }

  /** The server's RPC address, as `ip:port`. */
  get serverAddress(): string {
    return `${this.#address}:8300`;
  }

  get api(): Api {
    return this.#api;
  }

  /** The configured management token, or else the token of `api`. */
  get token(): string {
    const acl = this.#options.config?.["acl"] as { tokens?: Record<string, string> } | undefined;
    return acl?.tokens?.["master"] ?? acl?.tokens?.["initial_management"] ?? this.#api.token;
  }

  get dataDirectory(): string {
    return join(this.#options.directory, "data");
  }

  get process(): RunningProgram {
    if (this.#program === undefined) throw new Error(`${this.name} was never started`);
    return this.#program;
  }

  get running(): boolean {
    return this.#program?.running ?? false;
  }

  /** Sets the address for the next start. */
  moveTo(address: string): void {
    this.#api.close();
    this.#address = address;
    this.#api = new Api(address);
  }

  /** Starts the server with its existing data. `flags` apply to this start only. */
  start(flags: readonly string[] = []): void {
    mkdirSync(this.dataDirectory, { recursive: true });
    const config = {
      node_name: this.name,
      server: true,
      data_dir: this.dataDirectory,
      bind_addr: this.#address,
      client_addr: this.#address,
      disable_update_check: true,
      log_level: "info",
      ...this.#options.config,
    };
    const file = join(this.#options.directory, "config.json");
    writeFileSync(file, JSON.stringify(config, undefined, 2));
    printLogOnFailure(this.directory, this.name, () => this.logTail());
    this.#program = new RunningProgram({
      command: this.executable,
      args: ["agent", `-config-file=${file}`, ...(this.#options.flags ?? []), ...flags],
      logFile: join(this.#options.directory, "log"),
      namespace: this.#options.namespace,
      ...(this.#options.env === undefined ? {} : { env: this.#options.env }),
    });
  }

  /** Waits until the server responds over HTTP, whether or not there is a leader. */
  async waitForHttp(timeoutMs = 60_000): Promise<void> {
    await until(
      `${this.name} responds`,
      async () => {
        if (!this.running) throw new Error(`${this.name} exited unexpectedly:\n${this.logTail()}`);
        return (
          (await this.api.request("GET", "/v1/status/leader", { timeoutMs: 2_000 })).status > 0
        );
      },
      timeoutMs,
      20,
    );
  }

  async kill(): Promise<void> {
    await this.#program?.kill();
    captureLogTail(this.directory);
    this.#api.close();
  }

  async stop(): Promise<number | null> {
    const code = this.running ? await this.process.terminate() : null;
    this.#api.close();
    return code;
  }

  /** Suspends the process with SIGSTOP, simulating heavy swapping or a VM migration. */
  freeze(): void {
    this.process.signal("SIGSTOP");
  }

  thaw(): void {
    this.process.signal("SIGCONT");
  }

  logTail(lines = 25): string {
    const file = join(this.#options.directory, "log");
    return existsSync(file)
      ? readFileSync(file, "utf8").split("\n").slice(-lines).join("\n")
      : "(no log)";
  }
}
