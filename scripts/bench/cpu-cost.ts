import type { ServerProcess } from "../../test/support/server-process.ts";
import {
  alternate,
  type BenchContext,
  type RunningContestant,
  withClusters,
} from "./contestants.ts";
import { fill } from "./fill.ts";
import type { LoadJob } from "./load.ts";

const VALUE_BYTES = 100;
const LISTED = 1_000;
const INSTANCES = 10;

interface Workload {
  readonly name: string;
  readonly at: "leader" | "follower";
  readonly connections: number;
  readonly operation: LoadJob["operation"];
}

const HEALTH: Workload = {
  name: `Health query for ${INSTANCES} instances (cached), stale`,
  at: "follower",
  connections: 16,
  operation: { path: "/v1/health/service/web?passing&stale" },
};

const WORKLOADS: readonly Workload[] = [
  {
    name: `KV list of ${LISTED.toLocaleString("en-US")} keys (cached)`,
    at: "leader",
    connections: 16,
    operation: { path: "/v1/kv/bench/list/?recurse" },
  },
  HEALTH,
  { name: "KV write", at: "leader", connections: 1, operation: "put" },
  { name: "KV write", at: "leader", connections: 64, operation: "put" },
];

/**
 * Measures CPU time per request across three servers, which is less sensitive to machine load than
 * throughput.
 */
export async function benchCosts(bench: BenchContext): Promise<void> {
  await withClusters(bench, { servers: 3 }, async (standings) => {
    for (const standing of standings) {
      const leader = await standing.leader();
      await fill(leader, "list", { keys: LISTED, valueBytes: VALUE_BYTES });
      for (let at = 0; at < INSTANCES; at++) await register(leader, at);
    }
    // In `--page` runs, skip the KV workloads, because the `keys` section already measures them.
    for (const work of bench.page ? [HEALTH] : WORKLOADS) {
      await alternate(bench.rounds + 1, standings, async (standing, round) => {
        const { perSecond, cost, errors } = await measure(bench, standing, work);
        if (errors > 0)
          throw new Error(`${standing.name}: ${work.name}: ${errors} requests failed`);
        if (round === 0) return; // The first round is only a warm-up.
        const label = `${work.name}, ${work.connections} connection${work.connections === 1 ? "" : "s"}`;
        // The `rates` section reports write throughput under the same label.
        if (work.operation !== "put")
          bench.figures.add(standing.at, label, "per second", "more", perSecond);
        bench.figures.add(standing.at, `${label}: CPU time per request`, "µs", "less", cost);
      });
    }
  });
}

async function measure(
  { loader, seconds }: BenchContext,
  { cluster }: RunningContestant,
  work: Workload,
): Promise<{ readonly perSecond: number; readonly cost: number; readonly errors: number }> {
  const server = work.at === "leader" ? await cluster.leader() : (await cluster.followers())[0];
  if (server === undefined) throw new Error("There is no follower");
  const { operation, connections } = work;
  const before = processorMs(cluster.servers);
  const { count, perSecond, errors } = await loader.run({
    host: server.address,
    operation,
    query: "",
    connections,
    seconds,
    valueBytes: VALUE_BYTES,
    keys: 10_000,
  });
  return { perSecond, errors, cost: ((processorMs(cluster.servers) - before) * 1000) / count };
}

/** Returns the total CPU time of the servers, in milliseconds. */
export function processorMs(servers: readonly ServerProcess[]): number {
  return servers.reduce((sum, server) => sum + server.process.cpuTimeMs(), 0);
}

async function register(leader: ServerProcess, at: number): Promise<void> {
  const node = `node-${at}`;
  const body = {
    Node: node,
    Address: `10.0.0.${at + 1}`,
    Service: {
      ID: `web-${at}`,
      Service: "web",
      Port: 8080,
      Tags: ["http", `zone-${at % 3}`],
      Meta: { version: "1.4.2" },
    },
    Checks: [
      { Node: node, CheckID: "serfHealth", Name: "Serf Health Status", Status: "passing" },
      {
        Node: node,
        CheckID: `service:web-${at}`,
        ServiceID: `web-${at}`,
        Name: "HTTP",
        Status: "passing",
        Output: "HTTP GET http://10.0.0.1:8080/health: 200 OK",
      },
    ],
  };
  const { status, body: answer } = await leader.api.request("PUT", "/v1/catalog/register", {
    body: JSON.stringify(body),
  });
  if (status !== 200) throw new Error(`Registration: ${status} ${answer.toString()}`);
}
