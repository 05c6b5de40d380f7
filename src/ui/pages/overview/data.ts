import { type LiveQueryState, useLiveQuery } from "../../live.ts";
import type { ProblemCode } from "../../messages/problems.ts";
import type { Resources } from "../../usage/data.ts";

/** The response of `v1/internal/ui/overview`. Times are Unix milliseconds on the server's clock. */
export interface ClusterOverview {
  readonly Now: number;
  readonly Quorum: QuorumStatus;
  readonly Orchestrated: boolean;
  readonly Problems: readonly ClusterProblem[];
  readonly Rollouts: readonly Rollout[];
  readonly Nodes: readonly OverviewNode[];
  readonly Totals: Readonly<Record<"Problems" | "Rollouts" | "Nodes" | "RunningTasks", number>>;
}

export interface QuorumStatus {
  readonly Leader: string;
  readonly Voters: number;
  readonly FailureTolerance: number;
}

export interface ClusterProblem {
  readonly Code: ProblemCode;
  readonly Severity: "critical" | "warning";
  readonly Service: string;
  readonly Node: string;
  readonly Message: string;
  readonly Count: number;
  readonly At?: number;
  readonly TaskID?: string;
  readonly Container?: string;
  readonly PreviousRun?: boolean;
  readonly ExitCode?: number;
  readonly MemoryBytes?: number;
  readonly Image?: string;
  readonly Ready?: number;
  readonly Desired?: number;
  readonly Check?: string;
  readonly Resource?: string;
}

export interface Rollout {
  readonly Service: string;
  readonly State: "updating" | "awaiting-promotion" | "rolling-back";
  readonly StartedAt: number;
  readonly Desired: number;
  readonly Updated: number;
}

export interface OverviewNode {
  readonly Name: string;
  /** Empty if the node does not run tasks. */
  readonly ID: string;
  readonly Server: boolean;
  readonly Status: "ready" | "down" | "draining" | "paused";
  readonly Capacity: Resources;
  readonly Reserved: Resources;
  readonly TaskCount: number;
  readonly Tasks: readonly TaskGroup[];
}

/** The tasks of one service on one node, with the sum of their reservations. */
export interface TaskGroup extends Resources {
  readonly Service: string;
  readonly Count: number;
  readonly Ready: number;
}

const POLL_INTERVAL_MS = 1_000;

/** Polls the overview of the cluster, or only the problems and rollouts of one service. */
export function useOverview(service?: string): LiveQueryState<ClusterOverview> {
  const query = service === undefined ? "" : `?service=${encodeURIComponent(service)}`;
  const path = `v1/internal/ui/overview${query}`;
  return useLiveQuery([path], ([overview]) => overview as ClusterOverview, POLL_INTERVAL_MS);
}
