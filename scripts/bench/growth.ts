import type { Cluster } from "../../test/support/cluster.ts";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { sleep, until } from "../../test/support/until.ts";
import { type BenchContext, withClusters } from "./contestants.ts";
import { processorMs } from "./cpu-cost.ts";
import { type GrowthDataKind, KINDS } from "./growth-kinds.ts";
import type { LoadJob } from "./load.ts";
import { measureMaxReadLatency } from "./million.ts";
import { waitForIdleCpu } from "./watchers.ts";

const TIMEOUT_MS = 600_000;
const PAGE = 1_000;
/** Maximum number of pages to read. */
const PAGES = 1_000;

type Note = (name: string, unit: string, value: number) => void;

/**
 * Defines one benchmark section per data type. Each section measures three Kvorum servers with a
 * typical amount of data and with ten times that amount.
 */
export const GROWTH_SECTIONS = Object.fromEntries(
  KINDS.map((kind) => [`growth-${kind.name}`, (bench: BenchContext) => benchGrowth(bench, kind)]),
);

async function benchGrowth(bench: BenchContext, kind: GrowthDataKind): Promise<void> {
  const options = { servers: 3, config: { performance: { raft_multiplier: 5 } } };
  await withClusters(
    { ...bench, contestants: bench.contestants.slice(0, 1) },
    options,
    async ([standing]) => {
      if (standing === undefined) return;
      const { cluster } = standing;
      const empty = (await cluster.leader()).process.memory();
      const usual = Math.ceil((kind.usual * bench.manyKeys) / 1_000_000);
      let from = 0;
      for (const count of [usual, 10 * usual]) {
        const note: Note = (name, unit, value) => {
          console.error(`${count} ${kind.name}: ${name}, ${unit}: ${value.toFixed(2)}`);
          bench.figures.add(0, `${count} ${kind.name}: ${name}`, unit, "less", value);
        };
        const before = processorMs(cluster.servers);
        await kind.add(await cluster.leader(), { from, to: count });
        await waitForIdleCpu(() => processorMs(cluster.servers));
        note(
          "CPU time to add one",
          "µs",
          ((processorMs(cluster.servers) - before) * 1000) / (count - from),
        );
        const leader = await cluster.leader();
        note("memory of one", "KB", (leader.process.memory() - empty) / count / 1000);
        note(
          "CPU time to read one",
          "µs",
          await measureCpuCost(bench, cluster, { path: await kind.one(leader) }),
        );
        note("CPU time for a put beside them", "µs", await measureCpuCost(bench, cluster, "put"));
        if (kind.pages !== undefined)
          note(`a page of ${PAGE}`, "ms", await pageMs(leader, kind.pages));
        await snapshot(leader, note);
        await killLeader(cluster, note);
        from = count;
      }
    },
  );
}

/** Returns the total server CPU time per request in microseconds, after a warm-up round. */
async function measureCpuCost(
  { loader, seconds }: BenchContext,
  cluster: Cluster,
  operation: LoadJob["operation"],
): Promise<number> {
  const job = {
    host: (await cluster.leader()).address,
    operation,
    query: "",
    connections: 64,
    seconds,
    valueBytes: 100,
    keys: 4_096,
  };
  await loader.run(job);
  const before = processorMs(cluster.servers);
  const { count, errors } = await loader.run(job);
  if (errors > 0) throw new Error(`${errors} answers were errors`);
  return ((processorMs(cluster.servers) - before) * 1000) / count;
}

async function pageMs({ api }: ServerProcess, path: string): Promise<number> {
  const begun = performance.now();
  let pages = 0;
  for (let after: unknown = ""; after !== undefined && pages < PAGES; pages++) {
    const { status, headers } = await api.request("GET", `${path}limit=${PAGE}&after=${after}`);
    if (status !== 200) throw new Error(`A page of ${path}: ${status}`);
    after = headers["x-kvorum-next"];
  }
  return (performance.now() - begun) / pages;
}

async function snapshot(server: ServerProcess, note: Note): Promise<void> {
  const begun = performance.now();
  // Discard the body: buffering a gigabyte would block this process and be counted as a server
  // stall.
  const saved = fetch(`http://${server.address}:8500/v1/snapshot`, {
    headers: { "accept-encoding": "identity" },
  }).then(({ ok, status, body }) => {
    if (!ok) throw new Error(`Snapshot: ${status}`);
    return body?.pipeTo(new WritableStream());
  });
  note(
    "longest wait for a stale read during a snapshot",
    "ms",
    await measureMaxReadLatency(server, saved),
  );
  await saved;
  note("snapshot saved", "s", (performance.now() - begun) / 1000);
}

async function killLeader(cluster: Cluster, note: Note): Promise<void> {
  const leader = await cluster.leader();
  const killedAt = performance.now();
  leader.process.signal("SIGKILL");
  note(
    "leader killed to first write",
    "s",
    ((await Promise.any(
      cluster.servers.filter((server) => server !== leader).map(waitForFirstWrite),
    )) -
      killedAt) /
      1000,
  );
  await leader.kill();
  await (await cluster.leader()).api.put("newest", String(killedAt));
  const startedAt = performance.now();
  leader.start();
  await until(
    "the restarted server has caught up",
    async () => (await leader.api.get("newest", "stale")) === String(killedAt),
    TIMEOUT_MS,
    50,
  );
  note("started again until it has caught up", "s", (performance.now() - startedAt) / 1000);
  await cluster.waitForVoters(TIMEOUT_MS);
}

/** Retries a write until it is acknowledged, and returns the time of the acknowledgment. */
async function waitForFirstWrite(server: ServerProcess): Promise<number> {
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
