import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { SESSION_TTL_MS } from "../../../guarantees/workload/sessions.ts";
import { getVoterIds } from "../../../support/cluster.ts";
import { verifyReplicas } from "../../../support/final-verification.ts";
import { Network } from "../../../support/network.ts";
import { createTempDirectory } from "../../../support/processes.ts";
import { PROGRAM } from "../../../support/programs.ts";
import { ServerProcess } from "../../../support/server-process.ts";
import { until } from "../../../support/until.ts";

export const QUOTA_BYTES = 1024 * 1024;
const SERVERS = 3;
const CLIENTS = 2;
const ANONYMOUS_TOKEN_ID = "00000000-0000-0000-0000-000000000002";
const DNS_RULES = 'node_prefix "" { policy = "read" }\nservice_prefix "" { policy = "read" }';

/** Three servers and two client agents on separate hosts, with ACLs and a small quota. */
export class Site implements AsyncDisposable {
  readonly token = randomUUID();
  readonly network = new Network(SERVERS + CLIENTS);
  readonly agents: readonly ServerProcess[];
  readonly servers: readonly ServerProcess[];
  readonly clients: readonly ServerProcess[];

  constructor() {
    const parent = createTempDirectory("guarantees");
    this.agents = this.network.hosts.map((host, at) => {
      const name = at < SERVERS ? `s${at + 1}` : `c${at + 1 - SERVERS}`;
      const directory = join(parent, name);
      const config = this.#buildConfig(at < SERVERS);
      const agent = new ServerProcess({ program: PROGRAM, name, directory, config, ...host });
      agent.api.token = this.token;
      return agent;
    });
    this.servers = this.agents.slice(0, SERVERS);
    this.clients = this.agents.slice(SERVERS);
  }

  /** Forms the cluster of servers, and lets DNS queries read the catalog. */
  async startServers(): Promise<void> {
    for (const server of this.servers) server.start();
    const { api } = await this.waitForLeader();
    const policy = { Name: "dns", Rules: DNS_RULES };
    await api.requestWithRetry("PUT", "/v1/acl/policy", { body: JSON.stringify(policy) });
    const body = JSON.stringify({ Policies: [{ Name: policy.Name }] });
    await until("the anonymous token has its policy", () =>
      api.json("PUT", `/v1/acl/token/${ANONYMOUS_TOKEN_ID}`, { body }),
    );
  }

  /** Waits until all servers are voters and agree on a leader. */
  waitForLeader(): Promise<ServerProcess> {
    const findLeader = async (): Promise<ServerProcess | undefined> => {
      const addresses = await Promise.all(this.servers.map(({ api }) => api.leader()));
      const leader = this.servers.find(({ serverAddress }) =>
        addresses.every((address) => address === serverAddress),
      );
      return leader && (await getVoterIds(leader)).length === SERVERS ? leader : undefined;
    };
    return until("all servers follow one leader", findLeader, undefined, 250);
  }

  /** Drops all packets between an agent and the others. */
  cut(agent: ServerProcess, others: readonly ServerProcess[]): void {
    for (const other of others)
      if (other !== agent) this.network.cut(this.agents.indexOf(agent), this.agents.indexOf(other));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await verifyReplicas(this.servers);
    } finally {
      await Promise.all(this.agents.map((agent) => agent.kill()));
      this.network[Symbol.dispose]();
    }
  }

  #buildConfig(isServer: boolean): Record<string, unknown> {
    const tokens = { master: this.token, agent: this.token };
    const shared = {
      server: isServer,
      retry_join: this.network.hosts.slice(0, SERVERS).map(({ address }) => address),
      retry_interval: "1s",
      encrypt: Buffer.alloc(32, "k").toString("base64"),
      acl: { enabled: true, default_policy: "deny", tokens },
    };
    if (!isServer) return shared;
    return {
      ...shared,
      bootstrap_expect: SERVERS,
      performance: { raft_multiplier: 2 },
      // On a slow machine, autopilot would remove a server while it restarts.
      autopilot: { cleanup_dead_servers: false, server_stabilization_time: "100ms" },
      limits: { store_quota_bytes: QUOTA_BYTES },
      session_ttl_min: `${SESSION_TTL_MS}ms`,
    };
  }
}
