import type { ServerProcess } from "../../test/support/server-process.ts";
import { sleep } from "../../test/support/until.ts";
import {
  alternate,
  type BenchContext,
  type RunningContestant,
  withClusters,
} from "./contestants.ts";

/** Measures the time from killing the leader of three servers until the next acknowledged write. */
export async function benchFailover(bench: BenchContext): Promise<void> {
  await withClusters(bench, { servers: 3 }, async (standings) => {
    await alternate(Math.max(5, bench.rounds), standings, async (standing) => {
      bench.figures.add(
        standing.at,
        "leader killed to first write",
        "ms",
        "less",
        await failover(standing),
      );
    });
  });
}

async function failover({ cluster }: RunningContestant): Promise<number> {
  await cluster.waitForVoters();
  await sleep(1_500); // Let the cluster reach a steady state.
  const leader = await cluster.leader();
  const others = cluster.servers.filter((server) => server !== leader);
  const killedAt = performance.now();
  leader.process.signal("SIGKILL");
  const doneAt = await Promise.any(others.map(waitForFirstWrite));
  await leader.kill();
  leader.start();
  await leader.waitForHttp(30_000);
  return doneAt - killedAt;
}

/** Retries a write until it is acknowledged, and returns the time of the acknowledgment. */
export async function waitForFirstWrite(server: ServerProcess): Promise<number> {
  for (let tries = 0; tries < 10_000; tries++) {
    const answer = await server.api
      .request("PUT", "/v1/kv/failover", {
        body: `${tries} ${performance.now()}`,
        timeoutMs: 15_000,
      })
      .catch(() => undefined);
    if (answer?.status === 200) return performance.now();
    await sleep(5);
  }
  throw new Error(`No write through ${server.name}`);
}
