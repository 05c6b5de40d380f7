import { sleep } from "../../test/support/until.ts";
import {
  alternate,
  type BenchContext,
  limitPeriod,
  type RunningContestant,
  withClusters,
} from "./contestants.ts";
import { processorMs } from "./cpu-cost.ts";
import { measureFanOut, openBlockingQueries } from "./watchers.ts";

const IDLE = 10_000;
const IDLE_MS = 4_000;
const WATCHERS = 1_000;
const FAN_OUT_LABEL = `Waking ${WATCHERS.toLocaleString("en-US")} blocking queries`;
/** Number of notifications after which the servers count as warm. */
const WARM_UP_ROUNDS = 5;
/** Time allowed for garbage collection to settle after the connections open. */
const SETTLE_MS = 15_000;

/**
 * Measures blocking queries on the leader of three servers: waking 1,000 of them on fresh and warm
 * servers, and holding 10,000 idle ones.
 */
export async function benchWaiting(bench: BenchContext): Promise<void> {
  await withClusters(bench, { servers: 3 }, (standings) =>
    alternate(WARM_UP_ROUNDS + bench.rounds, standings, async (standing, round) => {
      const cost = await measureWakeCost(standing);
      if (round > 0 && round < WARM_UP_ROUNDS) return;
      const age = round === 0 ? "fresh" : "warm";
      const name = `${FAN_OUT_LABEL}, ${age} servers: CPU time per query`;
      bench.figures.add(standing.at, name, "µs", "less", cost);
    }),
  );
  // Use new servers, so that memory left over from the queries above does not hide the cost.
  await withClusters(bench, { servers: 3 }, async (standings) => {
    for (const { cluster } of standings) await (await cluster.leader()).api.put("watched", "0");
    for (const standing of standings) await idle(bench, standing);
  });
}

/** Returns the servers' CPU time per blocking query that one write wakes, in microseconds. */
async function measureWakeCost({ cluster }: RunningContestant): Promise<number> {
  const server = await cluster.leader();
  const change = (): Promise<unknown> => server.api.put("watched", String(performance.now()));
  await change();
  const { headers } = await server.api.request("GET", "/v1/kv/watched");
  const path = `/v1/kv/watched?index=${headers["x-consul-index"]}&wait=10m`;
  const { cost } = await measureFanOut({
    watchers: WATCHERS,
    watch: (onResponse) => openBlockingQueries(server, WATCHERS, path, onResponse),
    change,
    used: () => processorMs(cluster.servers),
  });
  return cost;
}

async function idle(bench: BenchContext, standing: RunningContestant): Promise<void> {
  const server = await standing.leader();
  const count = bench.quick ? WATCHERS : IDLE;
  const label = `${count.toLocaleString("en-US")} idle blocking queries`;
  const idleMs = limitPeriod(bench, IDLE_MS);
  const used = async (): Promise<number> => {
    const from = server.process.cpuTimeMs();
    await sleep(idleMs);
    return ((server.process.cpuTimeMs() - from) / idleMs) * 100;
  };
  const before = server.process.memory();
  const end = await openBlockingQueries(
    server,
    count,
    "/v1/kv/watched?index=1000000000&wait=10m",
    () => {},
  );
  await sleep(limitPeriod(bench, SETTLE_MS));
  const after = server.process.memory();
  bench.figures.add(
    standing.at,
    `${label}: memory per query`,
    "KiB",
    "less",
    (after - before) / count / 1024,
  );
  for (let round = 0; round < bench.rounds; round++)
    bench.figures.add(
      standing.at,
      `${label}: CPU of the leader`,
      "% of a core",
      "less",
      await used(),
    );
  end();
}
