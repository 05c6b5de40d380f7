import type { ResourceUsage } from "../../model/index.ts";
import type { Resources } from "../../model/workload/index.ts";
import { type LiveQueryState, useLiveQuery } from "../live.ts";

/** Agents take a sample every five seconds. */
const SAMPLE_INTERVAL_MS = 5_000;

export type UsageMetricName = keyof ResourceUsage;
export const USAGE_METRIC_NAMES: readonly UsageMetricName[] = ["cpuCores", "memoryBytes"];

/** Returns a reservation or limit in cores or bytes, or 0 if it is not set. */
export function getResourceAmount(
  { NanoCPUs = 0, MemoryBytes = 0 }: Resources,
  metric: UsageMetricName,
): number {
  return metric === "cpuCores" ? NanoCPUs / 1e9 : MemoryBytes;
}

/** Polls an endpoint as often as agents take samples. Does nothing without a path. */
export function useUsagePolling<T>(path: string | undefined): LiveQueryState<T> {
  const paths = path === undefined ? [] : [path];
  return useLiveQuery(paths, ([response]) => response as T, SAMPLE_INTERVAL_MS);
}
