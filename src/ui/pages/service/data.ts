import { type LiveQueryState, useLiveQuery } from "../../live.ts";
import type { Resources } from "../../usage/data.ts";

/** The response of `v1/engine/swarm/why` for a service. */
export interface ServiceExplanation {
  readonly id: string;
  readonly name: string;
  readonly summary: string;
  readonly tasks: readonly TaskPlacementExplanation[];
  /** Number of tasks omitted from the response. */
  readonly omitted: number;
  readonly awaitsPromotion?: boolean;
  readonly autoscaling?: AutoscalingStatus;
}

export interface TaskPlacementExplanation {
  readonly id: string;
  readonly name: string;
  readonly node: string;
  readonly state: string;
  readonly desiredState: string;
  readonly text: string;
  readonly error: string;
  readonly remedies?: readonly string[];
}

interface AutoscalingStatus {
  readonly min: number;
  readonly max: number;
  readonly summary: string;
}

/** The response of `v1/engine/services/NAME/details`. */
export interface ServiceDetails {
  readonly ID: string;
  readonly Name: string;
  readonly Mode: "replicated" | "global" | "replicated-job" | "global-job";
  readonly Owner: ServiceOwner;
  readonly Image: string;
  readonly Command: readonly string[];
  readonly RunningTasks: number;
  readonly DesiredTasks: number;
  readonly CompletedTasks: number;
  readonly Reservations: Resources;
  readonly Limits: Resources;
  readonly Update: { readonly State: string; readonly Message: string } | null;
  readonly Routes: readonly ServiceRoute[];
  readonly Volumes: readonly ServiceVolume[];
  readonly Versions: readonly ServiceVersion[];
}

export interface ServiceOwner {
  readonly FrontEnd: "docker" | "compose" | "kubernetes";
  readonly Kind: string;
  readonly Name: string;
  readonly Namespace: string;
}

export interface ServiceRoute {
  readonly Kind: "http" | "port" | "host-port" | "dns";
  readonly Address: string;
  readonly Target: string;
}

export interface ServiceVolume {
  readonly Type: string;
  readonly Source: string;
  readonly Target: string;
  readonly ReadOnly: boolean;
  readonly Nodes: readonly string[];
}

interface ServiceVersion {
  readonly Number: number;
  readonly Image: string;
  /** `null` for the current version. */
  readonly ReplacedAt: number | null;
  readonly Unhealthy: boolean;
  readonly Changes: readonly string[];
}

/** A service that the orchestrator runs. A leader of an older release provides no details. */
export interface Workload {
  readonly why: ServiceExplanation;
  readonly details: ServiceDetails | undefined;
}

const POLL_INTERVAL_MS = 1_000;

/**
 * Polls the orchestrator service with this name. The value is `null` if the name only matches a
 * prefix of another service's ID.
 */
export function useWorkload(name: string): LiveQueryState<Workload | null> {
  const encoded = encodeURIComponent(name);
  return useLiveQuery(
    [`v1/engine/swarm/why?kind=service&name=${encoded}`, `v1/engine/services/${encoded}/details`],
    ([explanation, details]) => {
      const why = explanation as ServiceExplanation;
      // Ignore a match by ID prefix. A short catalog service name can be a prefix of an unrelated
      // service's ID.
      if (why.name.toLowerCase() !== name.toLowerCase() && why.id !== name) return null;
      return { why, details: details as ServiceDetails | undefined };
    },
    POLL_INTERVAL_MS,
  );
}
