import { freeLoopback } from "../../test/support/addresses.ts";
import { createTempDirectory, removeDirectory } from "../../test/support/processes.ts";
import { ServerProcess } from "../../test/support/server-process.ts";
import { sleep, until } from "../../test/support/until.ts";
import { alternate, type Bench, type Standing, withClusters } from "./contestants.ts";
import { processorMs } from "./costs.ts";
import { spread, waiters } from "./watchers.ts";

const WATCHERS = 500;
const PATH = "/v1/health/service/flipping";

/**
 * A check that flips at its agent, whose service five hundred watch there: what agent and server
 * use for each of them, and how soon the last one knows.
 */
export async function benchFlips(bench: Bench): Promise<void> {
  const folder = createTempDirectory("flips");
  const agents: ServerProcess[] = [];
  try {
    await withClusters(bench, { servers: 1 }, async (standings) => {
      for (const standing of standings)
        agents.push(await agentOf(standing, `${folder}/${standing.at}`));
      await alternate(Math.max(3, bench.rounds) + 1, standings, async (standing, round) => {
        const agent = agents[standing.at];
        if (agent === undefined) throw new Error("There is no agent");
        const { lastMs, cost } = await flip(agent, await standing.leader(), round);
        if (round === 0) return; // to warm up
        bench.figures.add(
          standing.at,
          `a check that flips at its agent, ${WATCHERS} watchers there: to the last`,
          "ms",
          "less",
          lastMs,
        );
        bench.figures.add(
          standing.at,
          `a check that flips at its agent, ${WATCHERS} watchers there: processor time for one`,
          "µs",
          "less",
          cost,
        );
      });
    });
  } finally {
    for (const agent of agents) await agent.kill();
    removeDirectory(folder);
  }
}

async function agentOf({ program, leader }: Standing, folder: string): Promise<ServerProcess> {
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
    folder,
    config,
  });
  agent.start();
  await agent.waitForHttp();
  await until(
    "the catalog knows it",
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
  // its first sync, which waits by chance up to three seconds for its turn, is over
  await sleep(4_000);
  return agent;
}

async function flip(
  agent: ServerProcess,
  server: ServerProcess,
  round: number,
): Promise<{ readonly lastMs: number; readonly cost: number }> {
  const index = (await server.api.request("GET", PATH)).headers["x-consul-index"];
  return spread({
    watchers: WATCHERS,
    watch: (onAnswer) => waiters(agent, WATCHERS, `${PATH}?index=${index}&wait=10m`, onAnswer),
    change: () =>
      agent.api.request("PUT", `/v1/agent/check/${round % 2 === 0 ? "fail" : "pass"}/flipping`),
    used: () => processorMs([agent, server]),
  });
}
