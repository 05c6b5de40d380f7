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

const SERVICES = 1_000;
const CHECKS = 5;
/** Number of concurrent registrations, simulating containers that start together. */
const REGISTRARS = 16;
/** Total number of check status updates. */
const REPORTS = 5_000;
const NAME = "many";

/**
 * Benchmarks an agent with 1,000 services and 5,000 checks: registration, churn, restart, sync and
 * shutdown.
 */
export async function benchAgents(bench: BenchContext): Promise<void> {
  await withClusters(bench, { servers: 1 }, async (standings) => {
    await alternate(Math.ceil(bench.rounds / 2), standings, (standing) =>
      measureLifecycle(bench, standing),
    );
  });
}

/** Measures one agent from startup to shutdown. */
async function measureLifecycle(
  bench: BenchContext,
  { at, program, leader }: RunningContestant,
): Promise<void> {
  const server = await leader();
  const note = (name: string, unit: string, value: number): void => {
    bench.figures.add(at, name, unit, unit === "per second" ? "more" : "less", value);
  };
  const directory = createTempDirectory("agents");
  const agent = new ServerProcess({
    program,
    name: NAME,
    address: `${await freeLoopback()}.1`,
    directory,
    config: {
      server: false,
      retry_join: [server.address],
      log_level: "err",
      limits: { http_max_conns_per_client: 2_000 },
    },
  });
  try {
    agent.start();
    await agent.waitForHttp();
    await until(
      "the agent is in the catalog",
      async () => (await countCatalogServices(server)) >= 0,
      30_000,
    );
    // Wait for the initial sync (random delay of up to 3 s).
    await sleep(4_000);
    const empty = agent.process.memory();
    note(
      `agent/service/register with ${CHECKS} checks, to the catalog`,
      "per second",
      await measureRegistration(agent, server),
    );
    note(
      `memory of a service with ${CHECKS} checks at its agent`,
      "KB",
      (agent.process.memory() - empty) / SERVICES / 1024,
    );
    const churn = await measureCheckUpdates(agent, server);
    note("check updates synced to the catalog", "per second", churn.perSecond);
    note("agent CPU time per 1,000 check updates", "ms", churn.processorMs);
    await agent.kill();
    note(
      `agent killed, started, knows its ${SERVICES} services`,
      "ms",
      await measureRestart(agent),
    );
    await sleep(4_000); // Wait for the initial sync (random delay of up to 3 s).
    note(
      `node removed from the catalog, agent started: ${SERVICES} services there, to the last`,
      "ms",
      await measureResync(agent, server),
    );
    const begun = performance.now();
    await agent.stop();
    note(
      `agent with ${SERVICES} services and ${SERVICES * CHECKS} checks stopped`,
      "ms",
      performance.now() - begun,
    );
  } finally {
    await agent.kill();
    removeDirectory(directory);
    await server.api.request("PUT", `/v1/agent/force-leave/${NAME}?prune`);
    await remove(server);
  }
}

async function remove(server: ServerProcess): Promise<void> {
  await server.api.request("PUT", "/v1/catalog/deregister", {
    body: JSON.stringify({ Node: NAME }),
  });
}

/** Returns the number of the agent's services in the catalog, or -1 if the node is missing. */
async function countCatalogServices(server: ServerProcess): Promise<number> {
  const found = (await server.api.json("GET", `/v1/catalog/node/${NAME}`)) as {
    readonly Services: Readonly<Record<string, unknown>>;
  } | null;
  return found === null ? -1 : Object.keys(found.Services).length;
}

async function all(
  count: number,
  concurrency: number,
  work: (at: number) => Promise<void>,
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: concurrency }, worker));
}

async function put(agent: ServerProcess, path: string, body?: string): Promise<void> {
  const response = await agent.api.request("PUT", path, {
    timeoutMs: 60_000,
    ...(body === undefined ? {} : { body }),
  });
  if (response.status !== 200)
    throw new Error(`${path}: ${response.status} ${response.body.toString()}`);
}

/** Registers all services and returns the rate per second, including the catalog sync. */
async function measureRegistration(agent: ServerProcess, server: ServerProcess): Promise<number> {
  const begun = performance.now();
  await all(SERVICES, REGISTRARS, async (at) => {
    const checks = Array.from({ length: CHECKS }, (_, which) => ({
      CheckID: `c-${at}-${which}`,
      Name: `check ${which}`,
      TTL: "30m",
      Status: "passing",
    }));
    await put(
      agent,
      "/v1/agent/service/register",
      JSON.stringify({
        ID: `s-${at}`,
        Name: `service-${at % 100}`,
        Port: 1_000 + at,
        Tags: ["a", "b"],
        Checks: checks,
      }),
    );
  });
  await until(
    "all services are in the catalog",
    async () => (await countCatalogServices(server)) === SERVICES,
    120_000,
    20,
  );
  return SERVICES / ((performance.now() - begun) / 1000);
}

/** Sets every check to warning and returns the update rate, including the catalog sync. */
async function measureCheckUpdates(
  agent: ServerProcess,
  server: ServerProcess,
): Promise<{ readonly perSecond: number; readonly processorMs: number }> {
  const begun = performance.now();
  const used = agent.process.cpuTimeMs();
  await all(REPORTS, REGISTRARS, (at) =>
    put(agent, `/v1/agent/check/warn/c-${at % SERVICES}-${Math.floor(at / SERVICES)}?note=n`),
  );
  const warned = async (): Promise<boolean> =>
    ((await server.api.json("GET", "/v1/health/state/warning")) as readonly unknown[]).length ===
    REPORTS;
  await until("all check updates are in the catalog", warned, 120_000, 100);
  return {
    perSecond: REPORTS / ((performance.now() - begun) / 1000),
    processorMs: ((agent.process.cpuTimeMs() - used) / REPORTS) * 1000,
  };
}

async function measureRestart(agent: ServerProcess): Promise<number> {
  const begun = performance.now();
  agent.start();
  await until(
    "the agent has restored its services",
    async () =>
      Object.keys((await agent.api.json("GET", "/v1/agent/services")) as object).length ===
      SERVICES,
    60_000,
    5,
  );
  return performance.now() - begun;
}

/**
 * Deregisters the node while the agent is down. Returns the milliseconds from restart to full sync.
 */
async function measureResync(agent: ServerProcess, server: ServerProcess): Promise<number> {
  await agent.kill();
  await remove(server);
  const begun = performance.now();
  agent.start();
  await until(
    "all services are in the catalog",
    async () => (await countCatalogServices(server)) === SERVICES,
    120_000,
    20,
  );
  return performance.now() - begun;
}
