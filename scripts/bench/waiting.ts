import { sleep } from "../../test/support/until.ts";
import { type Bench, type Standing, withClusters } from "./contestants.ts";
import { waiters } from "./watchers.ts";

const IDLE = 10_000;
const IDLE_SECONDS = 10;
/** Garbage collectors tidy up for a while after so many have come. */
const TIDY_MS = 15_000;

/** Blocking queries at the leader of three servers: what ten thousand cost that wait. */
export async function benchWaiting(bench: Bench): Promise<void> {
  await withClusters(bench, { servers: 3 }, async (standings) => {
    for (const { cluster } of standings) await (await cluster.leader()).api.put("watched", "0");
    for (const standing of standings) await idle(bench, standing);
  });
}

async function idle(bench: Bench, standing: Standing): Promise<void> {
  const server = await standing.leader();
  const used = async (): Promise<number> => {
    const from = server.process.cpuTimeMs();
    await sleep(IDLE_SECONDS * 1000);
    return (server.process.cpuTimeMs() - from) / IDLE_SECONDS / 10;
  };
  const quiet = await used();
  const before = server.process.memory();
  const end = await waiters(server, IDLE, "/v1/kv/watched?index=1000000000&wait=10m", () => {});
  await sleep(TIDY_MS);
  const after = server.process.memory();
  bench.figures.add(
    standing.at,
    `memory of an idle blocking query (of ${IDLE})`,
    "KB",
    "less",
    (after - before) / IDLE / 1024,
  );
  bench.figures.add(
    standing.at,
    `processor with ${IDLE} idle blocking queries`,
    "% of a core",
    "less",
    await used(),
  );
  bench.figures.add(standing.at, "processor with none", "% of a core", "less", quiet);
  end();
}
