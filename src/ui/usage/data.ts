import { type LiveQueryState, useLiveQuery } from "../live.ts";

/** Agents take a sample every five seconds. */
const SAMPLE_INTERVAL_MS = 5_000;

/** An amount of CPU and memory. An unknown value is `null`, never 0. */
export interface Usage {
  readonly cpuCores: number | null;
  readonly memoryBytes: number | null;
}
export type Metric = keyof Usage;
export const METRICS: readonly Metric[] = ["cpuCores", "memoryBytes"];

export interface NodeUsage {
  readonly name: string;
  readonly capacity: Usage | null;
  readonly usage: Usage | null;
}
export interface TaskUsage {
  readonly id: string;
  readonly usage: Usage | null;
}

/** A reservation or limit in the orchestrator's units. */
export interface Resources {
  readonly NanoCPUs?: number;
  readonly MemoryBytes?: number;
}

/** Returns a reservation or limit in cores or bytes, or 0 if it is not set. */
export function getAmount({ NanoCPUs = 0, MemoryBytes = 0 }: Resources, metric: Metric): number {
  return metric === "cpuCores" ? NanoCPUs / 1e9 : MemoryBytes;
}

/** Polls an endpoint as often as agents take samples. */
export function useSampledQuery<T>(path: string): LiveQueryState<T> {
  return useLiveQuery([path], ([response]) => response as T, SAMPLE_INTERVAL_MS);
}
