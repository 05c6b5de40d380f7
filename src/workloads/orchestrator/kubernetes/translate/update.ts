import { type RollingUpdate, resolvePercentage } from "../../../../model/kubernetes/index.ts";
import type { UpdateConfig } from "../../../../model/workload/index.ts";
import { secondsToNanos } from "./units.ts";

type Budget = NonNullable<UpdateConfig["Budget"]>;

/**
 * Converts `maxSurge` and `maxUnavailable` to pod counts, resolving percentages against the replica
 * count. The result always allows at least one pod to be replaced.
 */
export function resolveSurgeAndUnavailable(
  update: RollingUpdate | undefined,
  replicas: number,
  roundUnavailable: "up" | "down",
): Budget {
  const surge = resolvePercentage(update?.maxSurge ?? 0, replicas, "up");
  const unavailable = resolvePercentage(update?.maxUnavailable ?? 0, replicas, roundUnavailable);
  return { MaxSurge: surge, MaxUnavailable: surge === 0 ? Math.max(1, unavailable) : unavailable };
}

export function buildUpdateConfig(
  { minReadySeconds = 0 }: { readonly minReadySeconds?: number },
  strategy: Partial<UpdateConfig>,
): UpdateConfig {
  return {
    Parallelism: 1,
    MaxFailureRatio: 0,
    FailureAction: "continue",
    Order: "stop-first",
    MinReady: secondsToNanos(minReadySeconds),
    ...strategy,
  };
}
