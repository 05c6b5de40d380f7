// The clusters of the availability comparison. Each process has its own network namespace.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Scope } from "../../../src/lib/util/scope.ts";
import { Api } from "../../../test/support/api.ts";
import { Network } from "../../../test/support/network.ts";
import {
  createTempDirectory,
  type RunningProgram,
  removeDirectory,
} from "../../../test/support/processes.ts";
import { ServerProcess } from "../../../test/support/server-process.ts";
import { until, untilSucceeds } from "../../../test/support/until.ts";
import { runCommand } from "../deployed/workloads.ts";

export const REQUEST_TIMEOUT_MS = 10_000;
const SERVERS = 3;
const APPLICATIONS = 3;

/** A server that a fault can affect. */
export interface Machine {
  readonly process: RunningProgram;
  dropPackets(percent: number): void;
}

/** Sends a request once, and rejects if it fails. */
export type Operation = () => Promise<unknown>;

export interface FaultTargets {
  readonly leader: Machine;
  readonly follower: Machine;
}

export interface System {
  /** Call this just before the fault, because the leader may have changed since the start. */
  chooseTargets(): Promise<FaultTargets>;
  /** The put and the get of each application. */
  readonly operations: readonly Operation[];
  countLostSessions(): Promise<number>;
}

interface RaftConfiguration {
  readonly Servers: readonly { Node: string; Leader: boolean; Voter: boolean }[];
}

/** Starts servers of Kvorum or Consul, and a client agent with a session for each application. */
export async function startAgents(scope: Scope, program: string, settings = {}): Promise<System> {
  const network = scope.use(new Network(SERVERS + APPLICATIONS));
  const root = createTempDirectory("availability");
  scope.defer(() => removeDirectory(root));
  const agents = network.hosts.map((host, at) => {
    const config = {
      ...(at < SERVERS ? { bootstrap_expect: SERVERS } : { server: false }),
      retry_join: network.hosts.slice(0, SERVERS).map(({ address }) => address),
      retry_interval: "1s",
      limits: { http_max_conns_per_client: 1_000 },
      ...settings,
    };
    const name = `n${at}`;
    const agent = new ServerProcess({
      ...host,
      program,
      name,
      directory: join(root, name),
      config,
    });
    agent.start();
    scope.defer(() => agent.kill());
    return { ...host, ...toMachine(network, at, agent.process), name };
  });
  const servers = agents.slice(0, SERVERS);
  const clients = agents.slice(SERVERS).map(({ address }) => address);
  const sessions = new Set<string>();
  for (const client of clients) {
    const create = () => send<{ ID: string }>(client, "PUT", "/v1/session/create");
    sessions.add((await until("the client has a session", create)).ID);
  }
  const [observer = ""] = clients;
  const findLeader = () =>
    until("all servers vote", async () => {
      const path = "/v1/operator/raft/configuration";
      const { Servers: peers } = await send<RaftConfiguration>(observer, "GET", path);
      if (peers.filter((peer) => peer.Voter).length < SERVERS) return undefined;
      return servers.find(({ name }) => name === peers.find((peer) => peer.Leader)?.Node);
    });
  await findLeader();
  return {
    async chooseTargets() {
      const leader = await findLeader();
      const [first, second] = servers.filter((server) => server !== leader);
      assert.ok(first !== undefined && second !== undefined);
      const isFirstBusier =
        (await countClients(first.namespace, clients)) >
        (await countClients(second.namespace, clients));
      return { leader, follower: isFirstBusier ? first : second };
    },
    operations: clients.flatMap((client) => [
      () => send(client, "PUT", `/v1/kv/${client}`, createValue()),
      () => send(client, "GET", `/v1/kv/${client}`),
    ]),
    async countLostSessions() {
      const list = () => send<{ ID: string }[]>(observer, "GET", "/v1/session/list");
      const remaining = await untilSucceeds("the sessions are listed", list);
      return [...sessions].filter((id) => !remaining.some(({ ID }) => ID === id)).length;
    },
  };
}

function toMachine(network: Network, host: number, process: RunningProgram): Machine {
  return { process, dropPackets: (percent) => network.dropAtSwitch(host, percent) };
}

/** Counts the clients that have an RPC connection to the server in a namespace. */
async function countClients(namespace: string, clients: readonly string[]): Promise<number> {
  const { stdout } = await runCommand("ss", [`--net=${namespace}`, "-tn", "sport = :8300"]);
  return clients.filter((client) => stdout.includes(`${client}:`)).length;
}

function createValue(): string {
  return String(performance.now()).padEnd(100);
}

/** Sends a request on a connection of its own, so that it never waits for an earlier one. */
async function send<T>(host: string, method: string, path: string, body = ""): Promise<T> {
  const api = new Api(host);
  try {
    const response = await api.request(method, path, { body, timeoutMs: REQUEST_TIMEOUT_MS });
    if (response.status !== 200) throw new Error(`${response.status} ${response.body}`);
    return JSON.parse(response.body.toString());
  } finally {
    api.close();
  }
}
