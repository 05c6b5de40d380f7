import { parseQuantity, type ResourceList } from "../../../../model/kubernetes/index.ts";
import type { Resources } from "../../../../model/workload/index.ts";

export function secondsToNanos(seconds: number): number {
  return seconds * 1e9;
}

/** Converts the CPU and memory of a resource list. Absent and zero amounts are omitted. */
export function toResources(list: ResourceList | undefined): Resources {
  const nanoCpus = Math.ceil((parseQuantity(list?.["cpu"] ?? "0") ?? 0) * 1e9);
  const memoryBytes = Math.ceil(parseQuantity(list?.["memory"] ?? "0") ?? 0);
  return {
    ...(nanoCpus > 0 && { NanoCPUs: nanoCpus }),
    ...(memoryBytes > 0 && { MemoryBytes: memoryBytes }),
  };
}
