import { mkdtemp, rm } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { DatagramMessage, PushPullNode } from "../src/cluster/gossip/core/index.ts";
import { loadConfig, localConfigFileSystem, localHostInfo } from "../src/daemon/config/index.ts";
import { type RunningAgent, startAgent } from "../src/daemon/roles/index.ts";
import { createRealPlatform, parseAddress } from "../src/lib/platform/index.ts";
import { Scope } from "../src/lib/util/scope.ts";
import { MEMBER_RECONCILE_INTERVAL_MS } from "../src/server/limits.ts";
import { freeLoopback } from "../test/support/addresses.ts";
import {
  buildSyntheticNode,
  encodePushPull,
  SYNTHETIC_GOSSIP_KEY,
  SyntheticMemberNetwork,
  toAliveMessage,
} from "../test/support/gossip/synthetic-members.ts";
import { until } from "../test/support/until.ts";

const USAGE = `npm run member-costs -- [--members 5000] [--role server|client] [--services 10]
Starts one real agent among synthetic members, and prints its CPU time and its longest pause for
each kind of membership change. A server also gets a catalog, and answers status and the UI's lists.`;
const TOKEN = "00000000-0000-4000-8000-0000000000aa";
const SERVICE_NAMES = 500;
const MESSAGES_PER_DATAGRAM = 5;
const DATAGRAM_INTERVAL_MS = 25;
const REPEATS = 5;
const TIMEOUT_MS = 180_000;
const READS = [
  "agent/members",
  "internal/ui/overview",
  "internal/ui/list/nodes",
  "internal/ui/list/services",
];

const { values } = parseArgs({
  options: {
    members: { type: "string", default: "5000" },
    role: { type: "string", default: "server" },
    services: { type: "string", default: "10" },
    help: { type: "boolean", default: false },
  },
});

if (values.help) console.log(USAGE);
else void main();

async function main(): Promise<void> {
  await using scope = new Scope();
  const { agent, members } = await start(scope, values.role === "server");
  const lan = agent.pools?.lan;
  if (lan === undefined) throw new Error("The agent has no gossip pool");
  const nodes = Array.from({ length: Number(values.members) }, (_, at) => buildSyntheticNode(at));
  const waitForChecks = (status: string, count: number): Promise<unknown> =>
    until(
      `${count} members are ${status}`,
      () => !("raft" in agent) || countSerfChecks(agent, status, count),
      TIMEOUT_MS,
      500,
    );

  const [joining, periodic] = [encodePushPull(nodes, true), encodePushPull(nodes, false)];
  await measure("Learn of all members", 1, async () => {
    await exchange(lan.address, joining);
    await waitForChecks("passing", nodes.length + 1);
  });
  await measure("Pass on what it has learned, for 5 s", 1, () => sleep(5_000));
  const lone = encodePushPull(nodes.slice(0, 1), true);
  await measure("Answer the join of a lone agent", REPEATS, () => exchange(lan.address, lone));
  await measure("Answer a reconnect", REPEATS, () => exchange(lan.address, joining));
  await measure("Answer a periodic push/pull", REPEATS, () => exchange(lan.address, periodic));
  const changed = nodes
    .slice(0, nodes.length / 10)
    .map((_, at) => toAliveMessage(buildSyntheticNode(at, 2)));
  await measure("A tenth of the members change a tag", 1, () => gossip(members, changed));
  const failing = nodes.slice(-nodes.length / 5);
  await measure("A fifth of the members fail", 1, async () => {
    for (const { name } of failing) members.failed.add(name);
    await gossip(members, failing.map(toDeadMessage));
    const hasFailed = ({ name }: PushPullNode): boolean => lan.member(name)?.status === "failed";
    await until("gossip has noticed", () => failing.every(hasFailed), TIMEOUT_MS, 100);
    await waitForChecks("critical", failing.length);
  });
  await measure("They stay down, for 5 s", 1, () => sleep(5_000));
  if (!("raft" in agent) || values.services === "0") return;
  await registerServices(agent, nodes);
  await measure("Keep the catalog, for a minute", 1, () => sleep(MEMBER_RECONCILE_INTERVAL_MS));
  for (const path of READS) await measure(`GET /v1/${path}`, REPEATS, () => call(agent, path));
}

async function start(scope: Scope, server: boolean) {
  const directory = await mkdtemp(join(tmpdir(), "kvorum-members-"));
  scope.defer(() => rm(directory, { recursive: true, force: true }));
  const address = `${await freeLoopback()}.1`;
  const settings = {
    server,
    bootstrap: server,
    node_name: "measured",
    data_dir: directory,
    bind_addr: address,
    client_addr: address,
    encrypt: SYNTHETIC_GOSSIP_KEY,
    ports: { dns: -1, serf_wan: -1 },
    acl: { enabled: true, default_policy: "deny", tokens: { master: TOKEN, agent: TOKEN } },
  };
  const config = await loadConfig({
    flags: new Map(),
    files: localConfigFileSystem,
    host: localHostInfo,
    override: { drop: [], defaults: {}, settings },
  });
  const log = { level: "info", write: () => undefined } as const;
  const { signals: _, ...platform } = createRealPlatform(scope, { log });
  const members = new SyntheticMemberNetwork(platform.network);
  const agent = scope.use(
    await startAgent({ config, platform: { ...platform, network: members.network } }),
  );
  if ("raft" in agent) await until("it leads", () => agent.raft.holdsLease(), TIMEOUT_MS, 100);
  return { agent, members };
}

/** Prints the mean CPU time of a step, and the longest pause of the event loop. */
async function measure(title: string, times: number, step: () => Promise<unknown>): Promise<void> {
  // The first of several runs fills the caches.
  if (times > 1) await step();
  const delays = monitorEventLoopDelay({ resolution: 5 });
  delays.enable();
  await sleep(20);
  const before = process.cpuUsage();
  for (let run = 0; run < times; run++) await step();
  const { user, system } = process.cpuUsage(before);
  await sleep(20);
  delays.disable();
  const cpuMs = ((user + system) / 1_000 / times).toFixed(0).padStart(7);
  const pauseMs = (delays.max / 1e6).toFixed(0).padStart(6);
  console.log(`${title.padEnd(40)} ${cpuMs} ms of CPU time, longest pause ${pauseMs} ms`);
}

function exchange(address: string, request: Buffer): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const socket = connect(parseAddress(address)).on("close", resolve).on("error", reject);
    socket.resume().write(request);
  });
}

async function gossip(
  members: SyntheticMemberNetwork,
  messages: readonly DatagramMessage[],
): Promise<void> {
  for (let at = 0; at < messages.length; at += MESSAGES_PER_DATAGRAM) {
    members.send(messages.slice(at, at + MESSAGES_PER_DATAGRAM));
    await sleep(DATAGRAM_INTERVAL_MS);
  }
}

function toDeadMessage({ name, incarnation }: PushPullNode): DatagramMessage {
  return { kind: "dead", incarnation, node: name, from: "node-0" };
}

async function countSerfChecks(
  agent: RunningAgent,
  status: string,
  count: number,
): Promise<boolean> {
  const page = await call(agent, `health/state/${status}`).catch(() => "");
  return page.split('"serfHealth"').length - 1 >= count;
}

async function call(agent: RunningAgent, path: string, body?: unknown): Promise<string> {
  const response = await fetch(`http://${agent.httpAddresses[0]}/v1/${path}`, {
    headers: { "X-Consul-Token": TOKEN, "Accept-Encoding": "identity" },
    ...(body !== undefined && { method: "PUT", body: JSON.stringify(body) }),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
  return text;
}

/** Gives each node its services, each with one check. */
async function registerServices(agent: RunningAgent, nodes: readonly PushPullNode[]) {
  const count = Number(values.services);
  const operations = nodes.flatMap(({ name: Node }, number) =>
    Array.from({ length: count }, (_, at) => {
      const ID = `service-${(number * count + at) % SERVICE_NAMES}`;
      const Check = { Node, CheckID: `service:${ID}`, ServiceID: ID, Name: ID, Status: "passing" };
      return [
        { Service: { Verb: "set", Node, Service: { ID, Service: ID, Port: 8000 + at } } },
        { Check: { Verb: "set", Check } },
      ];
    }).flat(),
  );
  for (let at = 0; at < operations.length; at += 64)
    await call(agent, "txn", operations.slice(at, at + 64));
}
