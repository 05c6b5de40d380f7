import { sleep } from "../../test/support/until.ts";
import { type BenchContext, type RunningContestant, withClusters } from "./contestants.ts";
import { openBlockingQueries } from "./watchers.ts";

const IDLE = 10_000;
const LABEL = `${IDLE.toLocaleString("en-US")} idle blocking queries`;
const IDLE_SECONDS = 5;
/** Time allowed for garbage collection to settle after the connections open. */
const SETTLE_MS = 15_000;

/** Measures the cost of 10,000 idle blocking queries on the leader of three servers. */
export async function benchWaiting(bench: BenchContext): Promise<void> {
  await withClusters(bench, { servers: 3 }, async (standings) => {
    for (const { cluster } of standings) await (await cluster.leader()).api.put("watched", "0");
    for (const standing of standings) await idle(bench, standing);
  });
}

async function idle(bench: BenchContext, standing: RunningContestant): Promise<void> {
  const server = await standing.leader();
  const used = async (): Promise<number> => {
    const from = server.process.cpuTimeMs();
    await sleep(IDLE_SECONDS * 1000);
    return (server.process.cpuTimeMs() - from) / IDLE_SECONDS / 10;
  };
  const before = server.process.memory();
  const end = await openBlockingQueries(
    server,
    IDLE,
    "/v1/kv/watched?index=1000000000&wait=10m",
    () => {},
  );
  await sleep(SETTLE_MS);
  const after = server.process.memory();
  bench.figures.add(
    standing.at,
    `${LABEL}: memory per query`,
    "KiB",
    "less",
    (after - before) / IDLE / 1024,
  );
  bench.figures.add(
    standing.at,
    `${LABEL}: CPU of the leader`,
    "% of a core",
    "less",
    await used(),
  );
  end();
}
