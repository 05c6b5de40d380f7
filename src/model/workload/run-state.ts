import {
  booleanSchema,
  list,
  nonNegativeIntSchema,
  oneOf,
  optional,
  record,
  stringSchema,
} from "../../lib/util/schema.ts";
import type { ContainerSpec, ServiceSpec } from "./spec.ts";

/** Stops, starts or restarts services without changing their version. */
export interface RunStateChange {
  readonly serviceIds: readonly string[];
  /** `start` also starts the replicas that have exited, and runs a finished job again. */
  readonly action: "stop" | "start" | "restart";
  /** Overrides the grace period of the tasks that stop. With 0, they are killed at once. */
  readonly graceMs?: number | undefined;
  /** Marks a stop that a start will follow. The leader refuses it if it would refuse a restart. */
  readonly beginsRestart?: boolean | undefined;
}

export const runStateChangeSchema = record<RunStateChange>({
  serviceIds: list(stringSchema),
  action: oneOf("stop", "start", "restart"),
  graceMs: optional(nonNegativeIntSchema),
  beginsRestart: optional(booleanSchema),
});

/**
 * Service label of the job that `compose run` creates. With the value `remove`, the leader removes
 * the job after it has ended. Otherwise the value is `keep`.
 */
export const ONE_OFF_LABEL = "io.kvorum.one-off";

/** Container label that delays the container's start until a `run` stream has attached to it. */
export const AWAITS_CLIENT_LABEL = "io.kvorum.awaits-client";

export function isOneOff({ Labels }: Pick<ServiceSpec, "Labels">): boolean {
  return Labels[ONE_OFF_LABEL] !== undefined;
}

export function awaitsClient({ Labels }: ContainerSpec): boolean {
  return Labels?.[AWAITS_CLIENT_LABEL] !== undefined;
}
