import { join } from "node:path";
import { freeLoopback } from "../../test/support/addresses.ts";
import { getMemberStatuses } from "../../test/support/catalog.ts";
import { Cluster } from "../../test/support/cluster.ts";
import { createTempDirectory, removeDirectory } from "../../test/support/processes.ts";
import { ServerProcess } from "../../test/support/server-process.ts";
import { sleep, until } from "../../test/support/until.ts";
import { alternate, type BenchContext, type Contestant } from "./contestants.ts";

const CLIENTS = 4;
const CONFIG = { log_level: "err", performance: { raft_multiplier: 1 } };
const ALIVE = 1;
const FAILED = 4;
/** Both programs report metrics for the last complete 10-second interval. */
const METRICS_SECONDS = 10;

/**
 * The gossip pool of one program under test: three servers and several clients, with LAN timing.
 */
interface GossipPool extends Contestant {
  readonly agents: readonly ServerProcess[];
  readonly clients: readonly ServerProcess[];
}

/**
 * Benchmarks a pool of three servers and four clients with default settings: event propagation,
 * failure detection, recovery of a paused member, and the resource usage of an idle client.
 */
export async function benchGossip(bench: BenchContext): Promise<void> {
  const directory = createTempDirectory("gossip");
  const clusters: Cluster[] = [];
  const standings: GossipPool[] = [];
  try {
    for (const contestant of bench.contestants) {
      const cluster = await Cluster.form({
        servers: 3,
        program: contestant.program,
        config: CONFIG,
      });
      clusters.push(cluster);
      const clients = await startClients(
        contestant,
        cluster.servers[0]?.address ?? "",
        join(directory, contestant.name),
      );
      standings.push({ ...contestant, clients, agents: [...cluster.servers, ...clients] });
    }
    for (const { agents } of standings) await waitForStatus(agents, agents, ALIVE);
    await alternate(Math.max(5, bench.rounds), standings, async (standing, round) => {
      bench.figures.add(
        standing.at,
        `event delivery to all ${3 + CLIENTS} agents`,
        "ms",
        "less",
        await spread(standing, `round-${round}`),
      );
    });
    await cost(bench, standings);
    await alternate(Math.max(3, Math.floor(bench.rounds / 2)), standings, async (standing) => {
      bench.figures.add(
        standing.at,
        "failure detection by all members",
        "s",
        "less",
        await detection(standing),
      );
      bench.figures.add(
        standing.at,
        "recovery detection by all members",
        "s",
        "less",
        await refutation(standing),
      );
    });
  } finally {
    for (const client of standings.flatMap(({ clients }) => clients)) {
      if (client.running) client.thaw();
      await client.kill();
    }
    for (const cluster of clusters) await cluster[Symbol.asyncDispose]();
    removeDirectory(directory);
  }
}

async function startClients(
  { program }: Contestant,
  server: string,
  directory: string,
): Promise<readonly ServerProcess[]> {
  const net = await freeLoopback();
  const clients = Array.from({ length: CLIENTS }, (_, at) => {
    const name = `c${at + 1}`;
    return new ServerProcess({
      program,
      name,
      address: `${net}.${at + 1}`,
      directory: join(directory, name),
      config: { ...CONFIG, server: false },
    });
  });
  for (const client of clients) client.start([`-retry-join=${server}`]);
  await Promise.all(clients.map((client) => client.waitForHttp(30_000)));
  return clients;
}

/** Waits until every agent reports the status for all given members, and returns the time. */
async function waitForStatus(
  agents: readonly ServerProcess[],
  members: readonly ServerProcess[],
  status: number,
): Promise<number> {
  const sees = async (agent: ServerProcess): Promise<boolean> => {
    const seen = await getMemberStatuses(agent);
    return members.every(({ name }) => seen.get(name) === status);
  };
  await Promise.all(
    agents.map((agent) =>
      until(`${agent.name} sees status ${status}`, () => sees(agent), 120_000, 20),
    ),
  );
  return performance.now();
}

async function spread({ agents, clients }: GossipPool, name: string): Promise<number> {
  const begun = performance.now();
  await clients[0]?.api.json("PUT", `/v1/event/fire/${name}`);
  const has = async (agent: ServerProcess): Promise<boolean> =>
    ((await agent.api.json("GET", `/v1/event/list?name=${name}`)) as readonly object[]).length > 0;
  await Promise.all(
    agents.map((agent) => until(`${agent.name} has the event`, () => has(agent), 60_000, 5)),
  );
  return performance.now() - begun;
}

async function detection({ agents, clients }: GossipPool): Promise<number> {
  const [, victim] = clients;
  if (victim === undefined) return Number.NaN;
  const others = agents.filter((agent) => agent !== victim);
  const begun = performance.now();
  await victim.kill();
  const seen = await waitForStatus(others, [victim], FAILED);
  victim.start();
  await victim.waitForHttp(30_000);
  await waitForStatus(agents, agents, ALIVE);
  return (seen - begun) / 1000;
}

async function refutation({ agents, clients }: GossipPool): Promise<number> {
  const [, , victim] = clients;
  if (victim === undefined) return Number.NaN;
  const others = agents.filter((agent) => agent !== victim);
  victim.freeze();
  await waitForStatus(others, [victim], FAILED);
  const begun = performance.now();
  victim.thaw();
  return ((await waitForStatus(others, [victim], ALIVE)) - begun) / 1000;
}

async function cost(bench: BenchContext, standings: readonly GossipPool[]): Promise<void> {
  await sleep(METRICS_SECONDS * 1000); // Let the event traffic subside.
  const before = standings.map(({ clients }) =>
    clients.map((client) => client.process.cpuTimeMs()),
  );
  await sleep(METRICS_SECONDS * 1000);
  for (const [index, { at, clients }] of standings.entries()) {
    const usedMs = clients.map(
      (client, each) => client.process.cpuTimeMs() - (before[index]?.[each] ?? 0),
    );
    bench.figures.add(
      at,
      "idle client: CPU",
      "% of a core",
      "less",
      mean(usedMs) / METRICS_SECONDS / 10,
    );
    bench.figures.add(
      at,
      "idle client: gossip sent",
      "bytes/s",
      "less",
      mean(await Promise.all(clients.map(bytesSent))) / METRICS_SECONDS,
    );
    bench.figures.add(
      at,
      "idle client: memory",
      "MB",
      "less",
      mean(clients.map((client) => client.process.memory())) / 2 ** 20,
    );
  }
}

/** Returns the UDP and TCP bytes sent in the last metrics interval. */
async function bytesSent(agent: ServerProcess): Promise<number> {
  const { Counters } = (await agent.api.json("GET", "/v1/agent/metrics")) as {
    readonly Counters: readonly { readonly Name: string; readonly Sum: number }[];
  };
  return Counters.filter(({ Name }) => /memberlist\.(udp|tcp)\.sent$/.test(Name)).reduce(
    (sum, { Sum }) => sum + Sum,
    0,
  );
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
