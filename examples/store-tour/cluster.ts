// Runs the tour's agents as child processes, each on its own loopback address.
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Client } from "kvorum";

const PROGRAM = fileURLToPath(new URL("bin/kvorum", import.meta.resolve("kvorum/package.json")));
const TIMEOUT_MS = 90_000;

/** Three servers and a client agent, with ACLs. An agent is identified by its address. */
export class Cluster implements AsyncDisposable {
  readonly servers: readonly string[];
  readonly clientAgent: string;
  readonly #token = randomUUID();
  readonly #directory = mkdtempSync(join(tmpdir(), "store-tour-"));
  readonly #processes = new Map<string, ChildProcess>();

  constructor(network: string) {
    this.servers = [1, 2, 3].map((host) => `${network}.${host}`);
    this.clientAgent = `${network}.4`;
    for (const address of [...this.servers, this.clientAgent]) this.start(address);
    process.once("exit", () => {
      for (const child of this.#processes.values()) child.kill("SIGKILL");
      rmSync(this.#directory, { recursive: true, maxRetries: 5 });
    });
  }

  start(address: string): void {
    const isServer = address !== this.clientAgent;
    const tokens = { initial_management: this.#token, agent: this.#token };
    const settings = {
      node_name: `agent-${address.split(".").at(-1)}`,
      data_dir: join(this.#directory, address),
      bind_addr: address,
      client_addr: address,
      retry_join: this.servers,
      retry_interval: "1s",
      performance: { raft_multiplier: 1 },
      acl: { enabled: true, default_policy: "allow", tokens },
      ...(isServer ? { server: true, bootstrap_expect: 3 } : { enable_external_checks: true }),
    };
    const file = join(this.#directory, `${address}.json`);
    writeFileSync(file, JSON.stringify(settings));
    const args = ["agent", `-config-file=${file}`];
    this.#processes.set(address, spawn(PROGRAM, args, { stdio: ["ignore", "ignore", "inherit"] }));
  }

  async kill(address: string): Promise<void> {
    const child = this.#processes.get(address);
    if (child?.kill("SIGKILL")) await once(child, "exit");
  }

  connect(address: string): Client {
    return new Client({ address: `${address}:8500`, token: this.#token });
  }

  /** Runs a command against the client agent, and returns its output. */
  async run(token: string, command: string): Promise<string> {
    console.log(`$ kvorum ${command}`);
    const address = `${this.clientAgent}:8500`;
    const env = { ...process.env, KVORUM_HTTP_ADDR: address, KVORUM_HTTP_TOKEN: token };
    return (await promisify(execFile)(PROGRAM, command.split(" "), { env })).stdout;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const address of this.#processes.keys()) await this.kill(address);
  }
}

/** Repeats `attempt` until it returns a truthy value without throwing. */
export async function until<T>(attempt: () => T | Promise<T>): Promise<NonNullable<T>> {
  let cause: unknown;
  for (const deadline = Date.now() + TIMEOUT_MS; Date.now() < deadline; await sleep(100)) {
    try {
      const result = await attempt();
      if (result) return result;
    } catch (error) {
      cause = error;
    }
  }
  throw new Error(`Timed out waiting for ${attempt}`, { cause });
}
