import { join } from "node:path";
import { mapConcurrently } from "../../../src/lib/util/async/concurrency-limiter.ts";
import { ServerProcess } from "../../../test/support/server-process.ts";
import { until } from "../../../test/support/until.ts";
import type { Certificates } from "../deployed/certificates.ts";
import { buildSecuredConfig, MANAGEMENT_TOKEN } from "../deployed/site.ts";
import { getAgentName, getAgentToken, type RowSummary, WATCHED_SERVICE } from "./names.ts";

const AGENT_RULES = `service_prefix "" { policy = "read" }
service_prefix "app-" { policy = "write" }
node_prefix "" { policy = "read" }`;
const CONCURRENT_WRITES = 32;
const REQUEST_TIMEOUT_MS = 60_000;

interface InstanceJson {
  readonly Node: { readonly Node: string };
  readonly Service: { readonly ID: string; readonly Port: number; readonly ModifyIndex: number };
  readonly Checks: readonly { readonly Status: string }[];
}

/** Three servers with TLS, default-deny ACLs and otherwise default settings. */
export class FleetServers implements AsyncDisposable {
  readonly all: readonly ServerProcess[];

  constructor(program: string, certificates: Certificates, network: string) {
    const addresses = [1, 2, 3].map((host) => `${network}.${host}`);
    const tokens = { master: MANAGEMENT_TOKEN, agent: MANAGEMENT_TOKEN };
    const config = {
      ...buildSecuredConfig(certificates, "server", addresses, "certificates"),
      bootstrap_expect: 3,
      enable_debug: true,
      acl: { enabled: true, default_policy: "deny", tokens },
    };
    this.all = addresses.map((address, at) => {
      const name = `server-${at + 1}`;
      const directory = join(certificates.directory, name);
      const server = new ServerProcess({ program, name, address, directory, config });
      server.api.token = MANAGEMENT_TOKEN;
      return server;
    });
  }

  get #running(): readonly ServerProcess[] {
    return this.all.filter(({ running }) => running);
  }

  /** Starts the servers, and gives each agent a token with which it may write only its own node. */
  async start(agents: number): Promise<void> {
    for (const server of this.all) server.start();
    const policy = { Name: "agent", Rules: AGENT_RULES };
    await until("ACLs work", () => this.request("PUT", "/v1/acl/policy", policy));
    const numbers = Array.from({ length: agents }, (_, number) => number);
    await mapConcurrently(numbers, CONCURRENT_WRITES, (number) =>
      this.request("PUT", "/v1/acl/token", {
        SecretID: getAgentToken(number),
        Policies: [{ Name: policy.Name }],
        NodeIdentities: [{ NodeName: getAgentName(number), Datacenter: "dc1" }],
      }),
    );
  }

  /** Sends a request to the first server that is running. */
  async request(method: string, path: string, body?: unknown): Promise<unknown> {
    const [server] = this.#running;
    if (server === undefined) throw new Error("No server is running");
    const content = body === undefined ? {} : { body: JSON.stringify(body) };
    return server.api.json(method, path, { ...content, timeoutMs: REQUEST_TIMEOUT_MS });
  }

  findLeader(): Promise<ServerProcess> {
    return until("there is a leader", async () => {
      const address = await this.request("GET", "/v1/status/leader");
      return this.#running.find(({ serverAddress }) => serverAddress === address);
    });
  }

  async readTerm(): Promise<number> {
    const { api } = await this.findLeader();
    const self = await api.json("GET", "/v1/agent/self", { timeoutMs: REQUEST_TIMEOUT_MS });
    return Number((self as { Stats: { raft: { term: string } } }).Stats.raft.term);
  }

  /** Reads all instances of the watched service from the leader. */
  async readRows(): Promise<readonly RowSummary[]> {
    const instances = await this.request("GET", `/v1/health/service/${WATCHED_SERVICE}?consistent`);
    return (instances as readonly InstanceJson[]).map(({ Node, Service, Checks }) => ({
      node: Node.Node,
      id: Service.ID,
      port: Service.Port,
      modifyIndex: Service.ModifyIndex,
      status: Checks.map(({ Status }) => Status).join(),
    }));
  }

  /** Returns the total CPU time of the servers that are running. */
  cpuTimeMs(): number {
    return this.#running.reduce((sum, { process }) => sum + process.cpuTimeMs(), 0);
  }

  /** Returns the resident memory of the largest server. */
  memoryMiB(): number {
    return Math.max(...this.#running.map(({ process }) => process.memory())) / 2 ** 20;
  }

  async kill(): Promise<void> {
    await Promise.all(this.all.map((server) => server.kill()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
