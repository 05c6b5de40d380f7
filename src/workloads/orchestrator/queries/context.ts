import type { OrchestratorContext } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import type { Autoscaler } from "../autoscale/autoscaler.ts";
import type { ObjectProblems } from "../overview/object-problems.ts";
import type { TrafficSignalStore } from "../overview/traffic-signals.ts";
import type { QuotaWaits } from "../plan/index.ts";
import type { SpareCopyPlanner } from "../spare-copies.ts";
import type { ServiceTaskCounter } from "./task-counts.ts";
import type { VolumeSizeCache } from "./volumes.ts";

/** The store, and the state that exists only in the leader's memory. */
export interface LeaderQuerySources {
  readonly context: OrchestratorContext;
  readonly ports: {
    /**
     * Returns why a port such as `8080/tcp` is not open on a node, or an empty string if no error
     * is known.
     */
    getPortError(nodeId: string, port: string): string;
    waitForNodes?(): Promise<void>;
  };
  readonly signals?: Pick<TrafficSignalStore, "countRequests">;
  readonly autoscaler?: Pick<Autoscaler, "explain">;
  readonly quotaWaits?: Pick<QuotaWaits, "isWaiting">;
  readonly volumeSizes?: VolumeSizeCache;
  readonly spareCopies?: Pick<SpareCopyPlanner, "describe">;
  readonly taskCounts: ServiceTaskCounter;
  /** Reads from the cached overview, which `kvorum status` prints. */
  readObjectProblems(): Promise<ObjectProblems>;
}

export interface QueryContext extends LeaderQuerySources {
  /** Snapshot of all objects at the start of the query. */
  readonly view: WorkloadStateView;
  /** The Unix time in milliseconds at the start of the query. */
  readonly now: number;
  /** The overview's object problems. Empty for queries that report no condition. */
  readonly objectProblems: ObjectProblems;
}
