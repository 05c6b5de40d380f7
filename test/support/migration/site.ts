import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Api } from "../api.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../processes.ts";
import { findPeerProgram, PROGRAM } from "../programs.ts";
import { until } from "../until.ts";

export const CONSUL = findPeerProgram("usr/bin/consul") ?? "consul-1.8.7-from-scripts/peers";
export const ROOT_TOKEN = "11111111-1111-4111-8111-111111111111";

interface CommandResult {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** A machine with its own loopback address and Consul's default ports. */
export class Host {
  readonly name: string;
  readonly ip: string;
  readonly configDir: string;
  readonly consulDataDir: string;
  readonly kvorumDataDir: string;
  /** Plain HTTP with the management token. */
  readonly api: Api;
  consul: RunningProgram | undefined;
  kvorum: RunningProgram | undefined;
  readonly #site: Site;

  constructor(site: Site, name: string, ip: string) {
    this.#site = site;
    this.name = name;
    this.ip = ip;
    this.configDir = site.path(`${name}/consul.d`);
    this.consulDataDir = site.path(`${name}/consul`);
    this.kvorumDataDir = site.path(`${name}/kvorum`);
    this.api = new Api(ip);
    this.api.token = ROOT_TOKEN;
    mkdirSync(this.configDir, { recursive: true });
  }

  get env(): Record<string, string> {
    return { CONSUL_HTTP_ADDR: `${this.ip}:8500`, CONSUL_HTTP_TOKEN: ROOT_TOKEN };
  }

  /** Writes a file to the configuration directory that both programs read. */
  configure(name: string, config: object): void {
    writeFileSync(join(this.configDir, `${name}.json`), JSON.stringify(config));
  }

  startConsul(): RunningProgram {
    const args = ["agent", `-config-dir=${this.configDir}`];
    this.consul = this.#site.spawn(`consul-${this.name}`, CONSUL, args);
    return this.consul;
  }

  /** Starts Kvorum with Consul's configuration, its own data directory and `config`. */
  startKvorum(config: object = {}): RunningProgram {
    const file = this.#site.path(`${this.name}/migration.json`);
    writeFileSync(file, JSON.stringify({ data_dir: this.kvorumDataDir, ...config }));
    const args = ["agent", `-config-dir=${this.configDir}`, `-config-file=${file}`];
    this.kvorum = this.#site.spawn(`kvorum-${this.name}`, PROGRAM, args);
    return this.kvorum;
  }

  /** Runs a command against this host's agent. `command` is split at spaces. */
  run(program: string, command: string): Promise<CommandResult> {
    const env = { PATH: process.env["PATH"], HOME: this.#site.directory, ...this.env };
    const options = { cwd: this.#site.directory, env: { ...env, CHECKPOINT_DISABLE: "1" } };
    return new Promise((resolve) => {
      execFile(program, command.split(" "), options, (error, stdout, stderr) =>
        resolve({ status: error === null ? 0 : Number(error.code ?? -1), stdout, stderr }),
      );
    });
  }

  /** Runs a command that must succeed, and returns its output. */
  async output(program: string, command: string): Promise<string> {
    const { status, stdout, stderr } = await this.run(program, command);
    assert.equal(status, 0, `${command}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Returns the stopped Kvorum agent's registrations to Consul's data directory. */
  exportToConsul(): Promise<string> {
    const flags = `-data-dir=${this.kvorumDataDir} -consul-data-dir=${this.consulDataDir}`;
    return this.output(PROGRAM, `migrate export ${flags}`);
  }

  async get<T>(path: string): Promise<T> {
    return (await this.api.json("GET", `/v1/${path}`, { timeoutMs: 60_000 })) as T;
  }

  async put<T = { ID: string }>(path: string, body: unknown = {}): Promise<T> {
    const options = { body: JSON.stringify(body), timeoutMs: 60_000 };
    const response = await this.api.request("PUT", `/v1/${path}`, options);
    assert.equal(response.status, 200, `PUT ${path} on ${this.name}: ${response.body}`);
    return JSON.parse(String(response.body) || "null");
  }

  async waitUntilServing(): Promise<void> {
    const read = () => this.get("acl/token/self?consistent");
    await until(`${this.name} reaches a leader`, read, undefined, 200);
  }
}

/** A Consul datacenter with ACLs, TLS and gossip encryption. Use it only inside `inNamespace`. */
export class Site implements AsyncDisposable {
  readonly directory = createTempDirectory("migration");
  readonly servers: readonly Host[];
  readonly clients: readonly Host[];
  /** Hosts with a server's configuration, on which nothing is started. */
  readonly spares: readonly Host[];
  readonly #programs = new Map<string, RunningProgram>();

  constructor({ servers = 3, clients = 3, spares = 3 } = {}) {
    const create = (prefix: string, base: number, length: number): Host[] =>
      Array.from({ length }, (_, at) => new Host(this, prefix + (at + 1), `127.0.0.${base + at}`));
    this.servers = create("s", 11, servers);
    this.clients = create("c", 21, clients);
    this.spares = create("k", 31, spares);
  }

  get hosts(): readonly Host[] {
    return [...this.servers, ...this.clients, ...this.spares];
  }

  host(name: string): Host {
    return this.hosts.find((host) => host.name === name) ?? assert.fail(`No host ${name}`);
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  /** Starts a program with a log of its own, and stops it when the site is disposed of. */
  spawn(name: string, command: string, args: readonly string[], env = {}): RunningProgram {
    const logName = `${this.#programs.size}-${name}.log`;
    const program = new RunningProgram({
      command,
      args,
      logFile: this.path(logName),
      env: { CHECKPOINT_DISABLE: "1", HOME: this.directory, ...env },
    });
    this.#programs.set(logName, program);
    return program;
  }

  /** Starts Consul, and waits until all agents are in the catalog. */
  async start(): Promise<void> {
    const first = this.host("s1");
    await first.output(CONSUL, "tls ca create");
    const addresses = this.hosts.map(({ ip }) => `-additional-ipaddress=${ip}`).join(" ");
    for (const role of ["server", "client"])
      await first.output(CONSUL, `tls cert create -${role} ${addresses}`);
    const encrypt = randomBytes(32).toString("base64");
    for (const host of this.hosts) host.configure("agent", { ...this.#buildConfig(host), encrypt });
    for (const group of [this.servers, this.clients]) {
      for (const host of group) host.startConsul();
      for (const host of group)
        await until(`${host.name} is in the catalog`, async () => {
          const checks = await host.get<{ CheckID: string }[]>(`health/node/${host.name}`);
          return checks.some(({ CheckID }) => CheckID === "serfHealth");
        });
    }
    // Each agent starts in legacy ACL mode, in which it refuses this request.
    for (const host of [...this.servers, ...this.clients]) await host.waitUntilServing();
  }

  /** Runs `test`, and prints the end of every log if it fails. */
  async printLogsOnFailure(test: () => Promise<void>, lines = 15): Promise<void> {
    try {
      await test();
    } catch (error) {
      for (const [name, program] of this.#programs)
        console.error(`--- ${name}\n${program.log().split("\n").slice(-lines).join("\n")}`);
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#programs.values()].map((program) => program.kill()));
    for (const host of this.hosts) host.api.close();
    removeDirectory(this.directory);
  }

  #buildConfig(host: Host): object {
    const server = !this.clients.includes(host);
    const certificate = this.path(`dc1-${server ? "server" : "client"}-consul-0`);
    const peers = this.spares.includes(host) ? this.spares : this.servers;
    return {
      node_name: host.name,
      server,
      ...(server && { bootstrap_expect: peers.length }),
      // A single server has no election to lose, so it need not wait for one.
      ...(peers.length === 1 && { performance: { raft_multiplier: 1 } }),
      retry_join: this.servers.map(({ ip }) => ip),
      retry_interval: "1s",
      bind_addr: host.ip,
      client_addr: host.ip,
      data_dir: host.consulDataDir,
      disable_update_check: true,
      ports: { https: 8501 },
      ca_file: this.path("consul-agent-ca.pem"),
      cert_file: `${certificate}.pem`,
      key_file: `${certificate}-key.pem`,
      verify_incoming_rpc: true,
      verify_server_hostname: true,
      verify_outgoing: true,
      acl: {
        enabled: true,
        default_policy: "deny",
        enable_token_persistence: true,
        tokens: { agent: ROOT_TOKEN, ...(server && { master: ROOT_TOKEN }) },
      },
      services: server ? [] : [{ name: "web", port: 80, token: ROOT_TOKEN }],
    };
  }
}
