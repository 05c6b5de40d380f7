import type { Api } from "../../test/support/api.ts";
import { alternate, type BenchContext, withClusters } from "./contestants.ts";
import { processorMs } from "./cpu-cost.ts";

const WORKERS = 8;
const KEY = "/v1/kv/bench/lock";

/**
 * Benchmarks lock contention. Like Consul's client, each worker tries to acquire, waits for the key
 * to change, and retries.
 */
export async function benchLocks(bench: BenchContext): Promise<void> {
  await withClusters(bench, { servers: 3 }, async (standings) => {
    await alternate(bench.rounds + 1, standings, async (standing, round) => {
      const { api } = await standing.leader();
      const before = processorMs(standing.cluster.servers);
      const waits = await measureLockWaits(WORKERS, () => locker(api), bench.seconds);
      const used = processorMs(standing.cluster.servers) - before;
      if (round === 0) return; // The first round is only a warm-up.
      const label = `one lock, ${WORKERS} workers`;
      bench.figures.add(
        standing.at,
        `${label}: hand-overs`,
        "per second",
        "more",
        waits.length / bench.seconds,
      );
      bench.figures.add(
        standing.at,
        `${label}: CPU time per operation`,
        "ms",
        "less",
        used / waits.length,
      );
      bench.figures.add(
        standing.at,
        `${label}: wait, p50`,
        "ms",
        "less",
        waits[waits.length >> 1] ?? Number.NaN,
      );
      bench.figures.add(
        standing.at,
        `${label}: wait, p99`,
        "ms",
        "less",
        waits[Math.floor(waits.length * 0.99)] ?? Number.NaN,
      );
    });
  });
}

/** Acquires a lock and resolves with a release function. */
type Lock = () => Promise<() => Promise<void>>;

/**
 * Runs workers that repeatedly acquire and release the lock. Returns the wait times in ascending
 * order.
 */
export async function measureLockWaits(
  workers: number,
  worker: () => Promise<Lock>,
  seconds: number,
): Promise<readonly number[]> {
  const until = performance.now() + seconds * 1000;
  const work = async (): Promise<readonly number[]> => {
    const lock = await worker();
    const waits: number[] = [];
    for (let began = performance.now(); began < until; began = performance.now()) {
      const release = await lock();
      waits.push(performance.now() - began);
      await release();
    }
    return waits;
  };
  return (await Promise.all(Array.from({ length: workers }, work))).flat().sort((a, b) => a - b);
}

/** Creates a lock function backed by a new session. */
export async function locker(api: Api): Promise<Lock> {
  const { ID: session } = (await api.json("PUT", "/v1/session/create", {
    body: '{"LockDelay": "0s", "TTL": "60s"}',
  })) as { readonly ID: string };
  return async () => {
    while ((await api.json("PUT", `${KEY}?acquire=${session}`, { body: session })) !== true)
      await waitForRelease(api);
    return async () => {
      await api.json("PUT", `${KEY}?release=${session}`, { body: session });
    };
  };
}

/** Waits until the lock is free. */
async function waitForRelease(api: Api): Promise<void> {
  for (let index = ""; ; ) {
    const { headers, body } = await api.request("GET", `${KEY}?wait=10s&index=${index}`, {
      timeoutMs: 20_000,
    });
    if (!body.includes('"Session"')) return;
    index = String(headers["x-consul-index"]);
  }
}
