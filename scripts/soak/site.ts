import { execFile } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { join } from "node:path";
import { promisify } from "node:util";
import { Client } from "../../src/client.ts";
import { Network } from "../../test/support/network.ts";
import { S3_ENV, startS3Server } from "../../test/support/s3-server.ts";
import { ServerProcess } from "../../test/support/server-process.ts";
import { until, untilSucceeds } from "../../test/support/until.ts";
import { CertificateSet, getCertificateFiles, type Role, replaceFile } from "./credentials.ts";

export const HTTPS_PORT = 8501;
/** How long the cluster may take to start, or to recover after the last fault. */
export const SETTLE_TIMEOUT_MS = 180_000;
const MANAGEMENT_TOKEN = randomUUID();
const GOSSIP_KEY = randomBytes(32).toString("base64");
const RETRY_INTERVAL_MS = 2_000;
const SERVERS = 3;
const CLIENTS = 2;
const RULES = `key_prefix "" { policy = "write" }
service_prefix "" { policy = "write" }
session_prefix "" { policy = "write" }
node_prefix "" { policy = "read" }`;
/** Snapshots and backups are frequent, so that an hour at a low rate has many of their cycles. */
const SERVER_SETTINGS = {
  bootstrap_expect: SERVERS,
  raft_snapshot_threshold: 2048,
  raft_trailing_logs: 1024,
  backup: { directory: "s3://backups/soak", interval: "4m", retain: 3 },
};

interface AgentSelf {
  readonly Config: { readonly NodeID: string };
}

export const runProgram = promisify(execFile);

/** Three servers and two client agents on their own hosts, with TLS, ACLs and backups to S3. */
export class Site {
  readonly network = new Network(SERVERS + CLIENTS);
  /** In the order of the network's hosts. */
  readonly agents: readonly ServerProcess[];
  readonly servers: readonly ServerProcess[];
  readonly clients: readonly ServerProcess[];
  readonly directory: string;
  readonly caFile: string;
  readonly applicationTokenFile: string;
  /** The set in use, followed by those for later rotations. */
  readonly certificateSets: CertificateSet[] = [];
  readonly #program: string;

  private constructor(program: string, directory: string) {
    this.#program = program;
    this.directory = directory;
    this.caFile = join(directory, "ca.pem");
    this.applicationTokenFile = join(directory, "application.token");
    this.agents = this.network.hosts.map((host, at) => {
      const role = at < SERVERS ? "server" : "client";
      const name = `${role}${(at % SERVERS) + 1}`;
      return new ServerProcess({
        ...host,
        program,
        name,
        directory: join(directory, name),
        config: this.#buildConfig(role),
        env: this.#s3Environment,
      });
    });
    this.servers = this.agents.slice(0, SERVERS);
    this.clients = this.agents.slice(SERVERS);
  }

  static async start(program: string, directory: string, caCount: number): Promise<Site> {
    await startS3Server(directory, "0.0.0.0");
    const site = new Site(program, directory);
    await site.#createCertificates(caCount);
    for (const agent of site.agents) {
      agent.api.token = MANAGEMENT_TOKEN;
      agent.start();
    }
    const { api } = await site.findLeader();
    const body = JSON.stringify({ Name: "app", Rules: RULES });
    await until("the applications' policy", () => api.json("PUT", "/v1/acl/policy", { body }));
    await site.saveToken(site.applicationTokenFile, "create -policy-name app");
    for (const agent of site.agents) {
      const command = `create -node-identity ${agent.name}:dc1`;
      await site.saveToken(site.getAgentTokenFile(agent), command);
      await site.setAgentToken(agent);
    }
    for (const { name } of site.clients)
      await until(`${name} has joined`, () => api.json("GET", `/v1/catalog/node/${name}`));
    return site;
  }

  /** Returns an application's HTTPS client. It trusts the later CAs too, as it cannot add one. */
  connect({ address }: ServerProcess): Client {
    const authorities = this.certificateSets.map(({ caPem }) => Buffer.from(caPem));
    return new Client({
      address: `https://${address}:${HTTPS_PORT}`,
      tokenFile: this.applicationTokenFile,
      tls: { authorities, serverName: "localhost" },
    });
  }

  findLeader(): Promise<ServerProcess> {
    const find = async (): Promise<ServerProcess | undefined> => {
      const address = await this.servers[0]?.api.leader();
      return this.servers.find(({ serverAddress }) => serverAddress === address);
    };
    return until("a leader", find, SETTLE_TIMEOUT_MS, 1_000);
  }

  /** Makes a server the leader, unless it already is. It may first have to recover from a fault. */
  async transferLeadership(server: ServerProcess): Promise<void> {
    const transfer = async (): Promise<boolean> => {
      if ((await this.findLeader()) === server) return true;
      const { Config } = (await server.api.json("GET", "/v1/agent/self")) as AgentSelf;
      await this.run(`operator raft transfer-leader -id=${Config.NodeID}`);
      return false;
    };
    await until(`${server.name} leads`, transfer, SETTLE_TIMEOUT_MS, RETRY_INTERVAL_MS);
  }

  getAgentTokenFile({ directory }: ServerProcess): string {
    return join(directory, "agent.token");
  }

  /** Runs a subcommand of `acl token` that creates a token, and saves its SecretID in a file. */
  async saveToken(file: string, subcommand: string): Promise<void> {
    const { SecretID } = JSON.parse(await this.retry(`acl token ${subcommand} -format=json`));
    replaceFile(file, SecretID);
  }

  /** Gives an agent the token in its file. */
  async setAgentToken(agent: ServerProcess): Promise<void> {
    await this.retry(`acl set-agent-token agent @${this.getAgentTokenFile(agent)}`, agent);
  }

  /** Repeats a command until it succeeds, because the cluster may still recover from a fault. */
  retry(command: string, agent?: ServerProcess): Promise<string> {
    const run = (): Promise<string> => this.run(command, agent);
    return untilSucceeds(`kvorum ${command}`, run, SETTLE_TIMEOUT_MS, RETRY_INTERVAL_MS);
  }

  /** Runs a `kvorum` command as an operator. Rejects with its output if it fails. */
  async run(command: string, agent = this.servers[0], cwd = this.directory): Promise<string> {
    const env = {
      ...process.env,
      ...this.#s3Environment,
      HOME: this.directory,
      KVORUM_HTTP_ADDR: `${agent?.address}:8500`,
      KVORUM_HTTP_TOKEN: MANAGEMENT_TOKEN,
    };
    const options = { cwd, env, timeout: SETTLE_TIMEOUT_MS };
    const { stdout } = await runProgram(this.#program, command.split(" "), options).catch(
      (error) => {
        throw new Error(`kvorum ${command} failed:\n${error.stdout}${error.stderr}`);
      },
    );
    return stdout.trim();
  }

  /** Creates `count` CAs with their certificates, and installs the first. */
  async #createCertificates(count: number): Promise<void> {
    for (let number = 1; number <= count; number++) {
      const directory = join(this.directory, `ca${number}`);
      const run = (command: string): Promise<string> => this.run(command, undefined, directory);
      const set = await CertificateSet.create(directory, run);
      this.certificateSets.push(set);
      if (number > 1) continue;
      replaceFile(this.caFile, set.caPem);
      set.install(this.directory);
    }
  }

  get #s3Environment(): Record<string, string> {
    return { ...S3_ENV, AWS_ENDPOINT_URL: `http://${this.network.outside}:9000` };
  }

  #buildConfig(role: Role): Record<string, unknown> {
    const tokens = { initial_management: MANAGEMENT_TOKEN };
    return {
      ...(role === "server" ? SERVER_SETTINGS : { server: false }),
      store_only: true,
      client_addr: "0.0.0.0",
      ports: { https: HTTPS_PORT },
      retry_join: this.network.hosts.slice(0, SERVERS).map(({ address }) => address),
      retry_interval: "1s",
      encrypt: GOSSIP_KEY,
      ca_file: this.caFile,
      ...getCertificateFiles(this.directory, role),
      verify_incoming_rpc: true,
      verify_outgoing: true,
      verify_server_hostname: true,
      acl: { enabled: true, default_policy: "deny", enable_token_persistence: true, tokens },
    };
  }
}
