import type { ServerProcess } from "../../test/support/server-process.ts";
import { sleep, until } from "../../test/support/until.ts";
import { type BenchContext, type RunningContestant, withClusters } from "./contestants.ts";
import { fill, keyName } from "./fill.ts";

const VALUE_BYTES = 100;

/**
 * Benchmarks one server with a million 100-byte keys: memory, snapshot time, longest stall and
 * restart time.
 */
export async function benchMillion(bench: BenchContext): Promise<void> {
  await withClusters(bench, { servers: 1 }, async (standings) => {
    for (const standing of standings) await million(bench, standing);
  });
}

async function million(bench: BenchContext, standing: RunningContestant): Promise<void> {
  const add = (name: string, unit: string, value: number): void =>
    bench.figures.add(
      standing.at,
      `${name} (${bench.manyKeys.toLocaleString("en-US")} keys)`,
      unit,
      "less",
      value,
    );
  const server = await standing.leader();
  add(
    "writing them, 64 in a transaction",
    "s",
    await fill(server, "million", { keys: bench.manyKeys, valueBytes: VALUE_BYTES }),
  );
  await sleep(3_000);
  add("memory", "MB", server.process.memory() / 1e6);
  const calm = await measureMaxReadLatency(server, sleep(3_000));
  const before = await waitForNextInterval(server);
  const begun = performance.now();
  const lag = longestLag(server, before);
  const saved = server.api.request("GET", "/v1/snapshot", { timeoutMs: 300_000 });
  const stalled = await measureMaxReadLatency(server, saved);
  const response = await saved;
  if (response.status !== 200)
    throw new Error(`Snapshot: ${response.status} ${response.body.toString()}`);
  add("snapshot saved", "s", (performance.now() - begun) / 1000);
  const lagMs = await lag;
  if (lagMs !== undefined) add("longest sampled lag of the event loop around it", "ms", lagMs);
  add("snapshot archive", "MB", response.body.length / 1e6);
  add("longest wait for a stale read in calm", "ms", calm);
  add("longest wait for a stale read during a snapshot", "ms", stalled);
  add("memory after a snapshot", "MB", server.process.memory() / 1e6);
  await server.kill();
  const startedAt = performance.now();
  server.start();
  await until(
    "the last key after a restart",
    async () =>
      (
        await server.api.request(
          "GET",
          `/v1/kv/${keyName("million", bench.manyKeys - 1)}?consistent`,
        )
      ).status === 200,
    300_000,
    20,
  );
  add("killed, started, last key read", "s", (performance.now() - startedAt) / 1000);
}

/** Reads a key about every millisecond until `done` settles, and returns the highest latency. */
export async function measureMaxReadLatency(
  server: ServerProcess,
  done: Promise<unknown>,
): Promise<number> {
  let finished = false;
  const settle = (): void => {
    finished = true;
  };
  done.then(settle, settle);
  let longest = 0;
  while (!finished) {
    const begun = performance.now();
    await server.api.request("GET", `/v1/kv/${keyName("million", 0)}?stale`, { timeoutMs: 60_000 });
    longest = Math.max(longest, performance.now() - begun);
    await sleep(1);
  }
  return longest;
}

interface Report {
  /** Start time of the last complete metrics interval. */
  readonly Timestamp: string;
  readonly Samples: readonly { readonly Name: string; readonly Max?: number }[];
}

async function fetchMetrics(server: ServerProcess): Promise<Report> {
  return JSON.parse(
    (await server.api.request("GET", "/v1/agent/metrics", { timeoutMs: 60_000 })).body.toString(),
  ) as Report;
}

/**
 * Waits for the next 10-second metrics interval to start, and returns the previous interval's
 * timestamp.
 */
async function waitForNextInterval(server: ServerProcess): Promise<string> {
  const { Timestamp: first } = await fetchMetrics(server);
  return until(
    "the next interval of the metrics",
    async () => {
      const { Timestamp: shown } = await fetchMetrics(server);
      return shown === first ? undefined : shown;
    },
    30_000,
    100,
  );
}

/**
 * Returns the maximum event-loop lag that the server reports for the two intervals after `before`,
 * or `undefined` if it has no such metric. Earlier activity, such as writing the keys, is excluded.
 */
async function longestLag(server: ServerProcess, before: string): Promise<number | undefined> {
  let longest: number | undefined;
  for (let second = 0; second < 21; second++) {
    await sleep(1_000);
    const { Timestamp: shown, Samples: samples } = await fetchMetrics(server);
    const max =
      shown === before
        ? undefined
        : samples.find(({ Name: name }) => name === "consul.runtime.loop_lag")?.Max;
    if (max !== undefined) longest = Math.max(longest ?? 0, max);
  }
  return longest;
}
