import { join } from "node:path";
import {
  listNodeUsage,
  listServiceUsage,
  listTaskUsage,
} from "../../src/server/workloads/usage/latest.ts";
import { buildBusyboxArchive } from "../../test/e2e/docker/daemon.ts";
import { Host } from "../../test/e2e/docker/host.ts";
import { Network } from "../../test/support/network.ts";
import { createTempDirectory, removeDirectory } from "../../test/support/processes.ts";
import { sleep, until } from "../../test/support/until.ts";
import { UsageWorld } from "../../test/unit/agent/usage/world.ts";
import type { BenchContext } from "./contestants.ts";

const TASKS = 100;
const WARM_UP_MS = 20_000;
const MEASURED_SECONDS = 30;
const START_TIMEOUT_MS = 600_000;
const CLUSTER = { nodes: 500, tasks: 10_000 };

/**
 * Measures an agent's CPU time with and without 100 tasks. The increase is an upper bound on the
 * cost of sampling, since it includes supervision. Needs root and Docker. Runs once.
 */
export async function benchUsage({ figures }: BenchContext): Promise<void> {
  await Promise.all(
    Object.entries({ containers: "busybox:1", processes: "process" }).map(async ([kind, image]) => {
      const { idle, busy } = await measureAgent(image);
      figures.add(0, `agent with ${TASKS} ${kind}`, "% of a core", "less", busy);
      figures.add(0, `increase due to ${TASKS} ${kind}`, "% of a core", "less", busy - idle);
    }),
  );
}

/** Measures the leader's queries for 500 simulated nodes with 10,000 tasks of one service. */
export async function benchUsageQueries({ figures }: BenchContext): Promise<void> {
  await using world = new UsageWorld();
  for (let at = 0; at < CLUSTER.nodes; at++) world.addAgent(`n${at}`);
  await world.deploy(CLUSTER.tasks);
  await until(
    "every task is measured",
    async () => {
      await world.swarm.run(1_000);
      return (await listServiceUsage(world.store, ""))[0]?.measuredTasks === CLUSTER.tasks;
    },
    START_TIMEOUT_MS,
  );
  await world.run(60);
  const queries = {
    nodes: () => listNodeUsage(world.store),
    services: () => listServiceUsage(world.store, ""),
    tasks: () => listTaskUsage(world.store, { namespace: "", service: "", node: "" }),
    "service history": () => world.readHistory(900_000),
  };
  for (const [name, query] of Object.entries(queries))
    for (let round = 0; round < 9; round++) {
      const before = process.cpuUsage();
      JSON.stringify(await query());
      const { user, system } = process.cpuUsage(before);
      figures.add(0, `usage query: ${name}`, "ms of CPU time", "less", (user + system) / 1_000);
    }
}

/** Returns the agent's CPU usage without tasks, and with sleeping tasks of this image. */
async function measureAgent(image: string): Promise<{ idle: number; busy: number }> {
  const directory = createTempDirectory("u");
  using _cleanup = { [Symbol.dispose]: () => removeDirectory(directory) };
  using network = new Network(1);
  const [slot] = network.hosts;
  if (slot === undefined) throw new Error("The test network has no host");
  const agentFlags = ["-enable-process-tasks"];
  await using host = new Host({ ...slot, name: "h1", directory: join(directory, "1"), agentFlags });
  const archive = join(directory, "busybox.tar");
  await Promise.all([buildBusyboxArchive(archive), host.start()]);
  await host.engine("import", archive, "busybox:1");
  await host.docker("swarm", "init", "--listen-addr", host.address);
  const idle = await measureCpuPercent(host);
  await host.docker(
    ...["service", "create", "-d", "--no-resolve-image", "--replicas", String(TASKS)],
    ...(image === "process" ? [] : ["--network", "host"]),
    ...[image, "sleep", "3600"],
  );
  const isMeasured = async (): Promise<boolean> =>
    (await host.listTaskUsage()).filter(({ usage }) => usage !== null).length === TASKS;
  await until("every task is measured", isMeasured, START_TIMEOUT_MS, 5_000);
  return { idle, busy: await measureCpuPercent(host) };
}

async function measureCpuPercent(host: Host): Promise<number> {
  await sleep(WARM_UP_MS);
  const before = await readAgentTicks(host);
  await sleep(MEASURED_SECONDS * 1_000);
  // A tick is 10 ms, so one tick per second is one percent.
  return ((await readAgentTicks(host)) - before) / MEASURED_SECONDS;
}

/** Sums the CPU time of the agent's processes. The host has its own PID namespace. */
async function readAgentTicks(host: Host): Promise<number> {
  const stats = await host.command("sh", "-c", "cat /proc/[0-9]*/stat 2>/dev/null; true");
  const rows = [...stats.matchAll(/^\d+ \((?:kvorum|node)[^)]*\) (?:\S+ ){11}(\d+) (\d+)/gm)];
  if (rows.length === 0) throw new Error("The agent is not running");
  return rows.reduce((sum, [, user, system]) => sum + Number(user) + Number(system), 0);
}
