import { alternate, type BenchContext, withClusters } from "./contestants.ts";
import { fill } from "./fill.ts";

const OPERATIONS = [
  { name: "KV write", operation: "put", query: "" },
  { name: "KV read", operation: "get", query: "" },
  { name: "KV read, stale", operation: "get", query: "stale" },
  { name: "KV read, consistent", operation: "get", query: "consistent" },
] as const;
const CONNECTIONS = [1, 16, 64, 256] as const;
const KEYS = 10_000;
const VALUE_BYTES = 100;

/** Measures KV throughput and p50 and p99 latency on the leader of three servers. */
export async function benchRates(bench: BenchContext): Promise<void> {
  await withClusters(bench, { servers: 3 }, async (standings) => {
    for (const standing of standings) {
      const leader = await standing.leader();
      const { address } = leader;
      // Create all keys and warm up both programs.
      await fill(leader, "load", { keys: KEYS, valueBytes: VALUE_BYTES });
      await bench.loader.run({
        host: address,
        operation: "put",
        query: "",
        connections: 64,
        seconds: 1,
        valueBytes: VALUE_BYTES,
        keys: KEYS,
      });
      await bench.loader.run({
        host: address,
        operation: "get",
        query: "",
        connections: 64,
        seconds: 1,
        valueBytes: VALUE_BYTES,
        keys: KEYS,
      });
    }
    for (const { name, operation, query } of OPERATIONS) {
      for (const connections of CONNECTIONS) {
        await alternate(bench.rounds, standings, async (standing) => {
          const { address } = await standing.leader();
          const result = await bench.loader.run({
            host: address,
            operation,
            query,
            connections,
            seconds: bench.seconds,
            valueBytes: VALUE_BYTES,
            keys: KEYS,
          });
          if (result.errors > 0)
            console.log(
              `${standing.name}: ${result.errors} requests failed (${name}, ${connections} connections)`,
            );
          const label = `${name}, ${connections} connection${connections === 1 ? "" : "s"}`;
          bench.figures.add(standing.at, label, "per second", "more", result.perSecond);
          bench.figures.add(standing.at, `${label}: p50 latency`, "ms", "less", result.p50Ms);
          bench.figures.add(standing.at, `${label}: p99 latency`, "ms", "less", result.p99Ms);
        });
      }
    }
  });
}
