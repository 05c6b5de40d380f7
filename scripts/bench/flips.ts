import { freeLoopback } from "../../test/support/addresses.ts";
import { createTempDirectory, removeDirectory } from "../../test/support/processes.ts";
import { ServerProcess } from "../../test/support/server-process.ts";
import { sleep, until } from "../../test/support/until.ts";
import {
  alternate,
  type BenchContext,
  type RunningContestant,
  withClusters,
} from "./contestants.ts";
import { processorMs } from "./cpu-cost.ts";
import { measureFanOut, openBlockingQueries } from "./watchers.ts";

const WATCHERS = 500;
const PATH = "/v1/health/service/flipping";

/**
 * Measures notification latency and CPU time per watcher when a check changes on an agent with 500
 * watchers.
 */
export async function benchFlips(bench: BenchContext): Promise<void> {
  const directory = createTempDirectory("flips");
  const agents: ServerProcess[] = [];
  try {
    await withClusters(bench, { servers: 1 }, async (standings) => {
      for (const standing of standings)
        agents.push(await startAgent(standing, `${directory}/${standing.at}`));
      await alternate(Math.max(3, bench.rounds) + 1, standings, async (standing, round) => {
        const agent = agents[standing.at];
        if (agent === undefined) throw new Error("There is no agent");
        const { lastMs, cost } = await flip(agent, await standing.leader(), round);
        if (round === 0) return; // The first round is only a warm-up.
        bench.figures.add(
          standing.at,
          `check change, notifying ${WATCHERS} watchers on its agent`,
          "ms",
          "less",
          lastMs,
        );
        bench.figures.add(
          standing.at,
          `check change, notifying ${WATCHERS} watchers on its agent: CPU time per operation`,
          "µs",
          "less",
          cost,
        );
      });
    });
  } finally {
    for (const agent of agents) await agent.kill();
    removeDirectory(directory);
  }
}

async function startAgent(
  { program, leader }: RunningContestant,
  directory: string,
): Promise<ServerProcess> {
  const server = await leader();
  const config = {
    server: false,
    retry_join: [server.address],
    log_level: "err",
    limits: { http_max_conns_per_client: 2_000 },
  };
  const agent = new ServerProcess({
    program,
    name: "flips",
    address: `${await freeLoopback()}.1`,
    directory,
    config,
  });
  agent.start();
  await agent.waitForHttp();
  await until(
    "the agent is in the catalog",
    async () =>
      ((await server.api.json("GET", "/v1/catalog/nodes")) as readonly unknown[]).length === 2,
    30_000,
  );
  const { status } = await agent.api.request("PUT", "/v1/agent/service/register", {
    body: JSON.stringify({
      Name: "flipping",
      Port: 80,
      Check: { CheckID: "flipping", TTL: "10m", Status: "passing" },
    }),
  });
  if (status !== 200) throw new Error(`Registration: ${status}`);
  // Wait for the initial sync (random delay of up to 3 s).
  await sleep(4_000);
  return agent;
}

async function flip(
  agent: ServerProcess,
  server: ServerProcess,
  round: number,
): Promise<{ readonly lastMs: number; readonly cost: number }> {
  const index = (await server.api.request("GET", PATH)).headers["x-consul-index"];
  return measureFanOut({
    watchers: WATCHERS,
    watch: (onResponse) =>
      openBlockingQueries(agent, WATCHERS, `${PATH}?index=${index}&wait=10m`, onResponse),
    change: () =>
      agent.api.request("PUT", `/v1/agent/check/${round % 2 === 0 ? "fail" : "pass"}/flipping`),
    used: () => processorMs([agent, server]),
  });
}
