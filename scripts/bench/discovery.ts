import type { ServerProcess } from "../../test/support/server-process.ts";
import { sleep, until } from "../../test/support/until.ts";
import {
  alternate,
  type BenchContext,
  type RunningContestant,
  withClusters,
} from "./contestants.ts";
import { processorMs } from "./cpu-cost.ts";
import { RawConnection, requestBytes } from "./raw-connection.ts";
import { measureFanOut, openBlockingQueries } from "./watchers.ts";

const CONNECTIONS = [1, 64] as const;
const WATCHERS = 1_000;
/** Number of instances of the watched service. */
const WATCHED = 10;
/** Size of the memory benchmark: total instances, instances per node and distinct service names. */
const INSTANCES = 20_000;
const INSTANCES_PER_NODE = 100;
const NAMES = 500;

/**
 * Benchmarks the catalog: write throughput, notification of 1,000 watchers, and memory per
 * instance.
 */
export async function benchDiscovery(bench: BenchContext): Promise<void> {
  await withClusters(bench, { servers: 3 }, async (standings) => {
    for (const standing of standings)
      await measureRegistrations(await standing.leader(), {
        connections: 64,
        seconds: 1,
        round: -1,
      });
    for (const connections of CONNECTIONS) {
      await alternate(bench.rounds, standings, async (standing, round) => {
        const rate = await measureRegistrations(await standing.leader(), {
          connections,
          seconds: bench.seconds,
          round,
        });
        bench.figures.add(
          standing.at,
          `catalog/register, ${connections} connections`,
          "per second",
          "more",
          rate,
        );
      });
    }
    for (const standing of standings) await watchedService(await standing.leader());
    await alternate(Math.max(3, bench.rounds), standings, async (standing, round) => {
      const ms = await flip(standing, round);
      bench.figures.add(
        standing.at,
        `check change, notifying ${WATCHERS} watchers of its service`,
        "ms",
        "less",
        ms,
      );
    });
  });
  await withClusters(bench, { servers: 1 }, async (standings) => {
    for (const standing of standings) {
      const bytes = await measureInstanceMemory(standing);
      bench.figures.add(
        standing.at,
        `memory of an instance with its check (of ${INSTANCES})`,
        "KB",
        "less",
        bytes / 1024,
      );
    }
  });
}

/** Builds the registration body for an instance with one check. Vary `port` to force a change. */
function registration(node: number, service: string, port: number, status = "passing"): string {
  return JSON.stringify({
    Node: `node-${node}`,
    Address: `10.${node >> 16}.${(node >> 8) & 255}.${node & 255}`,
    Service: {
      ID: `${service}-1`,
      Service: service,
      Port: port,
      Tags: ["primary", `v${port % 10}`],
      Meta: { version: "1.2.3" },
    },
    Check: {
      Node: `node-${node}`,
      CheckID: `service:${service}-1`,
      Name: `Service '${service}' check`,
      ServiceID: `${service}-1`,
      Status: status,
    },
  });
}

/** Returns registrations per second on one server. Each connection registers its own node. */
async function measureRegistrations(
  server: ServerProcess,
  {
    connections,
    seconds,
    round,
  }: { readonly connections: number; readonly seconds: number; readonly round: number },
): Promise<number> {
  let done = 0;
  let sent = 0;
  let stopAt = Number.POSITIVE_INFINITY;
  const open: RawConnection[] = [];
  const begin: (() => void)[] = [];
  const ends = Array.from({ length: connections }, async (_, node) => {
    let ended: (failed?: Error) => void = () => undefined;
    const end = new Promise<void>((resolve, reject) => {
      ended = (failed) => (failed === undefined ? resolve() : reject(failed));
    });
    const next = (): void =>
      connection.send(
        requestBytes(
          "PUT",
          "/v1/catalog/register",
          Buffer.from(registration(node, "load", 1 + (++sent % 60_000), "passing")),
        ),
      );
    const responded = (status: number): void => {
      if (status === 200) done++;
      else ended(new Error(`catalog/register, round ${round}: ${status}`));
      if (performance.now() >= stopAt) ended();
      else next();
    };
    const connection = await RawConnection.open(server.address, 8500, responded);
    open.push(connection);
    begin.push(next);
    return end;
  });
  await until("all connections are open", () => begin.length === connections, 10_000, 1);
  const begun = performance.now();
  stopAt = begun + seconds * 1000;
  for (const run of begin) run();
  await Promise.all(ends);
  for (const connection of open) connection.close();
  return done / ((performance.now() - begun) / 1000);
}

async function watchedService(server: ServerProcess): Promise<void> {
  for (let node = 0; node < WATCHED; node++)
    await put(server, registration(1_000 + node, "watched", 80));
}

async function put(server: ServerProcess, body: string): Promise<void> {
  const response = await server.api.request("PUT", "/v1/catalog/register", { body });
  if (response.status !== 200)
    throw new Error(`catalog/register: ${response.status} ${response.body.toString()}`);
}

/** Returns the milliseconds from a check update until the last watcher is notified. */
async function flip({ leader, cluster }: RunningContestant, round: number): Promise<number> {
  const server = await leader();
  const path = "/v1/health/service/watched";
  const index = (await server.api.request("GET", path)).headers["x-consul-index"];
  const { lastMs } = await measureFanOut({
    watchers: WATCHERS,
    watch: (onResponse) =>
      openBlockingQueries(server, WATCHERS, `${path}?index=${index}&wait=10m`, onResponse),
    change: () =>
      put(server, registration(1_000, "watched", 80, round % 2 === 0 ? "critical" : "passing")),
    used: () => processorMs(cluster.servers),
  });
  return lastMs;
}

/** Returns the server's memory growth per instance, in bytes. */
async function measureInstanceMemory({ leader }: RunningContestant): Promise<number> {
  const server = await leader();
  const before = server.process.memory();
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < INSTANCES) {
      const at = next++;
      await put(
        server,
        registration(2_000 + Math.floor(at / INSTANCES_PER_NODE), `name-${at % NAMES}`, 1_024 + at),
      );
    }
  };
  await Promise.all(Array.from({ length: 32 }, writer));
  await sleep(2_000); // Allow time for garbage collection.
  return (server.process.memory() - before) / INSTANCES;
}
