import type { ClusterOverview } from "../../../model/index.ts";
import { type LiveQueryState, useLiveQuery } from "../../live.ts";

const POLL_INTERVAL_MS = 1_000;

/** Polls the overview of the cluster, or only the problems and rollouts of one service. */
export function useOverview(service?: string): LiveQueryState<ClusterOverview> {
  const query = service === undefined ? "" : `?service=${encodeURIComponent(service)}`;
  const path = `v1/internal/ui/overview${query}`;
  return useLiveQuery([path], ([overview]) => overview as ClusterOverview, POLL_INTERVAL_MS);
}
