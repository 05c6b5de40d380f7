import type { DockerClient } from "../../../lib/docker-client/index.ts";
import { computeWorkingSetBytes, type UsageCounters } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { isJsonObject, type JsonValue } from "../../../lib/util/json.ts";

/** Timeout for a request to the engine's stats API. Older engines respond once per second. */
const ENGINE_STATS_TIMEOUT_MS = 4_000;

/** Queries a container's statistics from the engine. Returns `undefined` if that fails. */
export async function fetchEngineStats(
  engine: Pick<DockerClient, "object">,
  id: string,
): Promise<JsonValue | undefined> {
  const path = `/containers/${id}/stats?stream=false&one-shot=true`;
  return engine
    .object({ method: "GET", path, timeoutMs: ENGINE_STATS_TIMEOUT_MS })
    .catch((error: unknown) => void crashOnBug(error));
}

/** Extracts the counters of a running container from its statistics. */
export function toUsageCounters(stats: JsonValue | undefined): UsageCounters | undefined {
  const cpuNs = getStatsNumber(stats, "cpu_stats", "cpu_usage", "total_usage");
  const usageBytes = getStatsNumber(stats, "memory_stats", "usage");
  // The engine reports a stopped container with a CPU time of 0 and no memory usage.
  if (cpuNs === undefined || usageBytes === undefined) return undefined;
  const inactiveBytes =
    getStatsNumber(stats, "memory_stats", "stats", "total_inactive_file") ??
    getStatsNumber(stats, "memory_stats", "stats", "inactive_file");
  return {
    cpuSeconds: cpuNs / 1e9,
    memoryBytes: computeWorkingSetBytes(usageBytes, inactiveBytes ?? 0),
  };
}

export function getStatsNumber(
  root: JsonValue | undefined,
  ...path: readonly string[]
): number | undefined {
  const value = path.reduce(
    (parent, key) => (isJsonObject(parent) ? parent[key] : undefined),
    root,
  );
  return typeof value === "number" || typeof value === "bigint" ? Number(value) : undefined;
}
