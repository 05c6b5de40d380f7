import type { ServerProcess } from "../../test/support/server-process.ts";
import { sleep, until } from "../../test/support/until.ts";
import { withClient } from "./client-agent.ts";
import {
  type BenchContext,
  limitPeriod,
  type RunningContestant,
  withClusters,
} from "./contestants.ts";
import { processorMs } from "./cpu-cost.ts";
import { RawConnection, requestBytes } from "./raw-connection.ts";
import { waitForIdleCpu } from "./watchers.ts";

const WATCHES = 15_000;
const QUICK_WATCHES = 200;
const CONNECTIONS_AT_ONCE = 100;
const PUT_INTERVAL_MS = 50;
const SETTLE_MS = 2_000;
const TIMEOUT_MS = 120_000;
const CONFIG = {
  limits: { http_max_conns_per_client: WATCHES + 100 },
  performance: undefined,
  telemetry: { prometheus_retention_time: "1h", disable_hostname: true },
};

/**
 * Changes a key that 15,000 blocking queries watch through one client agent, with default timeouts.
 * Meanwhile, an application writes another key through that agent.
 */
export async function benchWatchStorm(bench: BenchContext): Promise<void> {
  await withClusters(bench, { servers: 3, config: CONFIG }, async (standings) => {
    for (const standing of standings)
      await withClient(standing, CONFIG, async (client) => {
        await client.api.put("watched", "");
        await measureStorm(bench, standing, client);
      });
  });
}

async function measureStorm(
  bench: BenchContext,
  standing: RunningContestant,
  client: ServerProcess,
): Promise<void> {
  const count = bench.quick ? QUICK_WATCHES : WATCHES;
  const { servers } = standing.cluster;
  const report = (name: string, unit: string, value: number): void => {
    const label = `${count.toLocaleString("en-US")} watches through a client: ${name}`;
    bench.figures.add(standing.at, label, unit, "less", value);
  };
  const term = await readTerm(standing);
  const queries = await sumMetric(servers, "rpc_query");
  let slowestMs = 0;
  let puts = 0;
  const put = async (key: string): Promise<void> => {
    const startedAt = performance.now();
    await client.api.put(key, String(++puts));
    slowestMs = Math.max(slowestMs, performance.now() - startedAt);
  };
  let answers = 0;
  const connections = await openConnections(client, count, () => answers++);
  const watch = async (): Promise<void> => {
    const { headers } = await client.api.request("GET", "/v1/kv/watched");
    const request = requestBytes("GET", `/v1/kv/watched?index=${headers["x-consul-index"]}`);
    for (const connection of connections) connection.send(request);
  };
  const putUntil = async (isDone: () => boolean): Promise<void> => {
    const putOnce = (): Promise<boolean> => put("other").then(isDone);
    await until("the watchers are served", putOnce, TIMEOUT_MS, PUT_INTERVAL_MS);
  };
  // The agent's own blocking queries begin shortly after its start.
  await sleep(limitPeriod(bench, SETTLE_MS));
  const idle = await sumMetric(servers, "rpc_queries_blocking");
  await watch();
  await waitForIdleCpu(() => processorMs([client, ...servers]));
  for (let round = 1; round <= bench.rounds; round++) {
    const startedAt = performance.now();
    await put("watched");
    await putUntil(() => answers === round * count);
    report("from a put to the last notification", "ms", performance.now() - startedAt);
    await watch();
    const settledAt = performance.now() + limitPeriod(bench, SETTLE_MS);
    await putUntil(() => performance.now() > settledAt);
  }
  for (const connection of connections) connection.close();
  await sleep(limitPeriod(bench, SETTLE_MS));
  await waitForIdleCpu(() => processorMs([client, ...servers]));
  const requests = (bench.rounds + 1) * count;
  const started = (await sumMetric(servers, "rpc_query")) - queries;
  const left = (await sumMetric(servers, "rpc_queries_blocking")) - idle;
  report("slowest put", "ms", slowestMs);
  report("elections", "terms", (await readTerm(standing)) - term);
  report("load on the servers", "queries per request", started / requests);
  report("left after the callers have gone", "queries", left);
}

async function openConnections(
  { address }: ServerProcess,
  count: number,
  onAnswer: () => void,
): Promise<readonly RawConnection[]> {
  const connections: RawConnection[] = [];
  const onResponse = (status: number): void => {
    if (status !== 200) throw new Error(`A blocking query failed with status ${status}`);
    onAnswer();
  };
  while (connections.length < count) {
    const length = Math.min(CONNECTIONS_AT_ONCE, count - connections.length);
    const opening = Array.from({ length }, () => RawConnection.open(address, 8500, onResponse));
    connections.push(...(await Promise.all(opening)));
  }
  return connections;
}

async function readTerm(standing: RunningContestant): Promise<number> {
  const self = await (await standing.leader()).api.json("GET", "/v1/agent/self");
  return Number((self as { Stats: { raft: { term: string } } }).Stats.raft.term);
}

/** Returns the sum of a Prometheus series over the servers. */
async function sumMetric(servers: readonly ServerProcess[], name: string): Promise<number> {
  let sum = 0;
  for (const { api } of servers) {
    const { body } = await api.request("GET", "/v1/agent/metrics?format=prometheus");
    sum += Number(new RegExp(`^consul_${name} (\\S+)`, "m").exec(body.toString())?.[1] ?? 0);
  }
  return sum;
}
