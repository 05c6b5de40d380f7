import type { ServerProcess } from "../../test/support/server-process.ts";
import { sleep } from "../../test/support/until.ts";
import { type BenchContext, type RunningContestant, withClusters } from "./contestants.ts";

const FAILOVER_LABEL = "Failover, from killing the leader to the next write";

/** Measures the time from killing the leader of three servers until the next acknowledged write. */
export async function benchFailover(bench: BenchContext): Promise<void> {
  // Start new clusters for each round. Reusing a cluster would require waiting for autopilot to
  // remove the killed server and then promote it again.
  for (let round = 0; round < bench.rounds; round++) {
    await withClusters(bench, { servers: 3 }, async (standings) => {
      await sleep(1_500); // Let the clusters reach a steady state.
      for (const standing of standings) {
        const elapsedMs = await failover(standing);
        bench.figures.add(standing.at, FAILOVER_LABEL, "ms", "less", elapsedMs);
      }
    });
  }
}

async function failover({ cluster }: RunningContestant): Promise<number> {
  const leader = await cluster.leader();
  const others = cluster.servers.filter((server) => server !== leader);
  const killedAt = performance.now();
  leader.process.signal("SIGKILL");
  const doneAt = await Promise.any(others.map(waitForFirstWrite));
  await leader.kill();
  return doneAt - killedAt;
}

/** Retries a write until it is acknowledged, and returns the time of the acknowledgment. */
export async function waitForFirstWrite(server: ServerProcess): Promise<number> {
  for (let tries = 0; tries < 10_000; tries++) {
    const response = await server.api
      .request("PUT", "/v1/kv/failover", {
        body: `${tries} ${performance.now()}`,
        timeoutMs: 15_000,
      })
      .catch(() => undefined);
    if (response?.status === 200) return performance.now();
    await sleep(5);
  }
  throw new Error(`No write through ${server.name}`);
}
