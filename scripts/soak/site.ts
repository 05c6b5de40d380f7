import { execFile } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { Client } from "../../src/client.ts";
import { Network } from "../../test/support/network.ts";
import { S3_ENV, startS3Server } from "../../test/support/s3-server.ts";
import { ServerProcess } from "../../test/support/server-process.ts";
import { until } from "../../test/support/until.ts";

export const APPLICATION_TOKEN = randomUUID();
export const HTTPS_PORT = 8501;
/** How long the cluster may take to start, or to recover after the last fault. */
export const SETTLE_TIMEOUT_MS = 180_000;
const MANAGEMENT_TOKEN = randomUUID();
const GOSSIP_KEY = randomBytes(32).toString("base64");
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
  backup: { directory: "s3://backups/soak", continuous: true, interval: "4m", retain: 3 },
};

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
  readonly #program: string;

  private constructor(program: string, directory: string) {
    this.#program = program;
    this.directory = directory;
    this.caFile = join(directory, "consul-agent-ca.pem");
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

  static async start(program: string, directory: string): Promise<Site> {
    await startS3Server(directory, "0.0.0.0");
    const site = new Site(program, directory);
    for (const command of ["ca create", "cert create -server", "cert create -client"])
      await site.run(`tls ${command}`);
    for (const agent of site.agents) {
      agent.api.token = MANAGEMENT_TOKEN;
      agent.start();
    }
    const { api } = await site.findLeader();
    const put = (path: string, body: object): Promise<unknown> =>
      until(path, () => api.json("PUT", path, { body: JSON.stringify(body) }));
    await put("/v1/acl/policy", { Name: "app", Rules: RULES });
    await put("/v1/acl/token", { SecretID: APPLICATION_TOKEN, Policies: [{ Name: "app" }] });
    for (const { name } of site.clients)
      await until(`${name} has joined`, () => api.json("GET", `/v1/catalog/node/${name}`));
    return site;
  }

  /** Returns an application's HTTPS client. */
  connect({ address }: ServerProcess): Client {
    const tls = { authorities: [readFileSync(this.caFile)], serverName: "localhost" };
    return new Client({
      address: `https://${address}:${HTTPS_PORT}`,
      token: APPLICATION_TOKEN,
      tls,
    });
  }

  findLeader(): Promise<ServerProcess> {
    const find = async (): Promise<ServerProcess | undefined> => {
      const address = await this.servers[0]?.api.leader();
      return this.servers.find(({ serverAddress }) => serverAddress === address);
    };
    return until("a leader", find, SETTLE_TIMEOUT_MS, 1_000);
  }

  /** Runs a `kvorum` command as an operator. Rejects with its output if it fails. */
  async run(command: string): Promise<string> {
    const env = {
      ...process.env,
      ...this.#s3Environment,
      HOME: this.directory,
      KVORUM_HTTP_ADDR: `${this.servers[0]?.address}:8500`,
      KVORUM_HTTP_TOKEN: MANAGEMENT_TOKEN,
    };
    const options = { cwd: this.directory, env, timeout: SETTLE_TIMEOUT_MS };
    const { stdout } = await runProgram(this.#program, command.split(" "), options).catch(
      (error) => {
        throw new Error(`kvorum ${command} failed:\n${error.stdout}${error.stderr}`);
      },
    );
    return stdout.trim();
  }

  get #s3Environment(): Record<string, string> {
    return { ...S3_ENV, AWS_ENDPOINT_URL: `http://${this.network.outside}:9000` };
  }

  #buildConfig(role: "server" | "client"): Record<string, unknown> {
    const tokens = { initial_management: MANAGEMENT_TOKEN, agent: MANAGEMENT_TOKEN };
    return {
      ...(role === "server" ? SERVER_SETTINGS : { server: false }),
      store_only: true,
      client_addr: "0.0.0.0",
      ports: { https: HTTPS_PORT },
      retry_join: this.network.hosts.slice(0, SERVERS).map(({ address }) => address),
      retry_interval: "1s",
      encrypt: GOSSIP_KEY,
      ca_file: this.caFile,
      cert_file: join(this.directory, `dc1-${role}-consul-0.pem`),
      key_file: join(this.directory, `dc1-${role}-consul-0-key.pem`),
      verify_incoming_rpc: true,
      verify_outgoing: true,
      verify_server_hostname: true,
      acl: { enabled: true, default_policy: "deny", tokens },
    };
  }
}
