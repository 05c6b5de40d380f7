import { getServiceOptions, type Labels } from "../../../../model/workload/index.ts";

/** Default drain timeout for a stopping task. It equals the default stop grace period. */
const DEFAULT_DRAIN_TIMEOUT_MS = 10_000;

export function getDrainTimeoutMs(labels: Labels): number {
  return getServiceOptions(labels).drainMs ?? DEFAULT_DRAIN_TIMEOUT_MS;
}
