import { parseDurationLabel, type SwarmSpec } from "../../../model/workload/index.ts";
import { RESTART_GRACE_LABEL } from "../plan/index.ts";
import { createBadRequestError, createInvalidSpecError } from "./errors.ts";

/** The spec that `docker swarm init` creates without options. */
export const DEFAULT_SWARM_SPEC: SwarmSpec = {
  Name: "default",
  Labels: {},
  Orchestration: { TaskHistoryRetentionLimit: 5 },
  Raft: {
    SnapshotInterval: 10_000,
    KeepOldSnapshots: 0,
    LogEntriesForSlowFollowers: 500,
    ElectionTick: 10,
    HeartbeatTick: 1,
  },
  Dispatcher: { HeartbeatPeriod: 5_000_000_000 },
  CAConfig: { NodeCertExpiry: 7_776_000_000_000_000 },
  TaskDefaults: {},
  EncryptionConfig: { AutoLockManagers: false },
};

const MIN_EXPIRY_NS = 3_600_000_000_000;

export function checkSwarmSpec({ CAConfig, Dispatcher, Labels }: SwarmSpec): void {
  if ((CAConfig.NodeCertExpiry ?? 0) < MIN_EXPIRY_NS)
    throw createInvalidSpecError("minimum certificate expiry time is: 1h0m0s");
  if ((Dispatcher.HeartbeatPeriod ?? 0) < 0)
    throw createInvalidSpecError("heartbeat time period cannot be a negative duration");
  const grace = Labels[RESTART_GRACE_LABEL];
  const parsed = parseDurationLabel(grace ?? "0");
  if ("error" in parsed)
    throw createBadRequestError(
      `invalid value "${grace}" of label ${RESTART_GRACE_LABEL}: ${parsed.error}`,
    );
}

/** Returns a warning for each setting that differs from its default but has no effect. */
export function listIgnoredSwarmSettings({ Raft, TaskDefaults }: SwarmSpec): readonly string[] {
  const defaults = new Map(Object.entries(DEFAULT_SWARM_SPEC.Raft));
  const warnings = Object.entries(Raft)
    .filter(([name, value]) => value !== defaults.get(name))
    .map(([name]) => `Raft.${name} has no effect; tune Raft in the agent's configuration`);
  const { Name = "", Options = {} } = TaskDefaults.LogDriver ?? {};
  if (Name !== "" || Object.keys(Options).length > 0)
    warnings.push(
      "TaskDefaults.LogDriver has no effect; set the log driver of each service or of each engine",
    );
  return warnings;
}
