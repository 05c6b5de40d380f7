import { type Context, createContext } from "preact";
import { useContext } from "preact/hooks";
import type { ClusterOverview } from "../model/index.ts";
import { type LiveQueryState, useLiveQuery } from "./live.ts";

/** No service has this name, so the response has the flags and totals but none of the lists. */
const SITE_PATH = "v1/internal/ui/overview?service=%20";
const POLL_INTERVAL_MS = 3_000;

type SiteState = LiveQueryState<
  Pick<ClusterOverview, "Orchestrated" | "Partial" | "Quorum" | "Tenant" | "Totals">
>;

/** Polls whether the cluster has a leader and runs workloads, and how much of it the caller may see. */
export function useSiteQuery(): SiteState {
  return useLiveQuery([SITE_PATH], ([value]) => value as ClusterOverview, POLL_INTERVAL_MS);
}

/**
 * The result of `useSiteQuery`. A page checks it before it sends a request that would activate the
 * orchestrator in a cluster that serves only the store.
 */
export const SiteContext: Context<SiteState> = createContext<SiteState>({
  value: undefined,
  error: "",
  status: 0,
});

/** Reports whether the token may read Kubernetes namespaces, but no other workloads. */
export function useIsTenant(): boolean {
  return useContext(SiteContext).value?.Tenant === true;
}
